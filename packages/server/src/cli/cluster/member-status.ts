// Asks members for their status, and works out the cluster's health and quorum from what they report. `synod status`
// and `synod doctor` share these conclusions and their advice.

import { explained } from '@synod/client/internal/cluster'
import type { Endpoint } from '@synod/client/internal/cluster'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { isError, printable } from 'synod/internal/core'
import { conditions, type Condition } from 'synod/internal/member'
import { hexadecimal } from '../../base/identity.ts'
import { rpc } from '../../proto/codec.ts'
import type { Member, StatusResponse } from '../../proto/message-types.ts'
import {
  cannotApplyError,
  catchUpRefusal,
  repairingError,
  repairRefusal,
  repairWaitError,
} from '../../proto/status-errors.ts'
import { grpcErrorOnly } from '../local-client.ts'
import type { LocalClient } from '../local-client.ts'

/** The status that a member reports, or why it reports none. Exactly one of `response` and `error` is defined. */
export interface MemberStatus {
  /** Undefined if the member has no address at which it could be asked. */
  readonly url: string | undefined
  readonly response: StatusResponse | undefined
  readonly error: string | undefined
  /** The member is running, but it refused the request, or the TLS handshake failed on either side. */
  readonly refuses?: boolean
}

/**
 * A member reports its suspicion of each peer as a number φ (`phis` in its status), which grows while the peer is
 * silent. At this value or above, the peer counts as dead. See docs/operate/monitoring.md.
 */
export const deadPeerPhi = 8

export const lostQuorumAdvice: string =
  'keep the running members up and start the missing ones; do not remove any. Only if they are lost for good, recover ' +
  'from a surviving directory with `synod snapshot save FILE --data-dir DIR` or `synod start --force-new-cluster` ' +
  '(docs/operate/disaster-recovery.md)'

/** What to do if too many voters need a repair. A member that has lost records cannot vote until peers resend them. */
export function stalledRepairAdvice({ isByzantine }: { readonly isByzantine: boolean }): string {
  const cause =
    'a repair needs a quorum of the other voters, so start any that are down. If all are running and this persists, ' +
    'too many have lost records'

  if (isByzantine) {
    return (
      `${cause}, as after a restore of all volumes. A PBFT cluster then needs a disaster recovery: stop all members, ` +
      'and recover from the one with the newest data (docs/operate/disaster-recovery.md#recover-from-one-member)'
    )
  }
  return (
    `${cause}. After a restore of their volumes, start every voter with --accept-reverted-majority, which loses the ` +
    'writes since the newest copy. Otherwise recover from the one with the newest data ' +
    '(docs/operate/disaster-recovery.md)'
  )
}

/** What to do about a member for which `isWaitingForQuorum` is true. */
export const waitingAdvice: string =
  'keep it running, and start the other members: it reports its status once it has caught up with a quorum. If all are ' +
  'running and this persists, see docs/operate/troubleshooting.md'

/** Asks one member for its status. A separate health check tells a member that refuses from one that is down. */
export async function askStatus(client: LocalClient, endpoint: Endpoint): Promise<MemberStatus> {
  const { url } = endpoint
  const [response, isRunning] = await Promise.all([
    client.askOne(endpoint, ...rpc('/etcdserverpb.Maintenance/Status')).catch(grpcErrorOnly),
    client.isRunning(endpoint),
  ])

  if (isError(response)) return { url, response: undefined, error: explained(response), refuses: isRunning }
  return { url, response, error: undefined }
}

/** Whether this command rejected the member's certificate. The client begins all such errors with these words. */
export function isUntrusted(error: string): boolean {
  return error.startsWith('its certificate ')
}

/**
 * Whether the member refuses all users for now. A member that is catching up or being repaired may have outdated
 * permissions, so it checks none until it has heard from a quorum.
 */
export function isWaitingForQuorum(error: string): boolean {
  return error.includes(catchUpRefusal) || error.includes(repairRefusal)
}

/** Whether another member hears from this one. If so it is running, even if its client URL is unreachable from here. */
export function isHeardByPeers(id: bigint, statuses: readonly MemberStatus[]): boolean {
  return statuses.some(
    ({ response }) => response?.phis.some((peer) => peer.id === id && peer.phi < deadPeerPhi) === true,
  )
}

/**
 * Returns the error with which a member says that it is being repaired or cannot apply its log, if there is one. All
 * Synod releases report these.
 */
export function ownProblem({ errors }: StatusResponse): string | undefined {
  return errors.find((error) => error === repairingError || error.startsWith(cannotApplyError))
}

export interface ReportedHealth {
  /** How many more voters may fail before writes stop. Negative if writes have stopped. */
  readonly tolerance: number
  /**
   * The voters whose condition is unknown, because their release predates conditions and they returned no status. The
   * tolerance assumes that they are healthy.
   */
  readonly unknown: readonly string[]
  /** A sentence for each voter that is not healthy. Learners do not affect the tolerance. */
  readonly reasons: readonly string[]
}

