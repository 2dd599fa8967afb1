import { expect, test } from 'vitest'
import type { NodeId } from '../core/index.ts'
import {
  describeProtocol,
  drawPlan,
  jsonCommand,
  simulate,
  type Fault,
  type Participant,
  type ParticipantEnvironment,
  type ParticipantNode,
  type Plan,
  type Subject,
} from './index.ts'

// Goal: the simulator reports exactly the protocols that make no progress. Method: protocols that need a response from
// all nodes or from a majority, in runs where one node is down.
//
// The liveness check begins when a run's planned faults have ended. It chooses a quorum of nodes, the _core_, and gives
// the other nodes lasting faults. The core must then make progress within the plan's `patience`. That is 40 times the
// protocol's time scale (`pace`), so here it is 8,000 ms.

interface Message {
  readonly type: 'ask' | 'yes' | 'done'
}
type Durable = { readonly written: string }
type Env = ParticipantEnvironment<Message, Durable>

/** Asks all nodes again and again, and decides once `needed()` of them have said yes, or another node is done. */
class Asker {
  state: { asks: boolean; yes: NodeId[]; done: boolean } = { asks: false, yes: [], done: false }
  readonly env: Env
  readonly nodes: readonly NodeId[]

  constructor(env: Env, nodes: readonly NodeId[]) {
    this.env = env
    this.nodes = nodes
  }

  /** The records do not matter here. */
  restore(): void {
    this.state.yes = []
  }

  /** Writes one record, which only the last test is interested in. */
  start(): void {
    this.env.persist({ written: this.written() })
  }

  written(): string {
    return 'always the same'
  }

  needed(): number {
    return this.nodes.length
  }

  begin(): void {
    this.state.asks = true
    this.timeout()
  }

  timeout(): void {
    for (const id of this.nodes) this.env.send(id, { type: 'ask' })
    if (!this.state.done) this.env.setTimer('again', 100, 200)
  }

  receive({ type }: Message, from: NodeId): void {
    const { state, env } = this
    if (type === 'ask') {
      env.send(from, { type: state.done ? 'done' : 'yes' })
      return
    }

    if (type === 'yes' && !state.yes.includes(from)) state.yes.push(from)
    const needsMoreYeses = type === 'yes' && (!state.asks || state.yes.length < this.needed())
    if (state.done || needsMoreYeses) return

    state.done = true
    for (const id of this.nodes) env.send(id, { type: 'done' })
    env.decide(1, 0, jsonCommand('enough said yes'))
  }
}

class MajorityAsker extends Asker {
  override needed(): number {
    return Math.floor(this.nodes.length / 2) + 1
  }
}

type Node = ParticipantNode<Asker['state']>
type Described = Subject<Participant<Asker, Message, Durable>, Node>

function described(Protocol: typeof Asker): Described {
  return describeProtocol({
    name: 'asker',
    make: (env: Env, nodes: readonly NodeId[]) => new Protocol(env, nodes),
    pace: 200,
    inputs: { begin: () => null },
    invariants: [],
  })
}

/** A run of 5,000 ms with three nodes. Its only planned fault keeps c down until the liveness check begins. */
function planOf(subject: Described, seed: number, rest: Partial<Plan> = {}): Plan {
  const faults: Fault[] = [{ type: 'crash', at: 1, for: 4999, node: 'c' }]
  return { ...drawPlan(subject, seed, { nodes: 3, duration: 5000, without: 'all', load: 2 }), faults, ...rest }
}

const seeds = Array.from({ length: 20 }, (_, i) => i + 1)

test('a protocol that any one node can block fails, even if all nodes were briefly up', () => {
  const subject = described(Asker)

  const violations = seeds.map((seed) => simulate(subject, planOf(subject, seed)).violation)
  const found = violations.filter((violation) => violation !== undefined)

  // Not every run fails: only those in which c is outside the core, and its lasting fault blocks all of its messages.
  expect(found.length).toBeGreaterThan(3)
  for (const { invariant, message } of found) {
    expect(invariant).toBe('progress')
    expect(message).toMatch(/^nodes \w, \w made no progress within 8000 ms.*\(other nodes: \w .*\): \w has/)
  }
})

test('a protocol that needs only a majority passes in the same runs', () => {
  const subject = described(MajorityAsker)
  for (const seed of seeds) {
    const { violation, progress } = simulate(subject, planOf(subject, seed))
    expect(violation).toBe(undefined)
    expect(progress?.core).toHaveLength(2)
  }
})

test('having no working node is a violation, unless the plan removed too many', () => {
  const subject = described(MajorityAsker)
  // No node counts as working. `mayBeMissing` says whether the plan itself is to blame for that.
  const withoutWorkingNodes = (mayBeMissing: boolean): Described => ({
    ...subject,
    play: (plan, stage) =>
      Object.assign(subject.play(plan, stage), { takesPart: () => false, mayBeMissing: () => mayBeMissing }),
  })

  // Nodes get a tenth of the patience to start working.
  expect(simulate(withoutWorkingNodes(false), planOf(subject, 1)).violation).toMatchObject({
    invariant: 'progress',
    message: expect.stringMatching(
      /^no quorum can make progress 800 ms after all faults ended: a has .*; b has .*; c has/,
    ),
  })

  const excused = simulate(withoutWorkingNodes(true), planOf(subject, 1))
  expect(excused.violation).toBe(undefined)
  expect(excused.progress).toBe(undefined)
})

test('faults that keep nodes out of the core are not counted as planned faults', () => {
  const subject = described(MajorityAsker)
  const period = { at: 1, for: 4999 }
  // These two faults can never take effect. The liveness check cuts links and loses messages itself.
  const harmless: Fault[] = [
    { type: 'partition', shape: 'random', ...period, links: [] },
    { type: 'loss', ...period, links: ['a>b'], share: 0 },
  ]

  for (const seed of seeds) {
    const { progress, silent, violation } = simulate(
      subject,
      planOf(subject, seed, { faults: harmless, operations: [] }),
    )
    expect(violation).toBeUndefined()
    expect(progress).toBeDefined()
    // `silent` lists the planned types of faults that never took effect.
    expect(silent).toEqual(['partition', 'loss'])
  }
})

test("a client's next operation does not wait for a node that is down", () => {
  const subject = described(MajorityAsker)
  const ask = (node: NodeId): Plan['operations'][number] => ({
    at: 500,
    client: 'client',
    node,
    operation: { begin: null },
  })
  const faults: Fault[] = [
    { type: 'crash', at: 1, for: 4999, node: 'c' },
    { type: 'stall', at: 400, for: 500, node: 'a' },
  ]
  // While the paused node a holds up the first operation, the other two queue behind it. The one for c is never sent.
  const operations = [ask('a'), ask('c'), ask('b')]

  // A patience of 0 turns the liveness check off.
  const { answers } = simulate(subject, planOf(subject, 1, { operations, faults, patience: 0 }))

  expect(answers).toEqual({ ok: 2, rejected: 0, unknown: 0, unsent: 1 })
})

test('runs that differ only in their disk writes have different traces', () => {
  let written = 'one'
  class Writer extends MajorityAsker {
    override written(): string {
      return written
    }
  }
  const subject = described(Writer)

  const first = simulate(subject, planOf(subject, 1))
  expect(simulate(subject, planOf(subject, 1)).trace.hash).toBe(first.trace.hash)

  written = 'two'
  expect(simulate(subject, planOf(subject, 1)).trace.hash).not.toBe(first.trace.hash)
})
