/**
 * The client relies on only this fraction of a TTL: the members' clocks may run faster than ours, and timers fire late.
 */
const certainPart = 0.9

/**
 * The time until which a lease is certainly valid, on the monotonic clock of the thread that holds it. The thread that
 * renews the lease shares this memory, so neither has to wait for the other.
 */
export class LeaseClock {
  readonly memory: SharedArrayBuffer
  /**
   * Returns the holder's time in nanoseconds. The renewing thread's own clock may have another origin, so that thread
   * passes in an estimate, which `HolderTime` computes from clock readings that the holder sends it.
   */
  readonly now: () => bigint
  /** One element, in `memory`: the time until which the lease is valid, in nanoseconds. */
  private readonly end: BigInt64Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(8), now: () => bigint = () => process.hrtime.bigint()) {
    this.memory = memory
    this.now = now
    this.end = new BigInt64Array(memory)
  }

  /**
   * Records that a request sent at `sentAt` was granted a TTL of `seconds`. Counting from the time of sending is safe,
   * because the members start counting later.
   */
  renewed(sentAt: bigint, seconds: number): void {
    const end = sentAt + BigInt(Math.floor(seconds * certainPart * 1e9))
    if (end > Atomics.load(this.end, 0)) Atomics.store(this.end, 0, end)
  }

  /** The remaining time in milliseconds. At 0 or below, the lease may have expired. */
  get left(): number {
    return Number(Atomics.load(this.end, 0) - this.now()) / 1e6
  }
}
