import { expect, test } from 'vitest'
import { drawPlan, shrink, sizeOf, type Plan, type Subject } from '../../simulator/index.ts'
import { raftSubject } from './index.ts'

// A _plan_ lists everything that happens in a simulated run. When a run fails, `shrink` removes parts of its plan for
// as long as the run still fails, to leave a small example.
//
// Goal: when shrinking removes a node, it also removes every mention of that node. Otherwise the smaller plan could not
// be replayed. Method: shrink a plan that mentions nodes in every possible place, and check each intermediate plan.

type RaftSubject = typeof raftSubject

/** Raft with an artificial failure: the invariant `planted` fails whenever the plan has a partition and a blackout. */
const failingRaft: RaftSubject = {
  ...raftSubject,
  play(plan, context) {
    const faultTypes = new Set(plan.faults.map(({ type }) => type))
    const hasBothFaults = faultTypes.has('partition') && faultTypes.has('blackout')
    const check = (): string | undefined => (hasBothFaults ? 'both faults are there' : undefined)
    const planted = { name: 'planted', watch: () => check }

    // Inherit everything from the real run, including its methods, and replace only the invariants.
    const realRun = raftSubject.play(plan, context)
    const failingRun = Object.create(realRun, { invariants: { value: [planted] } }) as ReturnType<Subject['play']>
    return failingRun as ReturnType<RaftSubject['play']>
  },
}

/** Returns a plan that begins with the nodes a, b and c, and adds d, e and f. A link is written as `from>to`. */
function planWithManyMentions(): Plan {
  const seed = 3
  const withoutFaults = drawPlan(raftSubject, seed, { nodes: 3, duration: 200, load: 20, without: 'all' })
  const period = { at: 50, for: 100 }
  const addVoter = (id: string): unknown => ({ type: 'addVoter', id })
  // A new machine, which starts 1 ms after its admin operation.
  const newcomer = (id: string) => ({ id, after: 1 })

  return {
    ...withoutFaults,
    // Skips the liveness check, which every smaller plan that does not fail would run.
    patience: 0,
    // Each node's initial clock reading.
    skew: { a: 1, b: 2, c: 3 },
    faults: [
      { type: 'partition', shape: 'random', ...period, links: ['a>d', 'd>a', 'a>e', 'f>a', 'a>b'] },
      // A power failure on all machines but c and d.
      { type: 'blackout', ...period, except: ['c', 'd'] },
      // Node d is paused, and node f needs 1 ms for each event.
      { type: 'stall', ...period, node: 'd' },
      { type: 'slow', ...period, node: 'f', turn: 1 },
    ],
    // The admin operations. Each is sent to one of its `nodes`. The first brings two new machines at once, and the
    // second is sent to one of those, so it depends on the first.
    errands: [
      { at: 0, type: 'add', nodes: ['a', 'b'], newcomers: [newcomer('d'), newcomer('f')], operation: addVoter('d') },
      { at: 0, type: 'add', nodes: ['d'], newcomers: [newcomer('e')], operation: addVoter('e') },
    ],
    // The first message on each of these links is lost.
    deviations: ['a>d', 'd>e', 'b>f'].map((link) => ({ link, frame: 0, fate: 'lost' })),
  }
}

/** Returns the plan's initial nodes, and the nodes that its admin operations add. */
function existingNodes({ nodes, errands }: Plan): string[] {
  return [...nodes, ...errands.flatMap(({ newcomers }) => newcomers.map(({ id }) => id))]
}

/** Returns every node that the plan mentions anywhere. */
function mentionedNodes({ errands, faults, operations, deviations, skew }: Plan): string[] {
  const endsOf = (link: string): string[] => link.split('>')
  const nodesInFaults = faults.flatMap((fault) => {
    if ('node' in fault) return [fault.node]
    if ('links' in fault) return fault.links.flatMap(endsOf)
    return 'except' in fault ? fault.except : []
  })

  return [
    ...nodesInFaults,
    ...operations.map(({ node }) => node),
    ...deviations.flatMap(({ link }) => endsOf(link)),
    ...Object.keys(skew),
    ...errands.flatMap(({ nodes }) => nodes),
  ]
}

test('removing a node or an admin operation also removes the events that refer to it', () => {
  let checkedPlans = 0
  let isSmallest = false
  const checkIntermediatePlan = (plan: Plan): void => {
    checkedPlans++
    isSmallest = plan.nodes.length === 2 && sizeOf(plan) === 2
    expect(existingNodes(plan)).toEqual(expect.arrayContaining(mentionedNodes(plan)))
  }

  // To save time, shrinking stops once two nodes and two events are left.
  const options = { progress: checkIntermediatePlan, enough: () => isSmallest }
  const result = shrink(failingRaft, planWithManyMentions(), 'planted', options)

  // The check above has really run on several plans.
  expect(checkedPlans).toBeGreaterThan(3)

  // Only the partition and the blackout remain, and they no longer mention c, d, e or f.
  expect(result?.plan).toMatchObject({ nodes: ['a', 'b'], errands: [], deviations: [] })
  const faults = result?.plan.faults
  expect(faults).toHaveLength(2)
  expect(faults).toContainEqual(expect.objectContaining({ type: 'partition', links: ['a>b'] }))
  expect(faults).toContainEqual(expect.objectContaining({ type: 'blackout', except: [] }))
})
