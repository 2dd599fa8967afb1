import { assert, type MembershipChange, type NodeId } from '../../../core/index.ts'
import type { RestoredCluster } from './restored-cluster.ts'

// The membership changes before and after a restore. The cluster is healthy then, so each must succeed.

export function addVoter<Message, Durable>(cluster: RestoredCluster<Message, Durable>, id: NodeId): void {
  changeMembership(cluster, [{ type: 'addVoter', id, contact: '' }])
  cluster.add(id)
  cluster.start(id)
  awaitVoters(cluster, [...cluster.voters, id])
}

/** Removes voters in one change, and then stops their machines for good. */
export function removeVoters<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  ids: readonly NodeId[],
): void {
  const removals = ids.map((id): MembershipChange => ({ type: 'remove', id }))
  changeMembership(cluster, removals)
  const remaining = cluster.voters.filter((other) => !ids.includes(other))
  awaitVoters(cluster, remaining)

  for (const id of ids) cluster.kill(id)
  cluster.write(1)
}

function changeMembership<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  changes: readonly MembershipChange[],
): void {
  // A change is refused until the members have reported their health.
  cluster.run(2 * cluster.electionTimeout)
  const outcome = cluster.change(cluster.awaitLeader(), ...changes)
  assert(outcome !== undefined && 'membership' in outcome, 'a healthy cluster changes its membership')
}

function awaitVoters<Message, Durable>(cluster: RestoredCluster<Message, Durable>, voters: readonly NodeId[]): void {
  cluster.voters = voters
  const isComplete = cluster.eventually(() => cluster.isHealthy)
  assert(isComplete, 'a healthy cluster completes a change of its voters')
}
