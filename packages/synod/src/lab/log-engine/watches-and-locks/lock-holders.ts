import { choose, type Milliseconds, type RandomState } from '../../../core/index.ts'
import type { Change, StoreOperation, StoreResult } from '../../../history/index.ts'
import type { Answer, Check } from '../../../simulator/index.ts'

// Simulated clients that check a lock with fencing.
//
// A client takes the lock by creating the key `lock`, attached to its lease. It never releases the lock: the key
// disappears when the lease expires. The revision at which the client created the key is its "fence". It makes each of
// its writes conditional on the key still having that creation revision. So if the client pauses, loses the lock, and
// writes much later, that write must fail.

/** The lock clients' view of the world. */
export interface LockedWorld {
  readonly random: RandomState
  after(delay: Milliseconds, run: () => void): void
  /** Sends an operation to a running member. `answer` is called within a timeout, with any result as JSON. */
  ask(
    client: string,
    operation: StoreOperation,
    lease: bigint,
    answer: (outcome: Answer, response: string) => void,
  ): void
  /** The lease that the client believes it holds, if any. */
  leaseOf(client: string): bigint | undefined
  /** Reports that this key was deleted because its lease expired. */
  expired(key: string, revision: number): void
  /** Whether the clients should stop sending requests. */
  isOver(): boolean
  readonly check: Check
}

const lockKey = 'lock'
/** The key that the lock protects. Each client writes its own fence there, which shows who made the write. */
const fencedKey = 'fenced'
/** The longest pause between a client's steps, in milliseconds. It exceeds a lease's TTL. */
const pauseMax = 4000

/** A transaction that makes a put only if the lock's key was created at this revision. 0 means that there is no key. */
const ifCreatedAt = (revision: number, success: Extract<StoreOperation, { type: 'put' }>): StoreOperation => ({
  type: 'txn',
  compare: [{ key: lockKey, target: 'create', is: '=', operand: revision }],
  success: [success],
  failure: [],
})

/** Runs the clients, and checks that only the current holder of the lock ever writes the protected key. */
export class LockHolders {
  private readonly world: LockedWorld
  /** The true creation revision of the lock's key, as the members have applied it. It is 0 while the lock is free. */
  private createdAt = 0

  constructor(clients: readonly string[], world: LockedWorld) {
    this.world = world
    for (const client of clients) this.afterPause(() => this.acquire(client))
  }

  private afterPause(run: () => void): void {
    const { world } = this
    world.after(1 + choose(world.random, pauseMax), () => {
      if (!world.isOver()) run()
    })
  }

  private acquire(client: string): void {
    const lease = this.world.leaseOf(client)
    if (lease === undefined) {
      this.afterPause(() => this.acquire(client))
      return
    }

    const noKey = 0
    const takeIfFree = ifCreatedAt(noKey, { type: 'put', key: lockKey, value: client })
    this.world.ask(client, takeIfFree, lease, (outcome, response) => {
      const result = resultOf(outcome, response)
      if (result?.succeeded === true) this.afterPause(() => this.write(client, result.revision))
      else this.afterPause(() => this.acquire(client))
    })
  }

  /** Writes until the lock is lost. `fence` is the revision at which this client acquired it. */
  private write(client: string, fence: number): void {
    // Only a write by a client that has lost the lock puts the check to the test. The simulator counts such runs.
    const hasLostLock = fence < this.createdAt || this.createdAt === 0
    if (hasLostLock) this.world.check.markInForce()

    const fencedWrite = ifCreatedAt(fence, { type: 'put', key: fencedKey, value: String(fence) })
    const noLease = 0n
    this.world.ask(client, fencedWrite, noLease, (outcome, response) => {
      // If the outcome is unknown, the client still believes that it holds the lock.
      const hasNoticedLoss = resultOf(outcome, response)?.succeeded === false
      if (hasNoticedLoss) this.afterPause(() => this.acquire(client))
      else this.afterPause(() => this.write(client, fence))
    })
  }

  /** Called when the first member applies a revision. */
  changed(revision: number, changes: readonly Change[]): void {
    for (const change of changes) {
      if (change.key === lockKey) {
        // Nobody releases the lock, so a deletion means that its lease expired.
        if (change.type === 'delete') this.world.expired(lockKey, revision)
        this.createdAt = change.type === 'put' ? revision : 0
      } else if (change.key === fencedKey && change.type === 'put') {
        this.checkFencedWrite(change.value, revision)
      }
    }
  }

  /** Checks that a write to the protected key came from the current holder. */
  private checkFencedWrite(fence: string, revision: number): void {
    if (fence === String(this.createdAt)) return

    const holder =
      this.createdAt === 0 ? 'no client holds the lock' : `the current lock was created at ${this.createdAt}`
    this.world.check.fail(
      `a client that acquired the lock at revision ${fence} passed the fencing check at ${revision}, but ${holder}`,
    )
  }
}

/** Returns a transaction's result, or undefined if it was rejected or its outcome is unknown. */
function resultOf(outcome: Answer, response: string): Extract<StoreResult, { type: 'txn' }> | undefined {
  const result = outcome === 'ok' ? (JSON.parse(response) as StoreResult) : undefined
  return result?.type === 'txn' ? result : undefined
}
