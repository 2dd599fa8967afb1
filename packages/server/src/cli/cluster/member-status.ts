// Asks a member for its status, and interprets its response or its refusal. `synod status` and `synod doctor` share
// these conclusions.

import { explained } from '@synod/client/internal/cluster'
import type { Endpoint } from '@synod/client/internal/cluster'
import { isError, printable } from 'synod/internal/core'
import { hexadecimal } from '../../base/identity.ts'
import { rpc } from '../../proto/codec.ts'
import type { Member, StatusResponse } from '../../proto/message-types.ts'
import {
  cannotApplyError,
  catchUpRefusal,
  recoveryError,
  refusedByPeerError,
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
 * silent. At this value or above, the peer counts as dead.
 */
export const deadPeerPhi = 8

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

/** A member that has not published its name yet is shown by its ID. */
export function titleOfMember(id: bigint, members: readonly Member[]): string {
  const name = members.find((member) => member.id === id)?.name ?? ''
  return name === '' ? hexadecimal(id) : name
}

/** The errors about a repair, a recovery or a refusal have the IDs of peers. This replaces them with names. */
export function withMemberNames(error: string, members: readonly Member[]): string {
  const namesPeers = [repairWaitError, recoveryError, refusedByPeerError].some((prefix) => error.startsWith(prefix))
  if (!namesPeers) return error

  return error.replaceAll(/\b[0-9a-f]{16}\b/g, (id) => printable(titleOfMember(BigInt(`0x${id}`), members)))
}
