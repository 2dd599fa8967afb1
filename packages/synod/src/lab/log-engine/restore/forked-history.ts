import { majority, type RandomState } from '../../../core/index.ts'
import { pick, shuffled, type RestoreChecks } from '../../../simulator/index.ts'
import { isPrefixOf } from './prefixes.ts'
import type { RestoredCluster } from './restored-cluster.ts'

// A restore in which a majority starts on older copies of its volumes, and continues as after a power failure. The
// history has then forked. The other voters have applied writes that the majority has lost, and return later.

/** Forks the history, and checks that every member's state still belongs to one of the two branches. */
export function forkHistory<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  stream: RandomState,
  checks: RestoreChecks,
): void {
  const voters = shuffled(stream, cluster.voters)
  const reverted = voters.slice(0, majority(voters.length))
  const returning = voters.slice(reverted.length)

  const copies = reverted.map((id) => ({ id, files: cluster.node(id).disk.copy() }))
  cluster.write(pick(stream, [1, 3, 12]))
  cluster.run(cluster.electionTimeout / 2)
  const oldLeader = cluster.awaitLeader()
  const oldBranch = [...cluster.listOf(oldLeader)]
  const oldLastIndex = cluster.runningMember(oldLeader).status.lastIndex

  for (const id of voters) cluster.kill(id)
  for (const { id, files } of copies) cluster.node(id).disk.revert(files)
  for (const id of reverted) cluster.start(id)
  cluster.write(1)

  // Multi-Paxos finds a fork for certain only if the new branch is the longer one.
  const { status } = cluster.runningMember(cluster.awaitLeader())
  const missingEntries = Math.max(0, oldLastIndex + 1 - status.decided)
  cluster.write(missingEntries + pick(stream, [0, 2, 12]))

  // These members are told of the restore, so they must look for a fork. One that finds it halts.
  for (const id of returning) cluster.startConsenting(id)
  for (let round = 0; round < 3; round++) {
    cluster.run(pick(stream, [0.1, 1]) * cluster.electionTimeout)
    if (!cluster.tryWrite()) return checks.continues.fail(`after a fork, ${cluster.describeVoters()}`)
    cluster.write(pick(stream, [0, 6]))
  }

  checks.keepsForksApart.markInForce()
  const newBranch = cluster.listOf(cluster.awaitLeader())
  for (const id of voters) {
    const list = cluster.listOf(id)
    if (isPrefixOf(list, oldBranch) || isPrefixOf(list, newBranch)) continue

    checks.keepsForksApart.fail(
      `the history has forked into ${oldBranch.join(' ')} and ${newBranch.join(' ')}, but ${id} has ${list.join(' ')}`,
    )
  }
}
