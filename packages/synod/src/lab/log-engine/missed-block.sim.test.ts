import { expect, test } from 'vitest'
import { drawPlan, simulate, storyOf, type Plan, type VirtualDisk } from '../../simulator/index.ts'
import { raftSubject } from '../raft/index.ts'

// At startup, a member overwrites the unreadable blocks of its journal, which repairs them. If the disk misdirects that
// write to another place, the block stays bad without the member knowing. This is a _missed block_. The member runs
// normally until its journal grows into the block, and then halts.
//
// Goal: the simulator's liveness checks do not rely on such a member. There are two checks. First, a quorum of members
// (the core) must make progress after the plan's faults. Then comes the plan's outage, in which a minority of the
// members gets lasting faults, and the rest must keep serving. Method: plant a missed block just before either check.

const journal = 'journal-0000000001'
const blockBytes = 4096
/** The length of the plan's phase with faults. The check of the core follows it. */
const duration = 4000
/** A time between the two checks. */
const beforeOutage = duration + 10_000
/** Blocks of the journal file: the one that an idle member is writing to, and one that it reaches during the outage. */
const currentBlock = 1
const laterBlock = 3

/** Raft, with a missed block in the journal of `node` from time `at`. */
function withMissedBlock(node: string, { block, at }: { block: number; at: number }): typeof raftSubject {
  const offset = block * blockBytes
  const miss = (disk: VirtualDisk): void => {
    // The block goes bad. Read it and overwrite it as a startup would, but let that write land elsewhere.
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

/** The plan of seed 7 for a cluster of this size, without faults or client operations. */
function idle(nodes: number): Plan {
  return { ...drawPlan(raftSubject, 7, { nodes, duration, without: 'all' }), operations: [] }
}

test.each(['a', 'b', 'c'])('%s is not required to make progress if its next write will fail', (node) => {
  const subject = withMissedBlock(node, { block: currentBlock, at: duration })

  const { violation, progress } = simulate(subject, idle(3))

  expect(violation).toBeUndefined()
  expect(progress?.core).toHaveLength(2)
  expect(progress?.core).not.toContain(node)
})

test('a member is not counted as healthy in an outage if a later write will fail', () => {
  // The plan asks for two failures: one follower receives no messages, and another's disk hangs.
  const outage = [
    { type: 'deaf', role: 'follower' },
    { type: 'stalledDisk', role: 'follower' },
  ] as const

  const subject = withMissedBlock('b', { block: laterBlock, at: beforeOutage })

  const { violation, minority } = simulate(subject, { ...idle(5), outage })

  expect(violation).toBeUndefined()
  // `minority` lists the members that the outage hit. Five members tolerate two failures, and b already counts as one.
  expect(minority).toHaveLength(1)
})

test('the timeline shows that a member halted, and why', () => {
  const plan = { ...idle(5), outage: [{ type: 'deaf', role: 'follower' }] } as const

  const subject = withMissedBlock('b', { block: laterBlock, at: beforeOutage })

  const timeline = storyOf(subject, plan)

  expect(timeline).toContainEqual(expect.stringMatching(/b halted: write journal-\d+: input\/output error/))
})
