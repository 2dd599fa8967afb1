import { type Milliseconds, type NodeId } from '../../core/index.ts'
import { promises, type DetectorOptions } from '../../protocols/failure-detectors/index.ts'
import { declareCheck, pick, within, type Check, type RunContext, type SimulatedNode } from '../../simulator/index.ts'

/** What the probe needs to know about the detectors. */
export interface Detectors {
  readonly options: DetectorOptions
  readonly running: () => readonly NodeId[]
  readonly suspects: (by: NodeId, of: NodeId) => boolean
  /** The most suspicions of this process that any one detector has withdrawn. Each may have raised its timeout. */
  readonly mistakesAbout: (id: NodeId) => number
}

/** The longest delay of a message on a healthy link, with a margin for the disk. */
const delayMax: Milliseconds = 250
const partitionMin: Milliseconds = 8000
const partitionMax: Milliseconds = 15_000
/** The time from the end of the partition to the crash. */
const recovery: Milliseconds = 2000

/**
 * Checks that earlier faults do not delay the detection of a crash. At the end of a run, it cuts one process off for a
 * long time, lets it return, and then crashes it. The others must suspect it within a bound that depends on the
 * detector's options, but not on the length of the partition.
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

  /** Schedules the probe, which needs a network without other faults. Returns how long it takes. */
  schedule(candidates: readonly NodeId[]): Milliseconds {
    const { world } = this.stage
    const { options } = this.detectors
    const stream = world.draws.for('crash probe')
    const victim = pick(stream, candidates)

    // The accrual detector first needs a full window of healthy intervals, to forget the run's other faults. The
    // perfect detector does not tolerate a partition, and gets none.
    const cutAt = options.kind === 'accrual' ? options.samples * options.intervalMax : recovery
    const partition = options.kind === 'perfect' ? 0 : within(stream, partitionMin, partitionMax)
    if (partition > 0) world.schedule.after(cutAt, () => this.isolate(victim, partition))

    const crashAt = cutAt + partition + recovery
    world.schedule.after(crashAt, () => this.crash(victim))

    // Allow twice the bound, because false suspicions before the crash may still raise it.
    return crashAt + 2 * this.boundFor(victim)
  }

  private isolate(victim: NodeId, duration: Milliseconds): void {
    const { world } = this.stage
    const cut = { cut: true }
    const others = [...world.nodes.keys()].filter((id) => id !== victim)

    for (const name of others.flatMap((id) => [`${id}>${victim}`, `${victim}>${id}`])) {
      world.link(name).impair(cut)
      world.schedule.after(duration, () => world.link(name).restore(cut))
    }
  }

  private crash(victim: NodeId): void {
    const { world } = this.stage
    const bound = this.boundFor(victim)
    world.kill(victim)
    world.schedule.after(bound, () => this.checkDetection(victim, bound))
  }

  private checkDetection(victim: NodeId, bound: Milliseconds): void {
    const { options, running, suspects } = this.detectors
    const observers = running()
    if (observers.length === 0) return
    this.check.markInForce()

    const unaware = observers.filter((id) => !suspects(id, victim))
    // With strong completeness, every observer must suspect the victim. With weak completeness, one is enough.
    const allowed = promises[options.kind].completeness === 'strong' ? 0 : observers.length - 1
    if (unaware.length > allowed)
      this.check.fail(`${Math.round(bound)} ms after ${victim} crashed, it is not suspected by ${unaware.join(', ')}`)
  }

  /** The longest allowed time from the crash to the suspicion. The victim's last message may arrive after the crash. */
  private boundFor(victim: NodeId): Milliseconds {
    const { options, mistakesAbout } = this.detectors
    if (options.kind === 'perfect') return delayMax + options.intervalMax + options.delayMax
    if (options.kind === 'accrual') return delayMax + accrualTimeout(options) + options.lookEvery

    const timeout = options.timeout + mistakesAbout(victim) * options.growth + options.grace
    const spreading = options.kind === 'gossip' ? options.gossipMax + delayMax : 0
    return delayMax + timeout + spreading
  }
}

/** The longest timeout that a window of healthy intervals and one outage may give. */
function accrualTimeout(options: Extract<DetectorOptions, { kind: 'accrual' }>): Milliseconds {
  const { intervalMax, samples, threshold, distribution } = options
  const outage = 10 * intervalMax
  const mean = intervalMax + outage / samples
  if (distribution === 'exponential') return threshold * Math.LN10 * mean

  // The normal distribution's tail beyond z deviations is below e^(−z²/2).
  const deviations = Math.sqrt(2 * threshold * Math.LN10)
  const deviation = intervalMax / 2 + outage / Math.sqrt(samples)
  return mean + deviations * deviation
}
