import { describe, expect, test } from 'vitest'
import { choose, present, type Invariant, type NodeId } from '../core/index.ts'
import {
  describeProtocol,
  drawPlan,
  jsonCommand,
  shrink,
  simulate,
  sizeOf,
  storyOf,
  World,
  type Json,
  type ParticipantEnvironment,
  type ParticipantNode,
  type Participant,
  type Plan,
  type Subject,
} from './index.ts'

// Goal: a standalone protocol gets the same guarantees as a log engine. Records are durable before messages leave and
// are restored after any crash, and damaged records are never restored. Method: a protocol that persists each value and
// broadcasts it, so that any value received must still be known to its sender. Subclasses break each guarantee on
// purpose.

interface Word {
  readonly text: string
}
interface State {
  spoken: string[]
  heard: (readonly [NodeId, string])[]
}
type Env = ParticipantEnvironment<Word, Word>
type Node = ParticipantNode<State>

/**
 * Persists each word that a client gives it, broadcasts it, and repeats the last one on a timer. The simulator counts a
 * decision as progress, so a node decides once it has heard anything.
 */
class Gossip {
  state: State = { spoken: [], heard: [] }
  readonly env: Env
  readonly nodes: readonly NodeId[]

  constructor(env: Env, nodes: readonly NodeId[]) {
    this.env = env
    this.nodes = nodes
  }

  restore({ text }: Word): void {
    this.state.spoken.push(text)
  }

  start(): void {
    this.env.setTimer('again', 100, 200)
  }

  say(text: string): boolean {
    if (this.state.spoken.includes(text)) return false
    this.state.spoken.push(text)
    this.env.persist({ text })
    this.broadcast(text)
    return true
  }

  broadcast(text: string): void {
    for (const id of this.nodes) this.env.send(id, { text })
  }

  timeout(): void {
    const last = this.state.spoken.at(-1)
    if (last !== undefined) this.broadcast(last)
    this.start()
  }

  receive({ text }: Word, from: NodeId): void {
    this.state.heard.push([from, text])
    const index = 1
    const term = 0
    if (this.state.heard.length === 1) this.env.decide(index, term, jsonCommand('heard something'))
  }
}

/** Forgets its words at a restart. */
class Forgetful extends Gossip {
  override restore(): void {
    this.state.spoken = []
  }
}

type GossipSubject = Subject<Participant<Gossip, Word, Word>, Node>

/** Checks that every word which any node has heard from `node` is in that node's state, as `stateOf` selects it. */
function knowsItsWords(stateOf: (node: Node) => State): (node: Node, nodes: readonly Node[]) => string | undefined {
  return (node, nodes) => {
    for (const { id, state } of nodes) {
      for (const [from, text] of state.heard) {
        if (from === node.id && !stateOf(node).spoken.includes(text)) return `${id} heard ${text} of ${from}`
      }
    }
    return undefined
  }
}

const isRemembered = { name: 'what was heard is remembered', watch: () => knowsItsWords(({ state }) => state) }
// The simulator computes a node's `durable` state by calling `restore` with the records that are synced.
const isDurable = { name: 'what was heard is durable', watch: () => knowsItsWords(({ durable }) => durable) }

interface Overrides {
  readonly recovers?: boolean
  readonly invariants?: readonly Invariant<Node>[]
}

/** Describes the protocol to the simulator. `pace` is its time scale in ms, and `inputs` draws the clients' calls. */
function gossip(Protocol: typeof Gossip = Gossip, overrides: Overrides = {}): GossipSubject {
  return describeProtocol({
    name: 'gossip',
    make: (env: Env, nodes) => new Protocol(env, nodes),
    pace: 200,
    inputs: { say: (stream) => `word ${choose(stream, 1000)}` },
    invariants: [isRemembered, isDurable],
    ...overrides,
  })
}

/**
 * A running world of these participants, which the test drives by hand. `ask` calls an input method at a node, as in
 * `ask('a', { say: 'hello' })`, and returns the outcome. `world.run(n)` lets n ms pass.
 */
