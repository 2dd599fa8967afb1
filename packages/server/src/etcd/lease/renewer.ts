import type { RenewalResponse } from 'synod/internal/assembly'
import type { Failure } from 'synod/internal/core'
import { lostLease } from 'synod/internal/store'
import type { StoreError } from 'synod/internal/store'
import type { CallCredentials } from '../auth/access.ts'
import type { Needs } from '../parts.ts'
import { forwardsRenewals, refuseRenewal, renewalRefusals } from './forwarded-renewals.ts'
import { askForTime } from './lease-time.ts'

export type RenewerParts = Needs<'config' | 'member' | 'access' | 'lessor'>

/** How a renewal ends. A number is the lease's TTL in seconds, or 0 if the lease is gone. */
export type Outcome =
  | number
  | StoreError
  | { readonly type: 'read-failed'; readonly failure: Failure }
  | { readonly type: 'timed-out' }

/** One request to renew a lease. */
export class Renewal {
  readonly id: bigint
  /** Whether the outcome is known, or no longer needed. */
  isOver = false
  /** The outcome, while it waits for those of the earlier requests on the stream. */
  outcome: Outcome | undefined = undefined
  /** Whether a linearizable read has begun for this renewal. One is enough, because `askForTime` keeps asking. */
  hasRead = false
  /** Stops `askForTime`. */
  stopAsking: (() => void) | undefined = undefined

  constructor(id: bigint) {
    this.id = id
  }

  end(): void {
    this.isOver = true
    this.stopAsking?.()
  }
}

/**
 * Renews leases for one client. Only the leader's lessor, the component that times leases, can renew one. The leader
 * must first be confirmed as current, or a deposed leader could promise time that its successor does not honor.
 *
 *     this member                                 path
 *     a follower                                  `forward`
 *     the leader, or any member with PBFT         `renewAfterRead`
 *
 * `renewAfterRead` is also the fallback while there is no leader, or if the leader declines.
 */
export class Renewer {
  private readonly etcd: RenewerParts
  private readonly call: CallCredentials
  /** Called once for each renewal that gets an outcome. */
  private readonly settled: (renewal: Renewal, outcome: Outcome) => void

  constructor(etcd: RenewerParts, call: CallCredentials, settled: (renewal: Renewal, outcome: Outcome) => void) {
    this.etcd = etcd
    this.call = call
    this.settled = settled
  }

  /** Makes an attempt at each renewal. It may be called again for the same ones, and the first outcome counts. */
  renew(renewals: readonly Renewal[]): void {
    if (forwardsRenewals(this.etcd.member)) return this.forward(renewals)

    this.renewAfterRead(renewals)
  }

  private settle(renewal: Renewal, outcome: Outcome): void {
    if (renewal.isOver) return

    renewal.end()
    this.settled(renewal, outcome)
  }

  private forward(renewals: readonly Renewal[]): void {
    const { member, access } = this.etcd
    const credentials = access.credentialsToForward(this.call)

    for (const renewal of renewals) {
      const responded = (response: RenewalResponse | 'timed-out'): void => {
        if (typeof response === 'number') this.settle(renewal, response)
        else if (response === 'declined') this.renewAfterRead([renewal])
        else if (response === 'timed-out') this.settle(renewal, { type: 'timed-out' })
        else this.settle(renewal, renewalRefusals[response])
      }

      const isSent = member.replica.renewalLink?.forward(renewal.id, credentials, responded) === true
      if (!isSent) this.renewAfterRead([renewal])
    }
  }

  /** One linearizable read confirms the leader for all these renewals, and brings this member's store up to date. */
  private renewAfterRead(candidates: readonly Renewal[]): void {
    const renewals = candidates.filter(({ isOver, hasRead }) => !isOver && !hasRead)
    if (renewals.length === 0) return
    for (const renewal of renewals) renewal.hasRead = true

    // If this member leads, the renewals have reached the leader in time, so their leases must outlast the read.
    const release = this.etcd.lessor.hold(this.permittedLeases(renewals))

    const confirmed = (): void => {
      release()
      this.renewConfirmed(renewals)
    }
    const failed = (failure: Failure): void => {
      release()
      for (const renewal of renewals) this.settle(renewal, { type: 'read-failed', failure })
    }
    this.etcd.member.read(confirmed, failed)
  }

  private permittedLeases(renewals: readonly Renewal[]): bigint[] {
    const { store } = this.etcd.member
    const ids = renewals.map(({ id }) => id)
    if (!store.users.enabled) return ids

    const caller = this.etcd.access.callerOf(this.call)
    return ids.filter((id) => refuseRenewal(store, caller, id) === undefined)
  }

  private renewConfirmed(renewals: readonly Renewal[]): void {
    const { member, access, lessor } = this.etcd
    const caller = access.callerOf(this.call)

    for (const renewal of renewals) {
      if (renewal.isOver) continue

      // `renewHere` returns undefined if another member is the leader, if the lease is gone, or if the renewal has to
      // be written to the log first.
      const outcome = refuseRenewal(member.store, caller, renewal.id) ?? lessor.renewHere(renewal.id)
      if (outcome === undefined) this.keepAsking(renewal)
      else this.settle(renewal, outcome)
    }
  }

  private keepAsking(renewal: Renewal): void {
    renewal.stopAsking = askForTime(this.etcd, 'leaseRenew', renewal.id, (seconds) => {
      if (seconds === undefined) this.settle(renewal, { type: 'timed-out' })
      else this.settle(renewal, seconds === lostLease ? 0 : seconds)
    })
  }
}
