import { expect, test } from 'vitest'
import { drawPlan, simulate, storyOf, type Plan, type VirtualDisk } from '../../simulator/index.ts'
import { raftSubject } from '../raft/index.ts'

// Goal: the liveness checks do not rely on a member that will halt when its journal reaches a bad block. Method: a
// block is read and rewritten as at startup, but the rewrite is misdirected, so that the member cannot know about it.

const journal = 'journal-0000000001'
const blockBytes = 4096
const duration = 4000
/** A time after the liveness check, and before the "outage": a final phase in which a minority of the members fails. */
const beforeOutage = duration + 10_000

/** Raft, with a bad block in the journal of `node` from time `at`. `block` counts from the start of the file. */
function withMissedBlock(node: string, { block, at }: { block: number; at: number }): typeof raftSubject {
  const offset = block * blockBytes
  const miss = (disk: VirtualDisk): void => {
    // The block goes bad. The write that would repair it, which is the journal's next write, lands elsewhere.
    expect(disk.spoil(journal, offset)).toBe(true)
    disk.read(journal, offset, blockBytes, () => {
      disk.faults.misdirects = [{ writes: 1, of: (name) => name === journal }]
      disk.write(journal, offset, new Uint8Array(blockBytes))
    })
  }

  return {
    ...raftSubject,
    play(plan, stage) {
      stage.world.schedule.at(at, () => miss(stage.world.node(node).disk))
      return raftSubject.play(plan, stage)
    },
  }
}

/** A plan for a cluster of this size, without faults or client operations. */
function idle(nodes: number): Plan {
  return { ...drawPlan(raftSubject, 7, { nodes, duration, without: 'all' }), operations: [] }
}

test.each(['a', 'b', 'c'])('%s is not required to make progress if its next write will fail', (node) => {
  const { violation, progress } = simulate(withMissedBlock(node, { block: 1, at: duration }), idle(3))

  expect(violation).toBeUndefined()
  // The core is the set of members that must make progress after the faults.
  expect(progress?.core).toHaveLength(2)
  expect(progress?.core).not.toContain(node)
})

test('a member is not counted as healthy in an outage if a later write will fail', () => {
  const outage = [
    { type: 'deaf', role: 'follower' },
    { type: 'stalledDisk', role: 'follower' },
  ] as const

  const subject = withMissedBlock('b', { block: 3, at: beforeOutage })

  const { violation, minority } = simulate(subject, { ...idle(5), outage })

  expect(violation).toBeUndefined()
  // Only one of the two planned faults is injected, because b already counts as failed.
  expect(minority).toHaveLength(1)
})

test('the timeline shows that a member halted, and why', () => {
  const plan = { ...idle(5), outage: [{ type: 'deaf', role: 'follower' }] } as const

  expect(storyOf(withMissedBlock('b', { block: 3, at: beforeOutage }), plan)).toContainEqual(
    expect.stringMatching(/b halted: write journal-\d+: input\/output error/),
  )
})
