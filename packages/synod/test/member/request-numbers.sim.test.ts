import { expect, test, vi } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { present, type NodeId } from '../../src/core/index.ts'
import { epochOf } from '../../src/member/base/sequences.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// The numbers that identify a member's requests are never confused with those of another _run_, which is the life of
// one process. Each run takes its numbers from a new _epoch_, a block of 2^32 numbers that it first records on disk.

/** Returns a simulated cluster that has applied one write, and the ID of one follower. */
function started(engine: EngineName): { cluster: TallyCluster; id: NodeId } {
  const cluster = new TallyCluster({ engine, options: { watermarks: true } })
  cluster.startAll()
  cluster.puts(1, 1)
  cluster.run(1000)
  return { cluster, id: present(cluster.followers().at(-1), 'a follower') }
}

// In a survey, a member asks the others for health reports. Each report repeats the survey's number, and also answers
// all surveys with lower numbers. Suppose that a member sends survey 900, restarts on an older copy of its disk, and
// then sends survey 500. A late report for 900 says nothing about the present, and must not count for 500.
test('a report for a forgotten run does not answer a survey with a lower number', () => {
  const { cluster, id } = started('raft')
  const leader = cluster.runningMember(present(cluster.leader(), 'a leader'))
  const report = present(leader.health.peers.reportOf(id), 'the follower has reported')
  // Take the number that the leader's next survey would have. Nobody has answered that survey.
  const survey = leader.nextSequence()

  // The leader has not issued this number, so it can only be from a run that its disk has forgotten.
  leader.health.handleReport(id, { ...report, survey: survey + 1000 })

  const isStillUnanswered = leader.health.awaits(id, survey)
  expect(isStillUnanswered).toBe(true)
})

// Reads take their IDs from the epoch too, with a counter of their own. If those IDs could run past the epoch's end
// without the next epoch being recorded on disk, the next run would use the same IDs again.
test('read IDs use up the epoch, so that a long run never reaches those of the next one', () => {
  const { cluster, id } = started('raft')
  const member = cluster.runningMember(id)
  const epoch = epochOf(member.nextSequence())
  const reserveEpoch = vi.spyOn(member.disk, 'reserveEpoch')

  // A member reserves the next epoch when it hands out `reservingId`, three quarters into the current one. The nth read
  // of a run gets the ID `firstId + n`. Instead of making billions of reads, set the private count to one before that.
  const reservingId = (epoch + 0.75) * 2 ** 32
  const firstId = member.core.sequences.requestId(0)
  Object.assign(member.reads, { usedIdCount: reservingId - firstId - 1 })

  cluster.read(id)

  expect(reserveEpoch).toHaveBeenCalledWith(epoch + 1, expect.any(Function))
})
