import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from '../cluster/cluster.ts'
import { Compacted } from '../errors.ts'
import { isOutage } from '../cluster/retry.ts'
import type { Timeline } from '../cluster/timeline.ts'
import type { Changes } from './change-queue.ts'
import { MemberWatch } from './member-watch.ts'
import { WatchPosition } from './watch-position.ts'
import type { Followed, WatchStream } from './watch-stream.ts'

// A watch that a program sees (`follow`) consists of a series of watches at single members (`MemberWatch`). When one of
// those ends, `changesOf` creates the next, from the first revision that has not been reported.

/** The pause between attempts to resume a watch. */
const pauseMs = 200

/**
 * Yields every change to a range until `signal` is aborted. If the member fails, the watch resumes on another one
 * without a gap. Failover may take up to `failoverTimeout` milliseconds. If that is infinite, the watch also waits for
 * its first member. Throws `Compacted` if the changes are gone, whether through a compaction or because the cluster was
 * recovered or replaced.
 */
export function follow(
  cluster: Cluster,
  followed: Followed,
  failoverTimeout: number,
  signal?: AbortSignal,
): AsyncGenerator<Changes, void, void> {
  const options = { timeline: cluster.timelines.current, failoverTimeout, signal, endsAfterOutage: false }
  return changesOf(cluster, followed, options)
}

/**
 * Like `follow`, for a caller that has read the keys and is able to read them again, such as a mirror or a lock.
 * `timeline` is the one that was current before that read.
 *
 * Where `follow` would throw `Compacted` or resume after a lost connection, this iteration simply ends, and the caller
 * reads again. That is safer than resuming: the cluster may have been recovered during the outage, and only a read of
 * the keys shows that for certain.
 */
export async function* followRead(
  cluster: Cluster,
  followed: Followed,
  options: Omit<FollowOptions, 'endsAfterOutage'>,
): AsyncGenerator<Changes, void, void> {
  try {
    yield* changesOf(cluster, followed, { ...options, endsAfterOutage: true })
  } catch (error) {
    if (!(error instanceof Compacted)) throw error
  }
}

interface FollowOptions {
  /**
   * The history of revisions that the start revision belongs to. It ends if the cluster is recovered or replaced, after
   * which the same revision numbers stand for other changes.
   */
  readonly timeline: Timeline
  readonly failoverTimeout: number
  readonly signal: AbortSignal | undefined
  /** If true, a lost connection ends the iteration, as soon as the cluster is available again. */
  readonly endsAfterOutage: boolean
}

/**
 * Runs one `MemberWatch` after the other, each from the revision at which the one before it ended. Unless it fails
 * with an error, a member's watch ends for one of three reasons:
 *
 * - The caller aborts `signal`. The iteration ends too.
 * - The consumer has fallen behind, and the watch is suspended. The next watch begins without a pause.
 * - There is an outage, such as a lost connection. The next watch begins after a pause, perhaps at another member.
 */
async function* changesOf(
  cluster: Cluster,
  followed: Followed,
  { timeline, failoverTimeout, signal, endsAfterOutage }: FollowOptions,
): AsyncGenerator<Changes, void, void> {
  // Tracks the next revision to report, across all members. Its checks throw if the cluster was recovered or replaced.
  const position = new WatchPosition(cluster, followed, timeline)
  let hadOutage = false
  const isStopped = (): boolean => signal?.aborted === true
  // Once the caller has stopped the iteration, a failure to reach a member no longer matters.
  const ignoreIfStopped = (error: unknown): undefined => {
    if (!isStopped()) throw error
  }

  // A stream is the connection to one member on which watches run. It is undefined after an abort.
  let stream = await firstStream(cluster, failoverTimeout, signal).catch(ignoreIfStopped)

  // Each pass creates a watch at one member, checks that the member can continue, yields that watch's changes until it
  // ends, and then gets the stream for the next pass.
  for (let isResumed = false; stream !== undefined; isResumed = true) {
    const watch = new MemberWatch(stream, { ...followed, startRevision: position.nextRevision })
    const { stop } = watch
    signal?.addEventListener('abort', stop)
    if (isStopped()) stop()

    try {
      // Use this member only if it accepts the watch, and has the history that was reported so far. Otherwise
      // `canContinue` is false or undefined, and the attempt counts as an outage.
      const header = await watch.created()
      const isAccepted = header !== undefined
      let canContinue: boolean | undefined
      if (isAccepted) canContinue = await position.continuesAt(header, isResumed, signal).catch(ignoreIfStopped)

      if (canContinue === true) {
        // The cluster is available. After an outage, `followRead` ends here, so that its caller reads the keys again.
        if (hadOutage && endsAfterOutage) return

        // From now on, this member's watch stops if the timeline ends.
        watch.joinTimeline(position.timeline)
        for (let changes = await watch.next(); changes !== undefined; changes = await watch.next()) {
          // The last event is the sample with which a later `continuesAt` tests the cluster's history.
          position.remember(changes.events)
          yield changes
        }
        position.nextRevision = watch.nextRevision
      }
    } finally {
      signal?.removeEventListener('abort', stop)
      watch.stop()
    }

    // This member's watch has ended. Throw if the cluster was replaced meanwhile, and otherwise find the next member.
    if (isStopped()) return
    position.checkTimeline()

    // A watch that was only suspended for a slow consumer has lost nothing, and can continue without a pause.
    hadOutage ||= !watch.isSuspended
    const pause = watch.isSuspended ? 0 : pauseMs
    stream = await nextStream(cluster, pause, failoverTimeout, signal).catch(ignoreIfStopped)
  }
}

/** Gets the stream for the first watch. An outage at this point is an error, unless failover has no time limit. */
function firstStream(cluster: Cluster, failoverTimeout: number, signal: AbortSignal | undefined): Promise<WatchStream> {
  if (failoverTimeout !== Infinity) return cluster.watchStream(signal)

  const initialPauseMs = 0
  return nextStream(cluster, initialPauseMs, failoverTimeout, signal)
}

/**
 * Pauses, and then gets a watch stream at any member. Retries for `failoverTimeout` milliseconds: the members may be
 * electing a leader, or the only one may be restarting.
 */
async function nextStream(
  cluster: Cluster,
  initialPauseMs: number,
  failoverTimeout: number,
  signal: AbortSignal | undefined,
): Promise<WatchStream> {
  const lostAt = performance.now()
  for (let pause = initialPauseMs; ; pause = pauseMs) {
    await sleep(pause, undefined, { signal })
    try {
      return await cluster.watchStream(signal)
    } catch (error) {
      if (!isOutage(error) || performance.now() - lostAt >= failoverTimeout) throw error
    }
  }
}
