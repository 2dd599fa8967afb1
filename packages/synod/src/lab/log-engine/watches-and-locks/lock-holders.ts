import { choose, type Milliseconds, type RandomState } from '../../../core/index.ts'
import type { Change, StoreOperation, StoreResult } from '../../../history/index.ts'
import type { Answer, Check } from '../../../simulator/index.ts'

/** The lock clients' view of the world. */
export interface LockedWorld {
  readonly random: RandomState
  after(delay: Milliseconds, run: () => void): void
  /** Sends a client's operation to a running member. `answer` is called within the client's timeout. */
  ask(
    client: string,
    operation: StoreOperation,
    lease: bigint,
    answer: (outcome: Answer, response: string) => void,
  ): void
  leaseOf(client: string): bigint | undefined
  /** Reports that this key was deleted because its lease expired. */
  expired(key: string, revision: number): void
  /** Whether the clients should stop sending requests. */
  isOver(): boolean
  readonly check: Check
}

const lockKey = 'lock'
/** The key that the lock protects. Its value is the writer's fence: the revision at which it acquired the lock. */
const fencedKey = 'fenced'
/** A holder's longest pause, which exceeds the lease's TTL. */
const pauseMax = 4000

/**
 * A transaction that puts a key only if the lock's key was created at this revision. Revision 0 means that it is free.
 */
const ifCreatedAt = (revision: number, success: Extract<StoreOperation, { type: 'put' }>): StoreOperation => ({
  type: 'txn',
  compare: [{ key: lockKey, target: 'create', is: '=', operand: revision }],
  success: [success],
  failure: [],
})

/**
 * Simulated clients that check a lock with fencing. They take the lock in turn and make fenced writes, which succeed
 * only if the lock's key still has the creation revision that they know. The key expires with its holder's lease. A
 * holder may pause meanwhile, and write much later. Such a write must fail.
 */
export class LockHolders {
  private readonly world: LockedWorld
  /** The creation revision of the lock's key, or 0 if the key does not exist. */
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

    const takeIfFree = ifCreatedAt(0, { type: 'put', key: lockKey, value: client })
    this.world.ask(client, takeIfFree, lease, (outcome, response) => {
      const result = resultOf(outcome, response)
      if (result?.succeeded === true) this.afterPause(() => this.write(client, result.revision))
      else this.afterPause(() => this.acquire(client))
    })
  }

  /** Writes until the lock is lost. `fence` is the revision at which this client acquired it. */
  private write(client: string, fence: number): void {
    // The check is only put to the test by a former holder, whose write must be stopped.
    if (fence < this.createdAt || this.createdAt === 0) this.world.check.markInForce()

    const fencedWrite = ifCreatedAt(fence, { type: 'put', key: fencedKey, value: String(fence) })
    const noLease = 0n
    this.world.ask(client, fencedWrite, noLease, (outcome, response) => {
      // If the outcome is unknown, the client still believes that it holds the lock.
      const isLost = resultOf(outcome, response)?.succeeded === false
      if (isLost) this.afterPause(() => this.acquire(client))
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
