import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Figure } from '../../simulator/index.ts'
import { DetectionTimes } from './detection-times.ts'

const hour = 3_600_000

/** One process's view of another. */
interface Pair {
  /** The process whose detector is measured. */
  readonly monitor: NodeId
  /** The process that the detector watches. */
  readonly monitored: NodeId
  suspected: boolean
  /** The start of the current suspicion, if it is false. */
  mistakenSince: Milliseconds | undefined
}

/**
 * Measures the quality of the failure detectors in a simulated run (Chen, Toueg and Aguilera 2002, §2). It compares
 * their suspicions with the truth, which only the simulator knows. There are three measures:
 *
 * - The _detection time_ is the time from a crash to the suspicion that lasts until the process restarts.
 * - The _mistake rate_ is how often a running process is suspected.
 * - The _mistake duration_ is how long such a false suspicion lasts.
 */
export class DetectorQuality {
  private readonly pairs: readonly Pair[]
  /** The processes that are down, with the time at which each went down. */
  private readonly downSince = new Map<NodeId, Milliseconds>()
  /** Processes that have started at least once. One that has not started yet has not crashed. */
  private readonly started = new Set<NodeId>()
  private readonly detections = new DetectionTimes()
  private readonly mistakeDurations: number[] = []
  private mistakeCount = 0
  /** The time for which both processes of a pair were up, summed over all pairs. The mistake rate is relative to it. */
  private watchedTime: Milliseconds = 0
  private lastEventAt: Milliseconds = 0

  constructor(nodes: readonly NodeId[]) {
    this.pairs = nodes.flatMap((monitor) => {
      const others = nodes.filter((id) => id !== monitor)
      return others.map((monitored) => ({ monitor, monitored, suspected: false, mistakenSince: undefined }))
    })

    // No process has started yet.
    for (const id of nodes) this.downSince.set(id, 0)
  }

  /** Called after each event at the process `monitor`. `suspects` tells whom its detector suspects now. */
  observe(monitor: NodeId, now: Milliseconds, isUp: (id: NodeId) => boolean, suspects: (id: NodeId) => boolean): void {
    this.addWatchedTime(now)

    const processes = new Set(this.pairs.map((pair) => pair.monitored))
    for (const id of processes) this.observeStatus(id, now, isUp(id))

    for (const pair of this.pairs) {
      if (pair.monitor === monitor) this.observePair(pair, now, suspects(pair.monitored))
    }
  }

  /** Adds the time since the last event, in which nothing has changed. */
  private addWatchedTime(now: Milliseconds): void {
    const { downSince } = this
    const runningPairs = this.pairs.filter(
      ({ monitor, monitored }) => !downSince.has(monitor) && !downSince.has(monitored),
    )
    this.watchedTime += runningPairs.length * (now - this.lastEventAt)
    this.lastEventAt = now
  }

  /** Notices whether a process has started or crashed since the last event. */
  private observeStatus(id: NodeId, now: Milliseconds, isUp: boolean): void {
    const wasUp = !this.downSince.has(id)
    if (isUp && !wasUp) this.onStart(id)
    if (!isUp && wasUp) this.onCrash(id, now)
  }

  private onStart(id: NodeId): void {
    this.downSince.delete(id)
    this.started.add(id)

    for (const pair of this.pairs) {
      if (pair.monitor === id) this.resetPair(pair)
      if (pair.monitored === id) this.detections.restarted(nameOf(pair))
    }
  }

  private onCrash(id: NodeId, now: Milliseconds): void {
    this.downSince.set(id, now)

    for (const pair of this.pairs) {
      if (pair.monitor === id) this.resetPair(pair)
      if (pair.monitored !== id) continue

      // If the process was already suspected, the crash makes that suspicion true, and so is detected at once.
      this.endMistake(pair, now)
      if (pair.suspected) this.detections.suspected(nameOf(pair), 0)
    }
  }

  /** Notices that a suspicion has begun or ended. */
  private observePair(pair: Pair, now: Milliseconds, suspected: boolean): void {
    if (suspected === pair.suspected) return
    pair.suspected = suspected

    if (!suspected) {
      this.detections.withdrawn(nameOf(pair))
      this.endMistake(pair, now)
      return
    }

    // A new suspicion is a mistake if the process is up, and a detection if it has crashed.
    const crashedAt = this.downSince.get(pair.monitored)
    if (crashedAt === undefined) {
      this.mistakeCount++
      pair.mistakenSince = now
    } else if (this.started.has(pair.monitored)) {
      this.detections.suspected(nameOf(pair), now - crashedAt)
    }
  }

  private endMistake(pair: Pair, now: Milliseconds): void {
    if (pair.mistakenSince !== undefined) this.mistakeDurations.push(now - pair.mistakenSince)
    pair.mistakenSince = undefined
  }

  /** Resets a pair when its monitoring process crashes or restarts. */
  private resetPair(pair: Pair): void {
    this.detections.withdrawn(nameOf(pair))
    pair.suspected = false
    pair.mistakenSince = undefined
  }

  /**
   * Returns the measurements, labeled with `series`. The suspicions of processes that are still down count as final.
   */
  figures(series: string): readonly Figure[] {
    const rate = this.watchedTime === 0 ? [] : [(this.mistakeCount * hour) / this.watchedTime]
    return [
      { series, quantity: 'detection time', unit: 'ms', values: this.detections.all() },
      { series, quantity: 'mistake rate', unit: 'per pair and hour', values: rate },
      { series, quantity: 'mistake duration', unit: 'ms', values: this.mistakeDurations },
    ]
  }
}

function nameOf({ monitor, monitored }: Pair): string {
  return `${monitor}>${monitored}`
}
