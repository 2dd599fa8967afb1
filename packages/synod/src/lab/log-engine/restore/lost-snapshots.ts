import { majority, type NodeId, type RandomState } from '../../../core/index.ts'
import { chance, shuffled, within, type RestoreChecks } from '../../../simulator/index.ts'
import type { RestoredCluster } from './restored-cluster.ts'

// A restore in which no volume is reverted, but most voters lose their snapshot files. Their journals still show how
// far the log had reached. The cluster may recover only from a voter that has all of it.

/** The number of log entries between snapshots that this restore needs. */
export const entriesPerSnapshot = 20

/** How long a cluster that may refuse the recovery is watched, in election timeouts. */
const refusalTimeouts = 14

/** Damages a majority, often while the other voters lag, and checks that no acknowledged write is lost. */
export function loseSnapshots<Message, Durable>(
  cluster: RestoredCluster<Message, Durable>,
  stream: RandomState,
  checks: RestoreChecks,
): void {
  const voters = shuffled(stream, cluster.voters)
  const damaged = voters.slice(0, majority(voters.length))
  const intact = voters.slice(damaged.length)
  const stale = intact.filter(() => chance(stream, 0.8))
  const mayRefuse = stale.length === intact.length

  for (const id of stale) cluster.kill(id)
  cluster.write(within(stream, 2 * entriesPerSnapshot, 3 * entriesPerSnapshot))
  cluster.run(cluster.electionTimeout)
  if (mayRefuse && chance(stream, 0.5)) beginCatchingUp(cluster, stale)
  const oldHistory = [...cluster.acknowledged]

  for (const id of voters) if (cluster.isUp(id)) cluster.kill(id)
  for (const id of damaged) deleteSnapshots(cluster, id)
  for (const id of cluster.voters) cluster.startConsenting(id)

  const check = mayRefuse ? checks.losesNothingToDamage : checks.continues
  check.markInForce()
  const acceptsWrites = mayRefuse ? cluster.tryWrite(refusalTimeouts * cluster.electionTimeout) : cluster.tryWrite()
  if (mayRefuse && !acceptsWrites) return

  const list = acceptsWrites ? cluster.agreedList() : undefined
  if (list === undefined) return checks.continues.fail(`after the loss of snapshots, ${cluster.describeVoters()}`)

  const lost = oldHistory.filter((value) => !list.includes(value))
  if (lost.length === 0) return

  checks.losesNothingToDamage.fail(
    `${damaged.join(', ')} lost their snapshots, and the cluster continues without ${lost.length} of ` +
      `${oldHistory.length} acknowledged writes`,
  )
}

/** Starts the stale voters, and returns just after they have been sent a new write. They may lack the earlier ones. */
function beginCatchingUp<Message, Durable>(cluster: RestoredCluster<Message, Durable>, stale: readonly NodeId[]): void {
  for (const id of stale) cluster.start(id)
  cluster.eventually(() => stale.every((id) => cluster.member(id)?.status.leader !== undefined))

  cluster.write(1)
  cluster.run(2)
}

function deleteSnapshots<Message, Durable>(cluster: RestoredCluster<Message, Durable>, id: NodeId): void {
  const { disk } = cluster.node(id)
  const snapshots = [...disk.files.keys()].filter((name) => /^snapshot-\d/.test(name))

  // Truncating a file to `undefined` deletes it.
  for (const name of snapshots) disk.truncate(name, undefined)
}
