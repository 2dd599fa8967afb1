/*
 * A sync normally runs in libuv's thread pool, which costs two thread switches. With a single client and a quick disk,
 * those switches cost more than it would to block the main thread for the sync. This file recognizes that situation.
 *
 * Blocking has a price: if the disk suddenly hangs, the member freezes, and its peers continue without it.
 *
 * All times are in milliseconds.
 */

/** A disk counts as quick if the moving average of its syncs' durations is at most this. */
const quickDurationMax = 0.75
/**
 * The weight of the newest sync in the moving average. With this weight, a sync of one second makes the disk count as
 * slow for about the next 70 quick syncs.
 */
const newestWeight = 1 / 16
/** After a longer pause than this since the last sync, the disk may have gone to sleep, so the next may be slow. */
const pauseMax = 100
/** More bytes than this in one sync suggest several clients. The main thread must then stay free to serve them. */
const bytesMax = 2048
/** If the event loop was busy for longer than this since the last sync, that also suggests several clients. */
const busyTimeMax = 1

/** A reading of the event loop's two clocks. */
export interface LoopTime {
  readonly now: number
  /** The total time that the event loop has spent waiting for events. */
  readonly idle: number
}

export function loopTime(): LoopTime {
  // Bun and Deno do not measure idle time. All time then counts as busy, and more syncs go to the thread pool.
  const timing: { readonly idleTime: number } | undefined = performance.nodeTiming
  return { now: performance.now(), idle: timing?.idleTime ?? 0 }
}

/** Decides for one file whether its next sync may run on the main thread. */
export class QuickSyncs {
  /** It starts high, so that a disk counts as slow until it proves otherwise. */
  private averageDuration = 10 * quickDurationMax
  private lastSyncEnd: LoopTime = { now: -Infinity, idle: 0 }

  /** Whether a sync of this many bytes, starting now, is likely to be quick and to delay no other request. */
  allows(bytes: number, { now, idle }: LoopTime): boolean {
    const pause = now - this.lastSyncEnd.now
    const idleTime = idle - this.lastSyncEnd.idle
    const busyTime = pause - idleTime

    const isDiskQuick = this.averageDuration <= quickDurationMax && pause <= pauseMax
    const isSingleClient = bytes <= bytesMax && busyTime <= busyTimeMax
    return isDiskQuick && isSingleClient
  }

  /** Records a sync that has ended, on whichever thread it ran. */
  ended(start: LoopTime, end: LoopTime): void {
    const duration = end.now - start.now
    this.averageDuration += newestWeight * (duration - this.averageDuration)
    this.lastSyncEnd = end
  }
}
