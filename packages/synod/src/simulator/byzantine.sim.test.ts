import { describe, expect, test } from 'vitest'
import { assert, choose, encodeUtf8, present, type NodeId, type Signs } from '../core/index.ts'
import type { ByzantineFaults, ByzantineSettings } from './byzantine.ts'
import {
  describeProtocol,
  drawPlan,
  jsonCommand,
  shrink,
  simulate,
  type ParticipantEnvironment,
  type Plan,
} from './index.ts'

// Goal: each attack does what its description says, and only the honest nodes are checked. Method: an echo broadcast
// from node a among four nodes. `echo(3)` has a quorum of 3, which is safe, and `echo(1)` has one that is too small.

interface Message {
  readonly type: 'send' | 'echo'
  readonly value: number
}
type Env = ParticipantEnvironment<Message, never>

/** Node a sends a value, each node echoes it to all, and a node decides a value that a quorum has echoed. */
class Echo {
  state = { hasSent: false, hasEchoed: false, hasDecided: false, echoes: {} as Record<NodeId, number> }
  private readonly env: Env
  private readonly nodes: readonly NodeId[]
  private readonly quorum: number

  constructor(env: Env, nodes: readonly NodeId[], quorum: number) {
    this.env = env
    this.nodes = nodes
    this.quorum = quorum
  }

  restore(): void {}
  start(): void {}
  timeout(): void {}

  broadcast(value: number): void {
    if (this.env.self !== 'a' || this.state.hasSent) return
    this.state.hasSent = true
    for (const id of this.nodes) this.env.send(id, { type: 'send', value })
  }

  receive({ type, value }: Message, from: NodeId): void {
    const { state, env } = this
    if (type === 'echo') state.echoes[from] ??= value
    else if (from === 'a' && !state.hasEchoed) {
      state.hasEchoed = true
      for (const id of this.nodes) env.send(id, { type: 'echo', value })
    }

    const echoCount = Object.values(state.echoes).filter((echoed) => echoed === value).length
    if (state.hasDecided || echoCount < this.quorum) return
    state.hasDecided = true
    const index = 1
    const term = 0
    env.decide(index, term, jsonCommand(value))
  }
}

const faults: ByzantineFaults<Message> = {
  tolerates: (nodes) => Math.floor((nodes - 1) / 3),
  // Forged messages carry 0 or 1, which the client never broadcasts.
  forge: (message, stream) => ({ ...message, value: choose(stream, 2) }),
}

/** Describes the protocol to the simulator, with this quorum size. */
function echo(quorum: number, Protocol = Echo, byzantine = faults) {
  return describeProtocol({
    name: 'echo',
    make: (env: Env, nodes: readonly NodeId[]) => new Protocol(env, nodes, quorum),
    inputs: { broadcast: (stream) => choose(stream, 1000) },
    byzantine,
    pace: 100,
  })
}

/**
 * Four nodes with these attacks, as in `{ a: 'silent' }`, and no other faults. Node a broadcasts 1000. `patience: 0`
 * turns the liveness check off.
 */
function planOf(byzantine: unknown, seed = 1): Plan {
  return {
    ...drawPlan(echo(3), seed, { nodes: 4, duration: 500, without: 'all' }),
    settings: { byzantine, protocol: null },
    operations: [{ at: 200, client: 'client', node: 'a', operation: { broadcast: 1000 } }],
    patience: 0,
  }
}

const seeds = [1, 2, 3, 4]

/** The messages that the other nodes receive from a, with one list for each seed, as `receiver type value`. */
function heardFromA(attack: string): string[][] {
  return seeds.map((seed) => {
    const heard: string[] = []
    const { violation } = simulate(echo(3), planOf({ a: attack }, seed), {
      log: (_at, id, _level, event, fields) => {
        const { from, message } = fields as { from?: NodeId; message: Message }
        if (event === 'receives' && from === 'a' && id !== 'a') heard.push(`${id} ${message.type} ${message.value}`)
      },
    })
    expect(violation).toBeUndefined()
    return heard.toSorted()
  })
}

/** What the others receive from an honest node a in one run. */
const honestMessages = ['b', 'c', 'd'].flatMap((id) => [`${id} echo 1000`, `${id} send 1000`])

