import { describe, expect, test } from 'vitest'
import {
  Forgetful,
  gossip,
  Gossip,
  isRemembered,
  startCluster,
  type Env,
} from '../../../test/fixtures/simulator/gossip.ts'
import { present, type NodeId } from '../../core/index.ts'
import { drawPlan, shrink, simulate, sizeOf, storyOf } from '../index.ts'

// Checks how the simulator runs a protocol from `describeProtocol`, and how it reports that protocol's failures.
//
// In the protocol `Gossip`, a client tells a node to `say` a word, which the node persists and broadcasts. A node
// decides when it has heard its first word. The variant `Forgetful` loses its words at a restart, which violates the
// invariant `isRemembered`.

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

  test('must make progress with only a quorum of its nodes', () => {
    const subject = { ...gossip(), sizes: [5] }

    const { progress } = simulate(subject, drawPlan(subject, 1, { duration: 1000 }))

    // The check of progress removes the faults of only one quorum, its _core_. The default quorum is a majority.
    expect(progress?.core).toHaveLength(3)
  })

  test('receives only its declared inputs', () => {
    const { ask } = startCluster(gossip())
    expect(() => ask('a', { restore: { text: 'forged' } })).toThrow('gossip has no input restore')
  })

  test('must not use its environment in its constructor', () => {
    class Early extends Gossip {
      constructor(env: Env, nodes: readonly NodeId[]) {
        super(env, nodes)
        env.persist({ text: 'too early' })
      }
    }

    expect(() => startCluster(gossip(Early))).toThrow('must not use its environment')
  })

  test('that fails is shrunk, and has a timeline', () => {
    const subject = gossip(Forgetful, { invariants: [isRemembered] })
    const plans = Array.from({ length: 60 }, (_, i) => drawPlan(subject, i + 1, { duration: 3000 }))
    const plan = present(
      plans.find((candidate) => simulate(subject, candidate).violation !== undefined),
      'one of these runs breaks',
    )

    // Shrinking removes the operations and faults that the violation does not need. `sizeOf` counts those that remain.
    const shrunk = present(shrink(subject, plan, isRemembered.name), 'the plan fails again')
    expect(sizeOf(shrunk.plan)).toBeLessThanOrEqual(4)

    // The timeline shows a client's request, followed by its arrival at the same node, a fault, and the violation.
    const story = storyOf(subject, shrunk.plan).join('\n')
    expect(story).toMatch(/ms {2}client\d asks (?<node>\w): say="word \d+"\n.* ms {2}\k<node> is asked say="word/)
    expect(story).toMatch(/ms {2}fault: /)
    expect(story).toMatch(/"what was heard is remembered" is violated: \w heard word \d+ of \w$/)
  })
})
