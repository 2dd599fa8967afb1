// The thresholds for `QuickSyncs`, below. All times are in milliseconds.

/** A disk is quick if its recent syncs took at most this long on average. */
const quickSync = 0.75
/**
 * The weight of the newest sync in that moving average. After a sync of one second, about 70 quick ones must follow.
 */
const weight = 1 / 16
/** After a longer pause since the last sync, the disk may have gone to sleep, so its next sync may be slow. */
const pauseMax = 100
/** More bytes than this in one sync suggest several clients. The main thread must then stay free to serve them. */
const bytesMax = 2048
/** More busy time than this on the event loop between two syncs also suggests several clients. */
const workMax = 1

/** An instant, and how long the event loop has waited for events until then. */
export interface LoopTime {
  readonly now: number
  readonly idle: number
}

export function loopTime(): LoopTime {
  // Bun and Deno do not measure idle time. All time then counts as work, and more syncs go to the thread pool.
  const timing: { readonly idleTime: number } | undefined = performance.nodeTiming
  return { now: performance.now(), idle: timing?.idleTime ?? 0 }
}

/**
 * Decides whether a file is synced on the main thread, instead of in libuv's thread pool. With a single client and a
 * quick disk, the two thread switches for the pool cost more than blocking does. The price is that a disk that suddenly
 * hangs freezes the member, and its peers continue without it.
 */
export class QuickSyncs {
  /** The moving average of the syncs' duration. It starts high, so a disk counts as slow until it proves otherwise. */
  private average = 10 * quickSync
  /** When the last sync ended. */
  private last: LoopTime = { now: -Infinity, idle: 0 }

  /** Whether a sync of this many bytes, starting now, is likely to be quick and to delay no other request. */
  allows(bytes: number, { now, idle }: LoopTime): boolean {
    const pause = now - this.last.now
    const work = pause - (idle - this.last.idle)
    return this.average <= quickSync && bytes <= bytesMax && pause <= pauseMax && work <= workMax
  }

  /** Records a sync's duration, wherever it ran. */
  ended(began: LoopTime, ended: LoopTime): void {
    this.average += weight * (ended.now - began.now - this.average)
    this.last = ended
  }
}