function worldOf(subject: GossipSubject, nodes: readonly NodeId[] = ['a', 'b', 'c']) {
  // The world has the machines, and `play` runs the protocol on them. Each needs the other, but the world calls
  // `member` only when a node starts.
  const plan: Plan = { ...drawPlan(subject, 1, { without: 'all' }), nodes }
  const world: World<Participant<Gossip, Word, Word>> = new World({
    seed: 1,
    nodes,
    member: (id, ports, diskId) => play.member(id, ports, diskId),
  })
  const play = subject.play(plan, { world, now: () => world.now, violation: () => undefined, beat: () => undefined })

  for (const id of nodes) world.start(id)
  world.run(200)

  const ask = (id: NodeId, operation: Json): string | undefined => {
    let outcome: string | undefined
    world.act(id, () => play.submit(id, 'client', operation, (answer) => (outcome = answer)))
    return outcome
  }
  const stateOf = (id: NodeId): State => play.node(id)?.state ?? { spoken: [], heard: [] }
  return { world, ask, stateOf, node: (id: NodeId) => play.node(id) }
}

/**
 * Runs random plans with faults for the seeds from 1 to `seeds`, and returns the name of the first invariant that
 * fails.
 */
function firstViolation(subject: GossipSubject, seeds: number): string | undefined {
  for (let seed = 1; seed <= seeds; seed++) {
    const { violation } = simulate(subject, drawPlan(subject, seed, { duration: 3000 }))
    if (violation !== undefined) return violation.invariant
  }
  return undefined
}

describe("a participant's message", () => {
  test('is durable before it is sent, under every fault that the subject allows', () => {
    expect(firstViolation(gossip(), 30)).toBe(undefined)
  })

  test('causes a violation if it is sent earlier', () => {
    class Hasty extends Gossip {
      override broadcast(text: string): void {
        for (const id of this.nodes) this.env.sendAhead(id, { text })
      }
    }

    expect(firstViolation(gossip(Hasty), 60)).toBe('what was heard is durable')
  })

  test('causes a violation if a restart forgets it', () => {
    expect(firstViolation(gossip(Forgetful, { invariants: [isRemembered] }), 60)).toBe(isRemembered.name)
  })

  test('appears in the durable state as a recovery would restore it', () => {
    expect(firstViolation(gossip(Forgetful, { invariants: [isDurable] }), 60)).toBe(isDurable.name)
  })

  test("becomes durable with its own sync, not with an earlier record's", () => {
    const { world, ask, node } = worldOf(gossip())
    world.node('a').disk.faults.syncTime = 20
    const durable: (readonly string[] | undefined)[] = []
    const recordAfter = (duration: number): void => {
      world.run(duration)
      durable.push([...(node('a')?.durable.spoken ?? [])])
    }

    // The first sync runs from 0 to 20 ms, and the second from 20 to 40. The durable state is read at 5, 23 and 43 ms.
    ask('a', { say: 'one' })
    recordAfter(5)
    ask('a', { say: 'two' })
    recordAfter(18)
    recordAfter(20)

    expect(durable).toEqual([[], ['one'], ['one', 'two']])
  })

  test('reaches the sender and all others, over links that connect automatically', () => {
    const { world, ask, stateOf } = worldOf(gossip())

    expect(ask('a', { say: 'hello' })).toBe('ok')
    world.run(50)

    for (const id of ['a', 'b', 'c']) expect(stateOf(id).heard).toContainEqual(['a', 'hello'])
  })
})

