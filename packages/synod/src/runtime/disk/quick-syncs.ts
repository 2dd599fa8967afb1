/** All times are in milliseconds. A disk is quick if its recent syncs took at most this long on average. */
const quickSync = 0.75
/** The weight of the newest sync in that average. A one-second sync keeps the disk slow for about 70 more. */
const weight = 1 / 16
/** A disk that was idle for longer may have gone to sleep. */
const pauseMax = 100
/** More bytes than this in one sync mean that there are other clients, which must not wait for the disk. */
const bytesMax = 2048
/** So does more work than this between two syncs. */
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
 * Decides whether the main thread syncs a file itself. With a single client, the two thread switches around a sync in
 * libuv's pool cost more than the wait. The price is that a disk that suddenly hangs freezes the member, and its peers
 * continue without it.
 */
export class QuickSyncs {
  /** A disk counts as slow until it has shown otherwise. */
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
