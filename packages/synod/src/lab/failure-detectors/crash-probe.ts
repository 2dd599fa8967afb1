import { type Milliseconds, type NodeId } from '../../core/index.ts'
import { promises, type DetectorOptions } from '../../protocols/failure-detectors/index.ts'
import {
  declareCheck,
  pick,
  within as randomInteger,
  type Check,
  type RunContext,
  type SimulatedNode,
} from '../../simulator/index.ts'

/** What the probe needs to know about the detectors. */
export interface Detectors {
  readonly options: DetectorOptions
  /** Returns the processes that are up. */
  readonly running: () => readonly NodeId[]
  readonly suspects: (by: NodeId, of: NodeId) => boolean
  /** The most suspicions of this process that any one detector has withdrawn. Each may have raised its timeout. */
  readonly mistakesAbout: (id: NodeId) => number
}

/** The longest delay of a message on a healthy link, with a margin for the disk. */
const linkDelayMax: Milliseconds = 250
const partitionMin: Milliseconds = 8000
const partitionMax: Milliseconds = 15_000
/** The time that the detectors get to recover from earlier faults, both before and after the partition. */
const recoveryTime: Milliseconds = 2000

/**
 * Checks that earlier faults do not make a failure detector slow to notice a crash.
 *
 * At the end of a simulated run, the probe cuts one process off for a long time, lets it return, and then crashes it. A
 * detector that adapts its timeout too much would now take about as long as the partition. Instead, the others must
 * suspect the victim within a bound that depends only on the detector's options and its number of earlier mistakes.
 */
export class CrashProbe<Simulated extends SimulatedNode> {
  private readonly stage: RunContext<Simulated>
  private readonly detectors: Detectors
  private readonly check: Check

  constructor(stage: RunContext<Simulated>, detectors: Detectors) {
    this.stage = stage
    this.detectors = detectors
    this.check = declareCheck(stage, 'a crash is detected in time')
  }

  /**
   * Schedules the probe for one of the candidates. The network must have no other faults. Returns how long it takes.
   */
  schedule(candidates: readonly NodeId[]): Milliseconds {
    const { world } = this.stage
    const { options } = this.detectors
    const stream = world.draws.for('crash probe')
    const victim = pick(stream, candidates)

    // Before the partition, the detectors must recover from the run's other faults. The accrual (φ) detector judges by
    // its last `samples` heartbeats, so it has recovered only after that many healthy ones.
    const partitionAt = options.kind === 'accrual' ? options.samples * options.intervalMax : recoveryTime
    // The perfect detector assumes that links never fail for long, so it gets no partition.
    const partitionTime = options.kind === 'perfect' ? 0 : randomInteger(stream, partitionMin, partitionMax)
    if (partitionTime > 0) world.schedule.after(partitionAt, () => this.isolate(victim, partitionTime))

    const crashAt = partitionAt + partitionTime + recoveryTime
    world.schedule.after(crashAt, () => this.crash(victim))

    // `crash` computes the time limit again, and false suspicions may have raised it by then. So allow twice as much.
    return crashAt + 2 * this.detectionTimeMax(victim)
  }

  private isolate(victim: NodeId, duration: Milliseconds): void {
    const { world } = this.stage
    // This fault lasts on a link from `impair` until the same object is passed to `restore`.
    const cut = { cut: true }
    const others = [...world.nodes.keys()].filter((id) => id !== victim)

    for (const name of others.flatMap((id) => [`${id}>${victim}`, `${victim}>${id}`])) {
      world.link(name).impair(cut)
      world.schedule.after(duration, () => world.link(name).restore(cut))
    }
  }

  private crash(victim: NodeId): void {
    const { world } = this.stage
    const bound = this.detectionTimeMax(victim)
    world.kill(victim)
    world.schedule.after(bound, () => this.checkDetection(victim, bound))
  }

  private checkDetection(victim: NodeId, bound: Milliseconds): void {
    const { options, running, suspects } = this.detectors
    const observers = running()
    if (observers.length === 0) return

    // Record that the run has exercised the check.
    this.check.markInForce()

    const unaware = observers.filter((id) => !suspects(id, victim))
    // Each kind of detector promises strong or weak completeness. With strong completeness, every observer must suspect
    // the victim. With weak completeness, one is enough.
    const unawareMax = promises[options.kind].completeness === 'strong' ? 0 : observers.length - 1
    if (unaware.length > unawareMax)
      this.check.fail(`${Math.round(bound)} ms after ${victim} crashed, it is not suspected by ${unaware.join(', ')}`)
  }

  /**
   * Returns the longest allowed time from the crash to the suspicion. The victim's last message may arrive after the
   * crash, so each case begins with one link delay.
   */
  private detectionTimeMax(victim: NodeId): Milliseconds {
    const { options, mistakesAbout } = this.detectors
    // The perfect detector waits for one heartbeat interval, plus the longest delay that it is configured for.
    if (options.kind === 'perfect') return linkDelayMax + options.intervalMax + options.delayMax
    // The accrual detector polls, so it may notice the silence one polling interval late.
    if (options.kind === 'accrual') return linkDelayMax + accrualTimeout(options) + options.lookEvery

    // The other detectors raise their timeout by `growth` after each mistake, and wait for `grace` before they suspect.
    const timeout = options.timeout + mistakesAbout(victim) * options.growth + options.grace
    // With gossip, most observers learn of the suspicion only from the next gossip message.
    const spreading = options.kind === 'gossip' ? options.gossipMax + linkDelayMax : 0
    return linkDelayMax + timeout + spreading
  }
}

/**
 * Returns an upper bound for the silence after which the accrual detector suspects a process.
 *
 * That detector fits a distribution to the last `samples` intervals between heartbeats. It suspects a process once the
 * probability of so long a silence falls to 10^(−threshold).
 *
 * The bound assumes that all of those intervals are healthy, except for the one that spans the partition. The detector
 * records such a long interval as at most ten times the usual one.
 */
function accrualTimeout(options: Extract<DetectorOptions, { kind: 'accrual' }>): Milliseconds {
  const { intervalMax, samples, threshold, distribution } = options
  const outage = 10 * intervalMax
  const mean = intervalMax + outage / samples

  // With an exponential distribution, a silence of t has the probability e^(−t / mean).
  if (distribution === 'exponential') return threshold * Math.LN10 * mean

  // With a normal distribution, a silence of z standard deviations above the mean has a probability below e^(−z²/2).
  const z = Math.sqrt(2 * threshold * Math.LN10)
  // The healthy intervals add at most half of their range to the standard deviation, and the outage adds the rest.
  const standardDeviation = intervalMax / 2 + outage / Math.sqrt(samples)
  return mean + z * standardDeviation
}