describe('a restarted participant', () => {
  test('recovers every durable record, across many journal segments', () => {
    const { world, ask, stateOf, node } = worldOf(gossip())
    // About 240 kB, which fill several segments of 64 KiB.
    const words = Array.from({ length: 60 }, (_, i) => `${i} ${'x'.repeat(4000)}`)
    for (const word of words) {
      ask('a', { say: word })
      world.run(20)
    }

    world.powerCut('a')
    world.start('a')
    world.run(200)

    expect(world.node('a').disk.files.size).toBeGreaterThan(3)
    expect(node('a')?.incarnation).toBe(2)
    expect(stateOf('a').spoken).toEqual(words)
    // Its timer and its links work again, so it has heard its own last word repeated.
    expect(stateOf('a').heard).not.toEqual([])
  })

  test('halts if synced records are lost', () => {
    const { world, ask } = worldOf(gossip())
    for (const word of ['one', 'two', 'three']) {
      ask('a', { say: word })
      world.run(50)
    }

    world.kill('a')
    // This byte is in the first record, after the segment's header. The later records prove that it was synced.
    const inFirstRecord = 4096 + 60
    world.node('a').disk.corrupt('journal-0000000001', inFirstRecord)
    world.start('a')
    world.run(200)

    expect(world.node('a').halted).toMatchObject({ code: 'corrupt' })
  })

  test('reports no decision from the event in which it lost power', () => {
    const { world, ask, node } = worldOf(gossip())
    // The power fails as a's first sync completes. That sync releases a's message to itself, which would make it
    // decide.
    let synced = false
    world.onDisk = (machine, operation) => {
      if (machine.id !== 'a' || operation !== 'sync' || synced) return
      synced = true
      world.powerCut('a')
    }

    ask('a', { say: 'hello' })
    world.run(50)
    expect(synced).toBe(true)
    expect(node('a')?.decided).toEqual([])

    world.start('a')
    world.run(500)
    expect(node('a')?.state.spoken).toEqual(['hello'])
    expect(node('a')?.decided).toHaveLength(1)
  })

  test('stays down if its protocol is crash-stop', () => {
    const { world, ask, node } = worldOf(gossip(Gossip, { recovers: false }))

    world.kill('a')
    world.start('a')
    world.run(500)

    expect(node('a')?.incarnation).toBe(1)
    expect(ask('a', { say: 'hello' })).toBe('rejected')
  })

  test('sends nothing until a full disk has free space again', () => {
    const { world, ask, stateOf } = worldOf(gossip())
    world.node('a').disk.faults.capacity = 1
    // These words need more space than the journal has allocated in advance.
    const words = Array.from({ length: 40 }, (_, i) => `${i} ${'x'.repeat(4000)}`)

    for (const word of words) {
      ask('a', { say: word })
      world.run(20)
    }
    expect(stateOf('b').heard).not.toContainEqual(['a', words.at(-1)])

    world.node('a').disk.faults.capacity = undefined
    world.run(3000)
    expect(stateOf('b').heard).toContainEqual(['a', words.at(-1)])
    expect(world.node('a').halted).toBe(undefined)
  })
})

describe('a described protocol', () => {
  test("that makes no progress is reported with each node's state", () => {
    class Mute extends Gossip {
      override receive(): void {
        this.state.heard = []
      }
    }
    const subject = gossip(Mute)

    const { violation } = simulate(subject, drawPlan(subject, 1, { duration: 1000, without: 'all' }))

    expect(violation).toMatchObject({ invariant: 'progress' })
    expect(violation?.message).toMatch(/\bb has not decided, its state is \{"spoken":\["word/)
  })

  test('makes progress with a core of its own quorum size', () => {
    const subject = { ...gossip(), sizes: [5] }

    const { progress } = simulate(subject, drawPlan(subject, 1, { duration: 1000 }))

    // The check of progress removes the faults of only one quorum, its _core_. The default quorum is a majority.
    expect(progress?.core).toHaveLength(3)
  })

  test('receives only its declared inputs', () => {
    const { ask } = worldOf(gossip())
    expect(() => ask('a', { restore: { text: 'forged' } })).toThrow('gossip has no input restore')
  })

  test('must not use its environment in its constructor', () => {
    class Early extends Gossip {
      constructor(env: Env, nodes: readonly NodeId[]) {
        super(env, nodes)
        env.persist({ text: 'too early' })
      }
    }

    expect(() => worldOf(gossip(Early))).toThrow('must not use its environment')
  })

  test('that fails is shrunk, and has a timeline', () => {
    const subject = gossip(Forgetful, { invariants: [isRemembered] })
    const plans = Array.from({ length: 60 }, (_, i) => drawPlan(subject, i + 1, { duration: 3000 }))
    const plan = present(
      plans.find((candidate) => simulate(subject, candidate).violation !== undefined),
      'one of these runs breaks',
    )

    // Shrinking removes the operations and faults that the violation does not need. `sizeOf` counts those that remain.
    const shrunk = shrink(subject, plan, isRemembered.name)
    expect(shrunk === undefined ? Infinity : sizeOf(shrunk.plan)).toBeLessThanOrEqual(4)

    const story = storyOf(subject, shrunk?.plan ?? plan).join('\n')
    expect(story).toMatch(/ms {2}client\d asks (\w): say="word \d+"\n.* ms {2}\1 is asked say="word/)
    expect(story).toMatch(/ms {2}fault: /)
    expect(story).toMatch(/"what was heard is remembered" is violated: \w heard word \d+ of \w$/)
  })
})
