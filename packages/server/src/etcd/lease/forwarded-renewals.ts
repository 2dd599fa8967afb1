import type { ForwardedRenewal, RenewalResponse } from 'synod/internal/assembly'
import { errors, refuseLeaseChange } from 'synod/internal/store'
import type { Caller, Lessor, Store, StoreError } from 'synod/internal/store'
import type { Access } from '../auth/access.ts'
import type { LocalMember } from '../local-member.ts'

// A follower only forwards a renewal, and the leader does everything else. This file has the leader's side.

interface Parts {
  readonly member: LocalMember
  readonly access: Access
  readonly lessor: Lessor
}

type Respond = (response: RenewalResponse) => void

/** The error for each response with which the leader refuses a client. */
export const renewalRefusals: Readonly<Record<Exclude<RenewalResponse, number | 'declined'>, StoreError>> = {
  'no-user': errors.noUser,
  'invalid-token': errors.invalidToken,
  'permission-denied': errors.permissionDenied,
}

/** Whether this member follows a leader, and leaves renewals to it. */
export function forwardsRenewals({ faultModel, replica }: LocalMember): boolean {
  const { leader, leading } = replica.status
  return !faultModel.isByzantine && leader !== undefined && !leading
}

/** Returns why the caller may not renew the lease, or undefined if it may. An error in its place is an invalid token. */
export function refuseRenewal(
  store: Store,
  caller: Caller | StoreError | undefined,
  id: bigint,
): StoreError | undefined {
  const hasInvalidToken = caller !== undefined && 'type' in caller
  return hasInvalidToken ? caller : refuseLeaseChange(store, caller, id)
}

/** Makes this member serve its followers' renewals whenever it leads. */
export function serveForwardedRenewals(etcd: Parts): void {
  const { renewalLink } = etcd.member.replica
  if (renewalLink === undefined) return

  renewalLink.renewer = (renewal, respond) => {
    if (renewal.isConfirmed) renew(etcd, renewal, respond)
    else confirmAndRenew(etcd, renewal, respond)
  }
}

function confirmAndRenew(etcd: Parts, renewal: ForwardedRenewal, respond: Respond): void {
  // The renewal has reached the leader in time, so the lease must outlast the read.
  const isPermitted = refusalOf(etcd, renewal) === undefined
  const release = etcd.lessor.hold(isPermitted ? [renewal.lease] : [])

  const confirmed = (): void => {
    release()
    renew(etcd, renewal, respond)
  }
  const failed = (): void => {
    release()
    respond('declined')
  }
  etcd.member.read(confirmed, failed)
}

/** If the renewal needs a checkpoint, and that fails, there is no response. The follower then forwards it again. */
function renew(etcd: Parts, renewal: ForwardedRenewal, respond: Respond): void {
  const { member, lessor } = etcd
  const { lease } = renewal

  const refusal = refusalOf(etcd, renewal)
  if (refusal !== undefined) return respond(responseFor(refusal))
  if (member.store.leases.get(lease) === undefined) return respond(0)

  const seconds = lessor.renew(lease)
  if (seconds !== undefined) return respond(seconds)

  const respondsLater = lessor.renewAfterCheckpoint(lease, respond)
  if (!respondsLater) respond('declined')
}

function refusalOf({ member, access }: Parts, { lease, credentials }: ForwardedRenewal): StoreError | undefined {
  return refuseRenewal(member.store, access.forwardedCaller(credentials), lease)
}

function responseFor(refusal: StoreError): RenewalResponse {
  if (refusal === errors.noUser) return 'no-user'
  return refusal === errors.invalidToken ? 'invalid-token' : 'permission-denied'
}
