import { explained } from '@synod/client/internal/cluster'
import type { Endpoint } from '@synod/client/internal/cluster'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import { printable } from 'synod/internal/core'
import { conditions, isHealthy, type Condition } from 'synod/internal/member'
import { hexadecimal } from '../../config/identity.ts'
import { rpc } from '../../proto/codec.ts'
import type { Member, StatusResponse } from '../../proto/message-types.ts'
import { repairingError } from '../../proto/status-errors.ts'
import { grpcErrorOnly } from '../local-client.ts'
import type { LocalClient } from '../local-client.ts'

/** The status that a member reports, or why it reports none. */
export interface MemberStatus {
  readonly url: string | undefined
  readonly said: StatusResponse | undefined
  readonly error: string | undefined
  /** The member is running, but refused the request or the TLS handshake. */
  readonly refuses?: boolean
}

/** The value of φ from which docs/operate/monitoring.md considers a peer dead. */
export const phiOfTheDead = 8

export const lostQuorumAdvice: string =
  'keep the running members up and start the missing ones; do not remove any. Only if they are lost for good, recover ' +
  'from a surviving directory with `synod snapshot save FILE --data-dir DIR` or `synod start --force-new-cluster` ' +
  '(docs/operate/disaster-recovery.md)'

export const stalledRepairAdvice: string =
  'a repair needs the other members, so start any that are down. If all are running and this persists, the damaged ' +
  'members are waiting for each other: recover from the one with the newest data (docs/operate/disaster-recovery.md)'

export async function askStatus(client: LocalClient, endpoint: Endpoint): Promise<MemberStatus> {
  const { url } = endpoint
  const [said, isRunning] = await Promise.all([
    client.askOne(endpoint, ...rpc('/etcdserverpb.Maintenance/Status')).catch(grpcErrorOnly),
    client.isRunning(endpoint),
  ])
  if (said instanceof Error) return { url, said: undefined, error: explained(said), refuses: isRunning }
  return { url, said, error: undefined }
}

/** Whether another member hears from this one. If so it is running, even if its client URL is unreachable from here. */
export function isHeardByPeers(id: bigint, statuses: readonly MemberStatus[]): boolean {
  return statuses.some(({ said }) => said?.phis.some((peer) => peer.id === id && peer.phi < phiOfTheDead) === true)
}

export interface ReportedHealth {
  readonly tolerance: number
  /** A sentence for each member that is not healthy. */
  readonly reasons: readonly string[]
}

/**
 * The cluster's health, as the member with the median tolerance sees it: a single member may be cut off, or Byzantine.
 * Returns undefined for etcd and earlier releases, which do not report it.
 */
export function reportedHealth(
  statuses: readonly MemberStatus[],
  members: readonly Member[],
): ReportedHealth | undefined {
  const views = statuses.flatMap(({ said }) => (said === undefined || said.conditions.length === 0 ? [] : said))
  const view = views.toSorted((a, b) => a.tolerance - b.tolerance)[Math.floor(views.length / 2)]
  if (view === undefined) return undefined
  const reasons = view.conditions.flatMap(({ id, condition }) => {
    const name = members.find((member) => member.id === id)?.name ?? ''
    const title = name === '' ? hexadecimal(id) : name
    if (!isCondition(condition)) return `${title} has the condition ${condition}`
    return isHealthy(condition) ? [] : `${title} ${conditions[condition].text}`
  })
  return { tolerance: view.tolerance, reasons: reasons.map(printable) }
}

/** A later release may report others. */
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
  readonly needed: number
  /** Too few voters are known to be running, and no member's report suggests otherwise. */
  readonly isLost: boolean
}

export function quorumOf(statuses: readonly MemberStatus[], members: readonly Member[]): QuorumState {
  const reports = statuses.flatMap(({ said }) => said ?? [])
  const voters = members.filter(({ isLearner }) => !isLearner)
  const running = voters.filter(
    ({ id, clientUrls }) =>
      reports.some(({ header }) => header.memberId === id) ||
      statuses.some(({ url = '', refuses }) => refuses === true && clientUrls.includes(url)) ||
      isHeardByPeers(id, statuses),
  ).length
  const repairing = voters.filter(({ id }) =>
    reports.some(({ header, errors }) => header.memberId === id && errors.includes(repairingError)),
  ).length
  const needed = reportedFaultModel(reports[0]?.engine).quorum(voters.length)
  // Only an elected leader steps down when it has no quorum.
  const hasLeader = reports.some(({ leader, engine }) => leader !== 0n && !reportedFaultModel(engine).isByzantine)
  return {
    voters: voters.length,
    running,
    repairing,
    needed,
    isLost: voters.length > 0 && running < needed && !hasLeader,
  }
}
