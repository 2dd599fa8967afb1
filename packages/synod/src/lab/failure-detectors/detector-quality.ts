import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Figure } from '../../simulator/index.ts'

const hour = 3_600_000

/** A monitoring process and the process that it monitors. */
interface Pair {
  /** The monitoring process. */
  readonly by: NodeId
  /** The monitored process. */
  readonly of: NodeId
  suspected: boolean
  /** The start of the current suspicion, if it is false. */
  mistakenSince: Milliseconds | undefined
}

/**
 * Measures a detector's quality (Chen, Toueg and Aguilera 2002, §2): the time from a crash to the final suspicion, and
 * how often and for how long a running process is suspected. It uses `isUp`, which no detector can know.
 */
export class DetectorQuality {
  private readonly pairs: readonly Pair[]
  /** The processes that are down, with the time at which each went down. */
  private readonly down = new Map<NodeId, Milliseconds>()
  /** Processes that have started at least once. One that has not started yet has not crashed. */
  private readonly started = new Set<NodeId>()
  /** For each pair that suspects a crashed process: how long after the crash the suspicion began. */
  private readonly detections = new Map<string, Milliseconds>()
  private readonly detectionTimes: number[] = []
  private readonly mistakeDurations: number[] = []
  private mistakes = 0
  /** The total time of all pairs while both processes were up. */
  private watchedTime: Milliseconds = 0
  private lastEventAt: Milliseconds = 0

  constructor(nodes: readonly NodeId[]) {
    this.pairs = nodes.flatMap((by) =>
      nodes.flatMap((of) => (of === by ? [] : [{ by, of, suspected: false, mistakenSince: undefined }])),
    )
    for (const id of nodes) this.down.set(id, 0)
  }

  /** Called after each event at node `at`. `suspects` tells whom that node's detector suspects now. */
  observe(at: NodeId, now: Milliseconds, isUp: (id: NodeId) => boolean, suspects: (id: NodeId) => boolean): void {
    this.addWatchedTime(now)

    const monitored = new Set(this.pairs.map(({ of }) => of))
    for (const id of monitored) this.observeStatus(id, now, isUp(id))

    for (const pair of this.pairs) {
      if (pair.by === at) this.observePair(pair, now, suspects(pair.of))
    }
  }

  /** Adds the time since the last event, in which nothing has changed. */
  private addWatchedTime(now: Milliseconds): void {
    const watching = this.pairs.filter(({ by, of }) => !this.down.has(by) && !this.down.has(of)).length
    this.watchedTime += watching * (now - this.lastEventAt)
    this.lastEventAt = now
  }

  /** Notices that a process has started or crashed. */
  private observeStatus(id: NodeId, now: Milliseconds, isUp: boolean): void {
    const wasUp = !this.down.has(id)
    if (isUp === wasUp) return

    if (isUp) {
      this.down.delete(id)
      this.started.add(id)
    } else {
      this.down.set(id, now)
    }

    for (const pair of this.pairs) {
      if (pair.by === id) this.forget(pair)
      if (pair.of !== id) continue

      if (isUp) {
        this.recordDetection(pair)
      } else {
        // A false suspicion becomes true with the crash, which is thus detected at once.
        this.endMistake(pair, now)
        if (pair.suspected) this.detections.set(nameOf(pair), 0)
      }
    }
  }

  /** Notices that a suspicion has begun or ended. */
  private observePair(pair: Pair, now: Milliseconds, suspected: boolean): void {
    if (suspected === pair.suspected) return
    pair.suspected = suspected

    if (!suspected) {
      this.detections.delete(nameOf(pair))
      this.endMistake(pair, now)
      return
    }

    const downSince = this.down.get(pair.of)
    if (downSince === undefined) {
      this.mistakes++
      pair.mistakenSince = now
    } else if (this.started.has(pair.of)) {
      this.detections.set(nameOf(pair), now - downSince)
    }
  }

  private endMistake(pair: Pair, now: Milliseconds): void {
    if (pair.mistakenSince !== undefined) this.mistakeDurations.push(now - pair.mistakenSince)
    pair.mistakenSince = undefined
  }

  /** Records the detection time when the crashed process restarts, if it is still suspected. */
  private recordDetection(pair: Pair): void {
    const time = this.detections.get(nameOf(pair))
    if (time !== undefined) this.detectionTimes.push(time)
    this.detections.delete(nameOf(pair))
  }

  /** Resets a pair when its monitoring process crashes or restarts. */
  private forget(pair: Pair): void {
    this.detections.delete(nameOf(pair))
    pair.suspected = false
    pair.mistakenSince = undefined
  }

  /** Returns the measurements, under the name `series`. Crashes that still last are included. */
  figures(series: string): readonly Figure[] {
    const rate = this.watchedTime === 0 ? [] : [(this.mistakes * hour) / this.watchedTime]
    return [
      { series, quantity: 'detection time', unit: 'ms', values: [...this.detectionTimes, ...this.detections.values()] },
      { series, quantity: 'mistake rate', unit: 'per pair and hour', values: rate },
      { series, quantity: 'mistake duration', unit: 'ms', values: this.mistakeDurations },
    ]
  }
}

function nameOf({ by, of }: Pair): string {
  return `${by}>${of}`
}