describe('a Byzantine node', () => {
  test('that is silent sends nothing', () => {
    expect(heardFromA('silent').flat()).toEqual([])
  })

  test('that omits sends only some of its messages', () => {
    const heard = heardFromA('omit').flat()

    expect(honestMessages).toEqual(expect.arrayContaining(heard))
    expect(heard.length).toBeGreaterThan(0)
    expect(heard.length).toBeLessThan(seeds.length * honestMessages.length)
  })

  test('that replays sends an old message again', () => {
    const runs = heardFromA('replay')

    const hasDuplicate = (heard: string[]): boolean => new Set(heard).size < heard.length
    expect(runs.some(hasDuplicate)).toBe(true)
  })

  test('that forges sends what `forge` returns', () => {
    expect(heardFromA('forge').flat()).toContainEqual(expect.stringMatching(/ [01]$/))
  })

  // In this attack, the node runs two instances with different inputs, and each of them talks to some of the peers.
  test('with a twin sends each node one of two values, consistently', () => {
    for (const heard of heardFromA('twins')) {
      const values = new Set(heard.map((line) => line.split(' ')[2]))
      // Dropping the type leaves `receiver value`. Three of those mean that each of the three receivers saw one value.
      const receiversWithValues = new Set(heard.map((line) => line.replace(/ \w+/, '')))

      expect(heard).toHaveLength(honestMessages.length)
      expect(values.size).toBe(2)
      expect(receiversWithValues.size).toBe(3)
    }
  })

  test('may fail its own assertions, but an honest node may not', () => {
    class Fussy extends Echo {
      override broadcast(): void {
        assert(false, 'nobody broadcasts')
      }
    }

    // Node a fails the assertion in both runs, but is Byzantine only in the first.
    expect(simulate(echo(3, Fussy), planOf({ a: 'omit' })).violation).toBeUndefined()
    expect(simulate(echo(3, Fussy), planOf({ b: 'omit' })).violation?.message).toContain('nobody broadcasts')
  })

  // These are also the names of private members of the class that wraps a Byzantine node.
  test.each(['run', 'remember', 'first'])('accepts an input method called %s', (method) => {
    const calls: number[] = []
    const subject = describeProtocol({
      name: 'echo',
      make: (env: Env, nodes: readonly NodeId[]) =>
        Object.assign(new Echo(env, nodes, 3), { [method]: (value: number) => calls.push(value) }),
      inputs: { [method]: () => 1 },
      byzantine: faults,
    })
    const operations = [{ at: 200, client: 'client', node: 'a', operation: { [method]: 1000 } }]

    const { violation } = simulate(subject, { ...planOf({ a: 'replay' }), operations })

    expect(violation).toBeUndefined()
    expect(calls).toEqual([1000])
  })

  // The core is the set of nodes that must make progress in the liveness check.
  test('is neither checked nor in the core, and signs only as itself', () => {
    const seen = new Set<NodeId>()
    const signers = new Map<NodeId, Signs>()
    const subject = describeProtocol({
      name: 'echo',
      make: (env: Env, nodes: readonly NodeId[], _settings: unknown, signer: Signs) => {
        signers.set(env.self, signer)
        return new Echo(env, nodes, 3)
      },
      inputs: { broadcast: () => 1 },
      // This invariant only records the nodes for which it is checked.
      invariants: [{ name: 'seen', watch: () => (node) => void seen.add(node.id) }],
      byzantine: faults,
    })

    // A `patience` above 0 turns the liveness check on.
    const { progress } = simulate(subject, { ...planOf({ b: 'silent' }), patience: 1000 })

    expect([...seen].toSorted()).toEqual(['a', 'c', 'd'])
    expect(progress?.core).toEqual(['a', 'c', 'd'])

    const statement = encodeUtf8('a has sent 1')
    const signature = present(signers.get('b'), 'b has started').sign(statement)
    expect(signers.get('c')?.verify('a', statement, signature)).toBe(false)
    expect(signers.get('c')?.verify('b', statement, signature)).toBe(true)
  })
})

test('twins break a quorum that is too small, and shrinking keeps enough nodes to tolerate them', () => {
  const plan = planOf({ a: 'twins' })
  const violationWith = (quorum: number) => simulate(echo(quorum), plan).violation?.invariant

  expect(violationWith(1)).toBe('agreement')
  expect(violationWith(3)).toBeUndefined()
  expect(shrink(echo(1), plan, 'agreement')?.plan.nodes).toEqual(['a', 'b', 'c', 'd'])
})

test('seeds choose every attack, and never more Byzantine nodes than are tolerated', () => {
  const attacksDrawn = (byzantine: ByzantineFaults<Message>): string[] => {
    const all = Array.from({ length: 50 }, (_, seed) => {
      const { nodes, settings } = drawPlan(echo(3, Echo, byzantine), seed, { duration: 1 })
      const attacks = Object.values((settings as ByzantineSettings).byzantine)
      expect(attacks.length).toBeLessThanOrEqual(faults.tolerates(nodes.length))
      return attacks
    })
    return [...new Set(all.flat())].toSorted()
  }

  expect(attacksDrawn(faults)).toEqual(['forge', 'omit', 'replay', 'silent', 'twins'])
  // The attack `forge` needs the protocol's `forge` function.
  expect(attacksDrawn({ tolerates: faults.tolerates })).toEqual(['omit', 'replay', 'silent', 'twins'])
  expect(() => attacksDrawn({ tolerates: () => 0.5 })).toThrow(/tolerates\(\d\) must return an integer/)
})

test.each([{ a: 'rude' }, null, undefined, 'a'])('the settings %j are reported', (byzantine) => {
  expect(simulate(echo(3), planOf(byzantine)).violation?.message).toBe(
    'settings.byzantine must map node names to one of the attacks silent, omit, replay, twins, forge',
  )
})
