import type { Milliseconds } from '../core/index.ts'

/** The state of the member when one of its commands was proposed. */
export interface Flight {
  readonly at: Milliseconds
  /** The size of this member's undecided commands, including this one. */
  readonly bytes: number
  /** The totals so far, for the commands of all members. */
  readonly appliedBytes: number
  readonly applyTime: Milliseconds
}

/** The window closes once commands are delayed by `tolerated`, and then keeps their delay near `target`. */
const delays = { tolerated: 500, target: 100 }
/** If the cluster applies no more than this while a command is in flight, that command has met no queue on a link. */
const quietBytes = 64 * 1024
/** A window that has not limited anything for this long is removed. */
const lifetime: Milliseconds = 10_000
/** How much of a window depends on the whole cluster's throughput, so that the members converge on equal shares. */
const sharedPart = 0.25

/**
 * Limits the bytes that a member has in flight, if they would otherwise queue up on a link, at the leader or before
 * the state machine. A proposed write can be neither dropped nor overtaken, so writes should wait in the member's own
 * queue instead.
 *
 * Only a delay that grows with the load counts. Distance and slow syncs delay a small command as much as a large one,
 * and smaller commands would then only lower the throughput.
 */
export class FlightWindow {
  private bytes = Infinity
  private neededAt: Milliseconds = 0
  private appliedBytes = 0
  /** The latency of a command that meets no queue. */
  private baseLatency: Milliseconds = 0
  private lastQuiet = { latency: 0, at: -Infinity }

  /** How many bytes may be in flight. */
  size(now: Milliseconds): number {
    return now - this.neededAt > lifetime ? Infinity : this.bytes
  }

  depart(now: Milliseconds, bytes: number, applyTime: Milliseconds): Flight {
    return { at: now, bytes, appliedBytes: this.appliedBytes, applyTime }
  }

  /** Called for the applied commands of all members. */
  applied(bytes: number): void {
    this.appliedBytes += bytes
  }

  /**
   * Called after `applied` for this member's own commands. `unavoidable` is the latency that the round trips and this
   * member's own disk explain. With `isStrict`, no delay beyond the target is tolerated.
   */
  landed(
    flight: Flight,
    now: Milliseconds,
    applyTime: Milliseconds,
    unavoidable: Milliseconds,
    isStrict: boolean,
  ): void {
    const clusterBytes = this.appliedBytes - flight.appliedBytes
    const applying = applyTime - flight.applyTime
    const waiting = Math.max(0, now - flight.at - applying)
    const isQuiet = clusterBytes <= quietBytes

    if (isQuiet) this.measureBase(flight, waiting, now)
    this.baseLatency = Math.min(this.baseLatency, waiting)

    // A command may find a sync in progress, and then waits for two.
    const usual = 2 * Math.max(this.baseLatency, unavoidable)
    const took = applying + (isQuiet ? Math.min(waiting, usual) : waiting)
    const current = this.size(now)
    if (current === Infinity && !isStrict && took < usual + delays.tolerated) return

    const ratio = (usual + delays.target) / Math.max(took, 1)
    const fitting = ratio * ((1 - sharedPart) * flight.bytes + sharedPart * clusterBytes)
    // A fast command shows that its load is fine, but not that more would be too much.
    this.bytes = ratio < 1 ? fitting : Math.max(current, fitting)
    if (ratio < 1 || flight.bytes >= current / 2) this.neededAt = now
  }

  /** One stall delays all commands in flight, so a higher latency counts only if a later command confirms it. */
  private measureBase(flight: Flight, latency: Milliseconds, now: Milliseconds): void {
    if (flight.at < this.lastQuiet.at) return

    const confirmed = Math.min(latency, this.lastQuiet.latency)
    this.lastQuiet = { latency, at: now }
    // The load was not the cause of the delay, so the window was closed in vain.
    if (confirmed > 2 * this.baseLatency + delays.tolerated) this.bytes = Infinity
    this.baseLatency = confirmed
  }
}