/**
 * Works out the cluster's health from the members' reports.
 *
 * Each member reports a "condition" for every member, such as `healthy` or `unreachable`, and the resulting tolerance.
 * One member's report may be wrong, because that member is cut off or Byzantine, so the report with the median
 * tolerance is used. Returns undefined if nobody reports conditions, as with etcd and with older Synod releases.
 */
export function reportedHealth(
  statuses: readonly MemberStatus[],
  members: readonly Member[],
): ReportedHealth | undefined {
  const reportsByTolerance = statuses
    .flatMap(({ response }) => response ?? [])
    .filter((report) => report.conditions.length > 0)
    .toSorted((a, b) => a.tolerance - b.tolerance)
  const medianResponse = reportsByTolerance[Math.floor(reportsByTolerance.length / 2)]
  if (medianResponse === undefined) return undefined

  let { tolerance } = medianResponse
  const unknown: string[] = []
  const reasons: string[] = []
  for (const { id, condition } of medianResponse.conditions) {
    const isLearner = members.some((member) => member.id === id && member.isLearner)
    if (condition === 'healthy' || isLearner) continue

    const title = printable(titleOfMember(id, members))
    if (condition !== 'unknown') {
      reasons.push(`${title} ${conditionText(condition)}`)
      continue
    }

    // The condition is unknown if the member runs an older release, which does not tell its peers how it is. The
    // reported tolerance then counts it as healthy. But the member does tell clients, so look at its own status.
    const selfReport = statuses.find(({ response }) => response?.header.memberId === id)?.response
    if (selfReport === undefined) {
      unknown.push(title)
    } else if (ownProblem(selfReport) !== undefined) {
      // The member may still be voting. So stop at 0, because a negative tolerance would claim an outage.
      if (tolerance > 0) tolerance--
      reasons.push(`${title} is not ready`)
    }
  }

  return { tolerance, unknown: unknown.toSorted(), reasons: reasons.toSorted() }
}

/** A member that has not published its name yet is shown by its ID. */
export function titleOfMember(id: bigint, members: readonly Member[]): string {
  const name = members.find((member) => member.id === id)?.name ?? ''
  return name === '' ? hexadecimal(id) : name
}

/**
 * A member under repair reports an error that lists the IDs of the peers it waits for. This replaces them with names.
 */
export function withMemberNames(error: string, members: readonly Member[]): string {
  if (!error.startsWith(repairWaitError)) return error

  return error.replaceAll(/\b[0-9a-f]{16}\b/g, (id) => printable(titleOfMember(BigInt(`0x${id}`), members)))
}

function conditionText(condition: string): string {
  return isCondition(condition) ? conditions[condition].text : `has the condition ${printable(condition)}`
}

/** Whether this release knows the condition. A later release may report new ones. */
function isCondition(text: string): text is Condition {
  return Object.hasOwn(conditions, text)
}

/** Which voters are running, as far as this command can tell. It says whether a lost quorum needs a recovery. */
export interface QuorumState {
  readonly voters: number
  /** Voters that are known to be running. */
  readonly running: number
  /** Running voters that have no vote until their peers have repaired them. */
  readonly repairing: number
  /** The size of a quorum. */
  readonly needed: number
  /** Too few voters are known to be running, and no member's report suggests otherwise. */
  readonly isLost: boolean
}

export function quorumOf(statuses: readonly MemberStatus[], members: readonly Member[]): QuorumState {
  const responses = statuses.flatMap(({ response }) => response ?? [])
  const voters = members.filter(({ isLearner }) => !isLearner)

  // A voter is running if it has responded, if it has at least refused the request, or if a peer hears from it.
  const isRunning = ({ id, clientUrls }: Member): boolean =>
    responses.some(({ header }) => header.memberId === id) ||
    statuses.some(({ url = '', refuses }) => refuses === true && clientUrls.includes(url)) ||
    isHeardByPeers(id, statuses)
  const isRepairing = ({ id }: Member): boolean =>
    responses.some(({ header, errors }) => header.memberId === id && errors.includes(repairingError))
  const running = voters.filter(isRunning).length
  const repairing = voters.filter(isRepairing).length

  const needed = reportedFaultModel(responses[0]?.engine).quorum(voters.length)
  // With most engines, a leader steps down when it loses its quorum. So if there is a leader, a quorum probably exists,
  // even if this command cannot reach it. PBFT's leader stays in place without a quorum, so it proves nothing.
  const hasLeaderWithQuorum = responses.some(
    ({ leader, engine }) => leader !== 0n && !reportedFaultModel(engine).isByzantine,
  )

  return {
    voters: voters.length,
    running,
    repairing,
    needed,
    isLost: voters.length > 0 && running < needed && !hasLeaderWithQuorum,
  }
}
