import { expect, test } from 'vitest'
import { drawPlan, shrink, type Plan, type Subject } from '../../simulator/index.ts'
import { raftSubject } from './index.ts'

type RaftSubject = typeof raftSubject

// Goal: every intermediate plan during shrinking can be replayed, because it refers only to nodes that exist. Shrinking
// removes parts of a failing plan for as long as it still fails.
//
// Method: the failure needs just two faults. Every list in the plan refers to other nodes too, and one admin operation
// adds several nodes. In a plan, `errands` are the admin operations, `deviations` are single lost messages, and `skew`
// is each node's initial clock reading.

/** Raft, with an invariant that is violated as long as the plan has both of these faults. */
const subject: RaftSubject = {
  ...raftSubject,
  play(plan, stage) {
    const types = new Set(plan.faults.map(({ type }) => type))
    const isBroken = types.has('partition') && types.has('blackout')
    const planted = { name: 'planted', watch: () => () => (isBroken ? 'both faults are there' : undefined) }
    const play = raftSubject.play(plan, stage)
    // The same run, with only the planted invariant.
    return Object.create(play, { invariants: { value: [planted] } }) as ReturnType<Subject['play']> as ReturnType<
      RaftSubject['play']
    >
  },
}

/** The initial nodes of a plan, and those that its admin operations add. */
function existingNodes({ nodes, errands }: Plan): string[] {
  return [...nodes, ...errands.flatMap(({ newcomers }) => newcomers.map(({ id }) => id))]
}

/** The nodes to which any event of a plan refers. */
function mentionedNodes({ errands, faults, operations, deviations, skew }: Plan): string[] {
  const ends = (link: string): string[] => link.split('>')
  const inFaults = faults.flatMap((fault) => {
    if ('node' in fault) return [fault.node]
    if ('links' in fault) return fault.links.flatMap(ends)
    return 'except' in fault ? fault.except : []
  })

  return [
    ...inFaults,
    ...operations.map(({ node }) => node),
    ...deviations.flatMap(({ link }) => ends(link)),
    ...Object.keys(skew),
    ...errands.flatMap((adminOperation) => adminOperation.nodes),
  ]
}

test('removing a node or an admin operation also removes the events that refer to it', () => {
  const quiet = drawPlan(raftSubject, 3, { nodes: 3, duration: 1000, without: 'all' })
  const period = { at: 50, for: 100 }
  const add = (id: string): unknown => ({ type: 'addVoter', id })
  const plan: Plan = {
    ...quiet,
    skew: { a: 1, b: 2, c: 3 },
    faults: [
      { type: 'partition', shape: 'random', ...period, links: ['a>d', 'd>a', 'a>e', 'f>a', 'a>b'] },
      { type: 'blackout', ...period, except: ['c', 'd'] },
      { type: 'stall', ...period, node: 'd' },
      { type: 'slow', ...period, node: 'f', turn: 1 },
    ],
    errands: [
      {
        at: 0,
        type: 'add',
        nodes: ['a', 'b'],
        newcomers: ['d', 'f'].map((id) => ({ id, after: 1 })),
        operation: add('d'),
      },
      { at: 0, type: 'add', nodes: ['d'], newcomers: [{ id: 'e', after: 1 }], operation: add('e') },
    ],
    deviations: ['a>d', 'd>e', 'b>f'].map((link) => ({ link, frame: 0, fate: 'lost' })),
  }

  let intermediatePlans = 0
  const shrunk = shrink(subject, plan, 'planted', {
    progress: (smaller) => {
      intermediatePlans++
      expect(existingNodes(smaller)).toEqual(expect.arrayContaining(mentionedNodes(smaller)))
    },
  })

  expect(intermediatePlans).toBeGreaterThan(3)
  // Only the two faults remain, and they no longer refer to c, d, e or f.
  expect(shrunk?.plan).toMatchObject({ nodes: ['a', 'b'], errands: [], deviations: [] })
  const { faults } = shrunk?.plan ?? plan
  expect(faults).toHaveLength(2)
  expect(faults).toContainEqual(expect.objectContaining({ type: 'partition', links: ['a>b'] }))
  expect(faults).toContainEqual(expect.objectContaining({ type: 'blackout', except: [] }))
})
