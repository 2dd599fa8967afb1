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

/**
 * The load may delay commands by `tolerated` milliseconds. Beyond that the path is congested, and their delay is kept
 * near `target`.
 */
const delays = { tolerated: 500, target: 250 }
/** Without evidence of congestion, a path is assumed to carry this much: 10 Mbit/s, as the narrowest supported link. */
const assumedBytesPerMs = 1250
/** A congestion is over once the window has not limited anything for this long. */
const congestionMemory: Milliseconds = 10_000
/** A command is quiet if the cluster applies at most this much while it is in flight. It has then met no queue. */
const quietBytes = 64 * 1024
/** How much of a window depends on the whole cluster's throughput, so that the members converge on equal shares. */
const sharedPart = 0.25

/**
 * Limits the bytes that a member has in flight, so that they do not queue up on a link, at the leader or before the
 * state machine. A proposed write can be neither dropped nor overtaken, so writes should wait in the member's own queue
 * instead.
 *
 * Only a delay that grows with the load counts. Distance and slow syncs delay a small command as much as a large one,
 * and smaller commands would then only lower the throughput. The parameter `unavoidable` is that part of the latency:
 * the round trips, and the syncs of this member's own disk.
 *
 * `Proposals` asks for the `size` before each command, calls `depart` when it proposes one, and `landed` when that has
 * been applied. Each landing scales the window, so that the next commands take about as long as `delays` allows.
 */
export class FlightWindow {
  /** The window, as learned from earlier commands. */
  private bytes = 0
  private congestedUntil: Milliseconds = -Infinity
  /** The total size of all members' applied commands. */
  private appliedBytes = 0
  /** The latency of a command that meets no queue. */
  private baseLatency: Milliseconds = 0
  /** The latency of the last command that met no queue, and when it was measured. */
  private lastQuiet = { latency: 0, at: -Infinity }
  /** The cost of this member's recent operations. Both sums decay with each command. */
  private readonly recent = { applyTime: 0, operations: 0 }

  isCongested(now: Milliseconds): boolean {
    return now < this.congestedUntil
  }

  /** Returns how many bytes of operations with this mean size may be in flight. */
  size(now: Milliseconds, unavoidable: Milliseconds, operationBytes: number): number {
    if (this.isCongested(now)) return this.bytes

    // A burst must not overshoot by much before its first commands reveal a congestion.
    const tolerated = this.usualLatency(unavoidable) + delays.tolerated
    const transferable = Math.max(this.bytes, assumedBytesPerMs * tolerated)

    const { applyTime, operations } = this.recent
    if (applyTime === 0) return transferable

    // Nor may more be in flight than the state machine can apply in that time.
    const applicable = (operationBytes * operations * tolerated) / applyTime
    return Math.min(transferable, applicable)
  }

  /** Returns the latency without load. A command may find a sync in progress, and then waits for two. */
  private usualLatency(unavoidable: Milliseconds): Milliseconds {
    return 2 * Math.max(this.baseLatency, unavoidable)
  }

  /** Returns the measurements that `landed` needs for a command that is proposed now. */
  depart(now: Milliseconds, bytes: number, applyTime: Milliseconds): Flight {
    return { at: now, bytes, appliedBytes: this.appliedBytes, applyTime }
  }

  /** Called for the applied commands of all members. */
  applied(bytes: number): void {
    this.appliedBytes += bytes
  }

  /** Called with the time that the state machine took for one of this member's commands. */
  measureCost(operations: number, applyTime: Milliseconds): void {
    const { recent } = this
    recent.operations = recent.operations / 2 + operations
    recent.applyTime = recent.applyTime / 2 + applyTime
  }

  /**
   * Called after `applied` for this member's own commands. `isShedding` says that the member is rejecting writes
   * because of overload, in which case the path counts as congested.
   */
  landed(
    flight: Flight,
    now: Milliseconds,
    applyTime: Milliseconds,
    unavoidable: Milliseconds,
    isShedding: boolean,
  ): void {
    // Split the command's latency into the state machine's work, for any member, and all other waiting.
    const clusterBytes = this.appliedBytes - flight.appliedBytes
    const applying = applyTime - flight.applyTime
    const waiting = Math.max(0, now - flight.at - applying)
    const isQuiet = clusterBytes <= quietBytes

    if (isQuiet) this.measureBase(flight, waiting, now)
    this.baseLatency = Math.min(this.baseLatency, waiting)

    // A sync seems slow if the state machine keeps the member from noticing its end.
    const usual = this.usualLatency(unavoidable - applying)
    const took = applying + waiting
    // Whatever else delayed a small command, smaller ones would not help.
    const tookForLoad = isQuiet ? applying : took

    const isCongested = this.isCongested(now) || isShedding || tookForLoad > usual + delays.tolerated
    const allowed = usual + (isCongested ? delays.target : delays.tolerated)
    const isTooSlow = tookForLoad > allowed
    const isWindowInUse = flight.bytes >= this.bytes / 2
    if (isCongested && (isTooSlow || isWindowInUse)) this.congestedUntil = now + congestionMemory

    // Scale the load that this command met to the load that would have taken exactly the allowed time.
    const loadBytes = (1 - sharedPart) * flight.bytes + sharedPart * clusterBytes
    const fittingBytes = (loadBytes * allowed) / Math.max(took, 1)
    // A fast command shows that its load is fine, but not that more would be too much.
    this.bytes = isTooSlow ? fittingBytes : Math.max(this.bytes, fittingBytes)
  }

  /** One stall delays all commands in flight, so a higher latency counts only if a later command confirms it. */
  private measureBase(flight: Flight, latency: Milliseconds, now: Milliseconds): void {
    if (flight.at < this.lastQuiet.at) return

    const confirmed = Math.min(latency, this.lastQuiet.latency)
    this.lastQuiet = { latency, at: now }
    // The load was not the cause of the delay, so there was no congestion.
    if (confirmed > 2 * this.baseLatency + delays.tolerated) this.congestedUntil = -Infinity
    this.baseLatency = confirmed
  }
}
