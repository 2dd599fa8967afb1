import type { Milliseconds } from '../../core/index.ts'

/** Measurements taken when this member proposes a batch. They are compared with new ones when it has been applied. */
export interface Flight {
  readonly at: Milliseconds
  /** The total size of this member's undecided batches, including this one. */
  readonly bytes: number
  /** Whether no window could have made this load smaller, because it is the least that a member may always propose. */
  readonly isMinimal: boolean
  /** The total size of the batches that the state machine had applied by then, from all members. */
  readonly appliedBytes: number
  /** The total time that the state machine had spent on those batches. */
  readonly applyTime: Milliseconds
}

/** The load may add this much to a batch's usual latency. Anything more counts as congestion. */
const toleratedDelay: Milliseconds = 500
/** During congestion, the window is sized so that the load adds only this much. */
const congestedDelay: Milliseconds = 250
/** Until measurements show otherwise, the network is assumed to carry 10 Mbit/s, like the slowest supported link. */
const assumedBytesPerMs = 1250
/** Congestion is considered over once the window has not limited anything for this long. */
const congestionMemory: Milliseconds = 10_000
/**
 * If the cluster applies at most this much while a batch is in flight, the batch is "quiet": it met no queue. Even a
 * link of 1 Mbit/s carries that in 65 ms.
 */
const quietBytes = 8 * 1024
/** Large operations never fit into `quietBytes`, so a minimal flight counts as quiet up to this size. */
const quietBytesIfMinimal = 64 * 1024
/** While shedding, a batch should take at most this share of its callers' timeout, to leave time for the queue. */
const timeoutShare = 0.5
/** However short that timeout is, the load may add this share to the fixed delay. Otherwise the links would be idle. */
const loadShareMin = 1 / 3
/**
 * The window is computed from a blend of two loads: three quarters of this member's own, and one quarter of the whole
 * cluster's. The second part is the same for all members, which makes them converge on equal windows.
 */
const clusterWeight = 0.25

/**
 * Congestion control for a member's writes. The window is the number of bytes that the member may have in flight, that
 * is, proposed but not yet decided. With too many in flight, they queue up on a link, at the leader or before the state
 * machine, where a write can be neither dropped nor overtaken. Writes should wait in the member's own queue instead.
 *
 * The caller asks for the window's `size` before each batch. It calls `depart` when it proposes the batch, and `landed`
 * when the batch has been applied. A slow landing shrinks the window, and a fast one may enlarge it.
 *
 * Round trips and the syncs of this member's disk delay a small batch as much as a large one, so a smaller window would
 * not help against them. The class therefore separates that fixed delay from the delay that the load adds:
 *
 * | latency       | meaning                                                                  | example |
 * |---------------|--------------------------------------------------------------------------|---------|
 * | `unavoidable` | the fixed delay, as the caller computes it from round trips and syncs    | 8 ms    |
 * | `baseLatency` | the fixed delay, as this class measures it on batches that met no queue  | 10 ms   |
 * | usual         | twice the larger of those two                                            | 20 ms   |
 * | tolerated     | usual + `toleratedDelay`: a slower batch begins a congestion             | 520 ms  |
 * | allowed       | what the window is sized for: tolerated, or in congestion usual + 250 ms | 270 ms  |
 *
 * While the member sheds load, the allowed latency must also fit well within the timeouts that its callers announce.
 */
export class FlightWindow {
  /** The window, as learned from earlier batches. */
  private learnedBytes = 0
  private congestedUntil: Milliseconds = -Infinity
  /** The total size of the applied batches of all members. */
  private appliedBytes = 0
  /** The estimated latency of a batch that meets no queue. */
  private baseLatency: Milliseconds = 0
  /** The latency of the last quiet batch, and when that batch landed. */
  private lastQuiet = { latency: 0, at: -Infinity }
  /** The number of this member's recent operations, and the time it took to apply them. Older ones count less. */
  private readonly recentCost = { applyTime: 0, operations: 0 }

  isCongested(now: Milliseconds): boolean {
    return now < this.congestedUntil
  }

  /** Returns how many bytes may be in flight. `operationBytes` is the mean size of the operations that are waiting. */
  size(now: Milliseconds, unavoidable: Milliseconds, operationBytes: number): number {
    if (this.isCongested(now)) return this.learnedBytes

    // There is no congestion yet, but a burst of writes could cause one. To limit the overshoot, allow only what the
    // network can carry within the tolerated latency.
    const toleratedLatency = this.usualLatency(unavoidable) + toleratedDelay
    const networkLimit = Math.max(this.learnedBytes, assumedBytesPerMs * toleratedLatency)

    // Likewise, allow only what the state machine can apply in that time, if its speed has been measured.
    const { applyTime, operations } = this.recentCost
    if (applyTime === 0) return networkLimit

    // For example, if 100 operations took 50 ms, then 1,000 fit into 500 ms. At 1 KB each, the limit is 1 MB.
    const stateMachineLimit = (operationBytes * operations * toleratedLatency) / applyTime
    return Math.min(networkLimit, stateMachineLimit)
  }

  /** Returns the latency without load. It is doubled, because a batch that finds a sync in progress waits for two. */
  private usualLatency(unavoidable: Milliseconds): Milliseconds {
    return 2 * Math.max(this.baseLatency, unavoidable)
  }

