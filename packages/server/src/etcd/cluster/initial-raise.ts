import { Rejected, type Failure } from 'synod/internal/core'
import { initialLevel, raiseTo, withoutCaller } from 'synod/internal/store'
import type { BareOperation, Operation, Store, StoreContext } from 'synod/internal/store'
import { admitsRaise } from '../../base/level-support.ts'
import type { LocalMember, WriteGate } from '../local-member.ts'

/** The operations with which a client can begin to use an empty store, or must stay in order with those. */
const clientWrites: ReadonlySet<BareOperation['type']> = new Set([
  'put',
  'deleteRange',
  'txn',
  'leaseGrant',
  'leaseRevoke',
  'users',
])

const heldBytesMax = 64 * 2 ** 20

/** With PBFT, the raise waits this many election timeouts for the members to publish their levels. */
const publicationTimeouts = 3
const retryMs = 20

interface HeldWrite {
  readonly bytes: Uint8Array
  readonly context: StoreContext
}

/**
 * Raises a new cluster to `initialLevel`, and holds this member's writes until then. The level is part of the
 * replicated state, which every release begins at level 0, so only an entry in the log can set it.
 *
 * A cluster counts as new while its store is unused. A member that lags has an unused store too, so it first catches up
 * with a linearizable read. An existing cluster therefore keeps its level. Any member may propose the raise, because the
 * leader may run release 0.5.0, which does not.
 */
export class InitialRaise implements WriteGate {
  private readonly member: LocalMember
  private readonly electionTimeout: number
  /** In the order of their arrival. It is empty unless an attempt is in progress. */
  private readonly held: HeldWrite[] = []
  private heldBytes = 0
  private isAttempting = false
  /** How many of the held writes are older than the current attempt, and so fail with it. */
  private heldBeforeAttempt = 0
  /** With PBFT: when a quorum first responded while the members did not admit the raise. */
  private refusedSince: number | undefined
  private hasGivenUp = false

  constructor(member: LocalMember, electionTimeout: number) {
    this.member = member
    this.electionTimeout = electionTimeout
  }

  /** Whether the cluster has yet to be raised, as far as this member's store shows. */
  get isDue(): boolean {
    const { store } = this.member
    return isUnused(store) && store.level < initialLevel && !this.hasGivenUp
  }

  holds(operation: Operation): boolean {
    return (this.held.length > 0 || this.isDue) && clientWrites.has(withoutCaller(operation).type)
  }

  hold(bytes: Uint8Array, context: StoreContext): void {
    if (this.heldBytes >= heldBytesMax) {
      const overloaded = new Rejected('too many writes wait for the cluster: try again later', { code: 'overloaded' })
      setImmediate(() => context.failed(overloaded))
      return
    }

    this.held.push({ bytes: bytes.slice(), context })
    this.heldBytes += bytes.length
    this.attempt()
  }

  /** Catches up, and raises the level if the cluster is new. Does nothing while an earlier attempt is in progress. */
  attempt(): void {
    if (this.isAttempting) return

    this.isAttempting = true
    this.heldBeforeAttempt = this.held.length
    this.catchUp()
  }

  private catchUp(): void {
    this.member.read(
      () => this.raiseIfDue(),
      (failure) => this.fail(failure),
    )
  }

  private raiseIfDue(): void {
    const { member } = this
    if (!this.isDue) return this.release()

    const isAdmitted =
      !member.faultModel.isByzantine || admitsRaise(member.replica.status.committedMembership, initialLevel)
    if (!isAdmitted) return this.awaitPublishedLevels()

    member.submit(raiseTo(initialLevel), {
      applied: ({ type }) => (type === 'error' ? this.awaitPublishedLevels() : this.release()),
      readable: () => {},
      failed: (failure) => this.fail(failure),
    })
  }

  /**
   * With PBFT, the raise takes effect only if every member that has started has published its level. A correct member
   * does so at once. A faulty one must not keep the cluster from serving, so the wait is limited.
   */
  private awaitPublishedLevels(): void {
    const now = performance.now()
    this.refusedSince ??= now
    this.hasGivenUp = now - this.refusedSince >= publicationTimeouts * this.electionTimeout

    if (this.hasGivenUp) this.release()
    else setTimeout(() => this.catchUp(), retryMs)
  }

  private release(): void {
    this.isAttempting = false
    for (const { bytes, context } of this.take(this.held.length)) this.member.replica.submit(bytes, context)
  }

  /** The held writes were never proposed, so they are rejected even if the outcome of the raise is unknown. */
  private fail(failure: Failure): void {
    const code = failure.detail.code === 'stopping' ? 'stopping' : 'no-leader'
    const rejection = failure instanceof Rejected ? failure : new Rejected('no quorum responds', { code })

    const overdue = this.take(this.heldBeforeAttempt)
    this.isAttempting = false
    if (this.held.length > 0) this.attempt()
    for (const { context } of overdue) context.failed(rejection)
  }

  private take(count: number): HeldWrite[] {
    const taken = this.held.splice(0, count)
    for (const { bytes } of taken) this.heldBytes -= bytes.length
    return taken
  }
}

/** Whether no key was ever written, and there are no leases, users or roles. */
function isUnused({ revision, leases, users }: Store): boolean {
  return revision === 1 && leases.count === 0 && users.isUntouched
}
