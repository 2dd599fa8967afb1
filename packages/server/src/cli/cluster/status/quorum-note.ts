import type { Member } from '../../../proto/message-types.ts'
import { refusedByPeerError } from '../../../proto/status-errors.ts'
import { lostQuorumAdvice, quorumOf, stalledRepairAdvice } from '../quorum-state.ts'
import { reportedHealth } from '../reported-health.ts'
import { faultModelIn, type StatusReport } from './status-report.ts'

// The note below the table of `synod status` that says whether there is a quorum, and how many failures it tolerates.

const refusedNote =
  'this member has no quorum, because running peers refuse it: ask one of those with --endpoints. After a cluster ID ' +
  'mismatch, compare --initial-cluster and --initial-cluster-token with theirs'

/** Says whether the cluster has a quorum. Members that were not asked may be running, so the advice is conditional. */
export function quorumNote(reports: readonly StatusReport[], members: readonly Member[]): string[] {
  const clusterIds = new Set(reports.flatMap(({ response }) => response?.header.clusterId ?? []))
  if (clusterIds.size > 1)
    return ['these members belong to different clusters: run `synod doctor` with the same --endpoints']

  // `isLost` says that fewer voters are known to be `running` than are `needed`, and that no report suggests otherwise.
  const { isLost, running, repairing, voters, needed } = quorumOf(reports, members)

  // A voter that has lost data is `repairing`: it cannot vote until a quorum of the other voters has repaired it. If
  // fewer than a quorum of the voters are intact, the repair can never finish.
  if (repairing > 0 && voters - repairing < needed) {
    const advice = stalledRepairAdvice(faultModelIn(reports))
    return [`no quorum, because ${repairing} of ${voters} voters cannot vote until repaired: ${advice}`]
  }

  // If no member has responded, this machine's own connection may be at fault, so the quorum is not declared lost.
  const anyResponded = reports.some(({ response }) => response !== undefined)
  if (!isLost || !anyResponded) return toleranceNote(reports, members)

  // The peers are running, and may well have a quorum, so a disaster recovery would do harm.
  const errors = reports.flatMap(({ response }) => response?.errors ?? [])
  const isRefused = errors.some((error) => error.startsWith(refusedByPeerError))
  if (isRefused) return [refusedNote]

  // The note begins with the `reasons`: one sentence for each voter that is reported as unhealthy.
  const hint = askAllHint(reports, members)
  return [
    ...(reportedHealth(reports, members)?.reasons ?? []),
    `no quorum found: ${running} of ${voters} voters known to be running, ${needed} needed${hint}`,
    `If the others are down: ${lostQuorumAdvice}`,
  ]
}

/** Suggests `--cluster` if some members were not asked. */
function askAllHint(reports: readonly StatusReport[], members: readonly Member[]): string {
  return reports.length < members.length ? ' (--cluster asks all members)' : ''
}

/** Says how many more members may fail, if the members report that. */
function toleranceNote(reports: readonly StatusReport[], members: readonly Member[]): string[] {
  const health = reportedHealth(reports, members)
  if (health === undefined) return []

  // `tolerance` is the number of further failures that the cluster survives. It is negative once there are too many.
  const { tolerance, reasons } = health
  const hasUnhealthyVoters = reasons.length > 0
  const why = hasUnhealthyVoters ? `: ${reasons.join('; ')}` : ''

  if (tolerance < 0) return [`no quorum can store writes${why}`]
  if (tolerance === 0) {
    const { voters, needed } = quorumOf(reports, members)
    const tooFewVoters = voters === needed ? `: it has only ${voters} ${voters === 1 ? 'voter' : 'voters'}` : ''
    return [`the cluster tolerates no failures${hasUnhealthyVoters ? why : tooFewVoters}`]
  }

  // For example, "1 failure" or "2 more failures".
  const failures = `${tolerance} ${hasUnhealthyVoters ? 'more ' : ''}${tolerance === 1 ? 'failure' : 'failures'}`
  return [`the cluster tolerates ${failures}${why}`]
}
