import { overlay } from 'synod/internal/core'
import type { SqlSource } from '../../../../packages/synod/src/libsql/sql/source.ts'
import type { Replica } from '../../../../packages/synod/src/replicate/replica.ts'
import type { Call } from './history.ts'

/**
 * A read keeps its place among the writes that its client has not awaited, with three exceptions. This follows one
 * incarnation of a member, and removes the demands that do not apply from its reads.
 *
 * - It overtakes the earlier writes while those wait for a transaction or a slow write.
 * - It may see the later ones if a snapshot skips the state in between.
 * - It may see them too if the write that it follows fails.
 */
export class OrderExceptions {
  /** Until when the lock's holder last had a time limit. It is infinite while that lasts. */
  private obstructedUntil = 0
  /** When the member last received a snapshot, or one of its calls failed. */
  private disruptedAt = 0
  /** Whether a transaction has begun here under a ticket without a time limit. Its own ticket follows. */
  private awaitsTicket = false
  private readonly machine: Replica['machine']
  private readonly now: () => number

  /** `now` reads the clock of the calls. */
  constructor({ signals, machine }: Replica, now: () => number) {
    this.machine = machine
    this.now = now

    this.reviewLock()
    signals.applied.on(() => this.reviewLock())

    signals.replaced.on(() => {
      this.disruptedAt = now()
      this.reviewLock()
    })
  }

  private reviewLock(): void {
    const { holder } = this.machine.state.writeLock
    const hasTimeLimit = (holder?.limit ?? 0) > 0
    this.awaitsTicket &&= holder !== undefined && !hasTimeLimit

    const isObstructed = hasTimeLimit || this.awaitsTicket
    this.obstructedUntil = isObstructed ? Infinity : Math.min(this.obstructedUntil, this.now())
  }

  /** Returns the source for the incarnation's client, which tells this when a transaction has begun. */
  watching(source: SqlSource): SqlSource {
    const begin: SqlSource['begin'] = async (origin) => {
      const transaction = await source.begin(origin)

      this.awaitsTicket = true
      this.reviewLock()
      return transaction
    }
    return overlay(source, { begin })
  }

  /** Must be called for each of the incarnation's calls, as soon as it has ended. */
  applyTo(call: Call): Call {
    if (call.outcome === 'rejected' || call.outcome === 'unknown') this.disruptedAt = call.ended
    if (call.kind !== 'read') return call

    const mayOvertake = this.obstructedUntil >= call.began && call.isUnobstructed !== true
    const follows = mayOvertake ? undefined : call.follows
    const precedes = this.disruptedAt < call.began ? call.precedes : undefined
    return { ...call, follows, precedes }
  }
}
