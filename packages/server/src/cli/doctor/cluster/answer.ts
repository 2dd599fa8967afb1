import { printable } from 'synod/internal/core'
import type { Member, StatusResponse } from '../../../proto/message-types.ts'
import { titleOfMember } from '../../cluster/member-status.ts'
import type { MemberStatus } from '../../cluster/member-status.ts'
import { hexadecimal } from '../../../base/identity.ts'

// The status of one member as the cluster checks of `synod doctor` see it, and the names by which they refer to it.

/** The outcome of asking one address for its status: the member's `response`, or else an `error`. */
export interface Answer extends MemberStatus {
  readonly url: string
  /** How long the request took. */
  readonly ms: number
}

/**
 * A member whose `Answer` has a response. Most checks look only at these. In the response, `leader` is 0 if the member
 * knows no leader. `engine` names the consensus protocol, such as Raft or PBFT, and is empty if the member is etcd.
 */
export interface Responder {
  readonly name: string
  readonly url: string
  readonly response: StatusResponse
}

/**
 * A Synod member's `version` is only the version of etcd's API that it implements. Its release is in `synodVersion`.
 */
export function releaseOf({ engine, version, synodVersion }: StatusResponse): string {
  return engine === '' ? `etcd ${version}` : `Synod ${synodVersion}`
}

/** The member's name, or its ID if it has none. The ID 0 is what a member without a leader reports as its leader. */
export function nameOf(id: bigint, members: readonly Member[]): string {
  return id === 0n ? 'nobody' : printable(titleOfMember(id, members))
}

/** The name together with the ID, so that the user can find the member in logs and metrics, which show only IDs. */
export function nameWithId(id: bigint, members: readonly Member[]): string {
  const name = nameOf(id, members)
  return name === hexadecimal(id) ? name : `${name} (${hexadecimal(id)})`
}
