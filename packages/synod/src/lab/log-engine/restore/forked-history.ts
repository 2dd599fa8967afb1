import { majority, type NodeId, type RandomState } from '../../../core/index.ts'
import { chance, pick, shuffled, type RestoreChecks } from '../../../simulator/index.ts'
import { isPrefixOf } from './prefixes.ts'
import type { RestoredCluster } from './restored-cluster.ts'

// A restore in which a majority starts on older copies of its volumes, and continues as after a power failure. The
// history has then forked. The other voters have applied writes that the majority has lost, and return later.

/** Enough time for the members to save how far their peers have written, so that they notice older copies. */
const watermarksSavedMs = 6000

interface Fork {
  readonly reverted: readonly NodeId[]
  readonly returning: readonly NodeId[]
  /** The writes before the majority was reverted. */
  readonly oldBranch: readonly number[]
  readonly oldLastIndex: number
  /** Whether the returning members had the time to record that those writes are committed. */
  readonly isOldBranchRecorded: boolean
}

/**
 * Forks the history, and checks that every member's state still belongs to one of the two branches. Members without
 * watermarks act like those of release 0.5.0, which do not compare their logs.
 */
export function forkHistory<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  stream: RandomState,
  checks: RestoreChecks,
): void {
  const comparesLogs = cluster.runningMember(cluster.awaitLeader()).options.watermarks === true
  const fork = revertMajority(cluster, stream, comparesLogs)

  if (comparesLogs) returnAtAnyTime(cluster, fork, stream, checks)
  else returnWithConsent(cluster, fork, stream, checks)
}

function revertMajority<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  stream: RandomState,
  mayRepeatTerm: boolean,
): Fork {
  const voters = shuffled(stream, cluster.voters)
  const reverted = voters.slice(0, majority(voters.length))
  const returning = voters.slice(reverted.length)

  const copies = reverted.map((id) => ({ id, files: cluster.node(id).disk.copy() }))

  // After an election, the old branch has the term that the reverted members will use next.
  if (mayRepeatTerm && chance(stream, 0.5)) {
    const leader = cluster.awaitLeader()
    cluster.act(leader, () => cluster.runningMember(leader).transfer())
    cluster.run(cluster.electionTimeout)
  }

  cluster.write(pick(stream, [1, 3, 12]))
  // Without a pause, the returning members may not know that the last writes are committed.
  const pause = mayRepeatTerm
    ? pick(stream, [0, cluster.electionTimeout, watermarksSavedMs])
    : cluster.electionTimeout / 2
  cluster.run(pause)
  const oldLeader = cluster.awaitLeader()
  const oldBranch = [...cluster.listOf(oldLeader)]
  const oldLastIndex = cluster.runningMember(oldLeader).status.lastIndex

  for (const id of voters) cluster.kill(id)
  for (const { id, files } of copies) cluster.node(id).disk.revert(files)
  for (const id of reverted) cluster.start(id)
  cluster.write(1)
  return { reverted, returning, oldBranch, oldLastIndex, isOldBranchRecorded: pause > 0 }
}

/** The new branch may be shorter than the old one, or long enough to be compacted beyond the fork. */
function returnAtAnyTime<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  fork: Fork,
  stream: RandomState,
  checks: RestoreChecks,
): void {
  cluster.write(pick(stream, [0, 2, 12, 60]))
  const newBranch = [...cluster.listOf(cluster.awaitLeader())]

  const hasLeftOldBranch = (id: NodeId): boolean => !isPrefixOf(cluster.listOf(id), fork.oldBranch)
  const doHandshakesShowFork = fork.isOldBranchRecorded && fork.reverted.every(hasLeftOldBranch)

  const hasConsent = chance(stream, 0.5)
  for (const id of fork.returning) {
    if (hasConsent) cluster.startConsenting(id)
    else cluster.start(id)
  }

  // Look often, because a snapshot or a restart would hide a mixture.
  const watch = (): boolean => !keepsBranchesApart(cluster, fork, newBranch, checks)
  if (cluster.run(10 * cluster.electionTimeout, watch)) return

  // Unless both sides have decided a write of their own branch, a returning member shows a restored one that it was
  // reverted. That one rightly stops voting, even if the fork is found a moment later.
  const isRepairing = (id: NodeId): boolean => cluster.member(id)?.status.repairing === true
  const mayLackQuorum = !doHandshakesShowFork && fork.reverted.some(isRepairing)
  const isOut = (id: NodeId): boolean => cluster.node(id).halted?.code === 'forked'
  if (fork.returning.every(isOut) && !mayLackQuorum && !cluster.tryWrite())
    return checks.continues.fail(`after a fork, ${cluster.describeVoters()}`)

  // An operator who takes this for an ordinary restore restarts every member with the consent.
  const wereOut = fork.returning.filter(isOut)
  for (const id of cluster.voters) cluster.kill(id)
  for (const id of cluster.voters) cluster.startConsenting(id)
  if (cluster.run(20 * cluster.electionTimeout, watch)) return

  const returned = wereOut.find((id) => !isOut(id))
  if (returned !== undefined) checks.keepsForksApart.fail(`${returned} had halted as forked, and has started again`)

  // Members that had not recorded their last decisions belong to neither branch, so the recovery may choose the old one.
  // A quorum then differs from those that had.
  const onOldBranch = cluster.voters.filter((id) => !isOut(id) && !isOnBranch(cluster.listOf(id), newBranch))
  if (onOldBranch.length >= majority(cluster.voters.length)) return

  const stopped = fork.reverted.find(isOut)
  if (stopped !== undefined) checks.haltsOnlyIfForked.fail(`${stopped} agrees with a quorum, and has halted as forked`)
}

function returnWithConsent<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  fork: Fork,
  stream: RandomState,
  checks: RestoreChecks,
): void {
  // Multi-Paxos alone finds a fork for certain only if the new branch is the longer one.
  const { status } = cluster.runningMember(cluster.awaitLeader())
  const missingEntries = Math.max(0, fork.oldLastIndex + 1 - status.decided)
  cluster.write(missingEntries + pick(stream, [0, 2, 12]))

  // These members are told of the restore, so they must look for a fork. One that finds it halts.
  for (const id of fork.returning) cluster.startConsenting(id)
  for (let round = 0; round < 3; round++) {
    cluster.run(pick(stream, [0.1, 1]) * cluster.electionTimeout)
    if (!cluster.tryWrite()) return checks.continues.fail(`after a fork, ${cluster.describeVoters()}`)
    cluster.write(pick(stream, [0, 6]))
  }

  keepsBranchesApart(cluster, fork, cluster.listOf(cluster.awaitLeader()), checks)
}

/** Whether a member's writes are the beginning of a branch, or continue it. */
function isOnBranch(list: readonly number[], branch: readonly number[]): boolean {
  return isPrefixOf(list, branch) || isPrefixOf(branch, list)
}

/** Returns false, and fails the check, if some member has writes of both branches. */
function keepsBranchesApart<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  { oldBranch }: Fork,
  newBranch: readonly number[],
  checks: RestoreChecks,
): boolean {
  checks.keepsForksApart.markInForce()
  for (const id of cluster.voters) {
    const list = cluster.listOf(id)
    if (isPrefixOf(list, oldBranch) || isOnBranch(list, newBranch)) continue

    checks.keepsForksApart.fail(
      `the history has forked into ${oldBranch.join(' ')} and ${newBranch.join(' ')}, but ${id} has ${list.join(' ')}`,
    )
    return false
  }
  return true
}