  /** Returns the latency at which writes with this timeout can still succeed, and the links stay busy. */
  private latencyWithin(timeout: Milliseconds, unavoidable: Milliseconds): Milliseconds {
    const fixedDelay = Math.max(this.baseLatency, unavoidable)
    return Math.max(timeoutShare * timeout, (1 + loadShareMin) * fixedDelay)
  }

  /** Returns the measurements that `landed` needs for a batch that is proposed now. */
  depart(now: Milliseconds, bytes: number, isMinimal: boolean, applyTime: Milliseconds): Flight {
    return { at: now, bytes, isMinimal, appliedBytes: this.appliedBytes, applyTime }
  }

  /** Called with the size of every applied batch, whichever member proposed it. */
  applied(bytes: number): void {
    this.appliedBytes += bytes
  }

  /** Records how long the state machine took for one of this member's batches. Earlier ones lose half their weight. */
  measureCost(operations: number, applyTime: Milliseconds): void {
    const { recentCost } = this
    recentCost.operations = recentCost.operations / 2 + operations
    recentCost.applyTime = recentCost.applyTime / 2 + applyTime
  }

  /**
   * Adjusts the window after one of this member's batches was applied, and was reported to `applied`. `applyTime` is
   * the state machine's total so far. While the member rejects writes because of overload, `shedTimeout` is the timeout
   * of the callers that it could not serve in time, or Infinity if they have announced none. Otherwise it is undefined.
   *
   * The new window is the load in flight, scaled by the ratio of the allowed latency to the measured one. In this
   * example, one member writes alone, with a usual latency of 20 ms, and three batches land in turn:
   *
   * | in flight | latency  | congested | allowed | window afterward  |
   * |-----------|----------|-----------|---------|-------------------|
   * | 1 MB      | 260 ms   | no        | 520 ms  | grows to 2 MB     |
   * | 2 MB      | 1,080 ms | from now  | 270 ms  | shrinks to 0.5 MB |
   * | 0.5 MB    | 135 ms   | still     | 270 ms  | grows to 1 MB     |
   */
  landed(
    flight: Flight,
    now: Milliseconds,
    applyTime: Milliseconds,
    unavoidable: Milliseconds,
    shedTimeout: Milliseconds | undefined,
  ): void {
    // How much the cluster has applied while the batch was in flight, including the batch itself.
    const clusterBytes = this.appliedBytes - flight.appliedBytes

    // Split the batch's latency into the time that the state machine was busy, and all other waiting.
    const applying = applyTime - flight.applyTime
    const waiting = Math.max(0, now - flight.at - applying)
    const latency = applying + waiting

    // Update the latency without load. Only a quiet batch can raise it, but any batch can lower it.
    const isQuiet = clusterBytes <= (flight.isMinimal ? quietBytesIfMinimal : quietBytes)
    if (isQuiet) this.measureBaseLatency(flight, waiting, now)
    this.baseLatency = Math.min(this.baseLatency, waiting)

    // While the state machine is busy, the member cannot notice that a sync has ended. So the measured `unavoidable`
    // includes time that was spent applying, which is due to the load and must be subtracted.
    const usualLatency = this.usualLatency(unavoidable - applying)
    // A quiet batch met no queue, so its waiting is not due to the load.
    const latencyFromLoad = isQuiet ? applying : latency

    // Decide whether the load made the batch too slow. The limit is stricter during congestion.
    const isShedding = shedTimeout !== undefined
    const isCongested = this.isCongested(now) || isShedding || latencyFromLoad > usualLatency + toleratedDelay
    const latencyForLinks = usualLatency + (isCongested ? congestedDelay : toleratedDelay)
    const latencyForCallers = this.latencyWithin(shedTimeout ?? Infinity, unavoidable - applying)
    const allowedLatency = Math.min(latencyForLinks, latencyForCallers)
    const isTooSlow = latencyFromLoad > allowedLatency

    // Fast batches alone do not end the congestion, because they may be fast only thanks to the small window. It ends
    // once the member has also left most of the window unused for a while.
    const isWindowInUse = flight.bytes >= this.learnedBytes / 2
    if (isCongested && (isTooSlow || isWindowInUse)) this.congestedUntil = now + congestionMemory

    // Find the load that would have taken exactly the allowed time, assuming that latency grows in proportion to load.
    // The latency counts as at least 1 ms, to avoid a division by zero.
    const loadBytes = (1 - clusterWeight) * flight.bytes + clusterWeight * clusterBytes
    const fittingBytes = (loadBytes * allowedLatency) / Math.max(latency, 1)

    // A fast batch never shrinks the window, because it does not show that more would be too much.
    this.learnedBytes = isTooSlow ? fittingBytes : Math.max(this.learnedBytes, fittingBytes)
  }

  /**
   * Updates `baseLatency` from a quiet batch. A single stall delays all batches that are in flight, so a higher latency
   * is believed only when two quiet batches show it that were not in flight at the same time.
   */
  private measureBaseLatency(flight: Flight, latency: Milliseconds, now: Milliseconds): void {
    const overlapsLastQuiet = flight.at < this.lastQuiet.at
    if (overlapsLastQuiet) return

    const confirmedLatency = Math.min(latency, this.lastQuiet.latency)
    this.lastQuiet = { latency, at: now }

    // If even quiet batches exceed the old limit for congestion (twice the base latency, plus the tolerated delay),
    // then the load was not the cause. So the congestion is declared over.
    if (confirmedLatency > 2 * this.baseLatency + toleratedDelay) this.congestedUntil = -Infinity
    this.baseLatency = confirmedLatency
  }
}
