import type { RandomState } from 'synod/internal/core'
import { between, chance, pick } from 'synod/internal/simulator'
import type { Fault, FaultType } from './faults.ts'
import { machineOf } from './os/machine.ts'
import type { Machine, Site } from './os/machine.ts'
import { scenarioHost } from './os/speeds.ts'
import { faultNumber } from './random-faults.ts'
import type { Call, CallMoment } from './timeline/timeline.ts'

/** A way to hit a call: which fault begins, at which moment of the call, and on which machine. */
interface Shot {
  readonly type: FaultType
  readonly moment: CallMoment
  readonly target: 'caller' | 'leader'
}

function shots(target: Shot['target'], moment: CallMoment, types: readonly FaultType[]): Shot[] {
  return types.map((type) => ({ type, moment, target }))
}

/** A shot that appears more than once is drawn more often. */
const allShots = [
  ...shots('caller', 'began', ['lost-response', 'lost-response', 'lost-response', 'lost-response', 'lost-response']),
  ...shots('caller', 'began', ['crash', 'shutdown', 'pause', 'partition', 'drop-incoming']),
  ...shots('leader', 'began', ['power-failure']),
  ...shots('caller', 'applied', ['crash', 'half-open']),
  ...shots('leader', 'applied', ['crash']),
  ...shots('caller', 'ended', ['crash', 'crash', 'power-failure', 'pause', 'pause', 'pause', 'partition']),
  ...shots('caller', 'ended', ['clock-jump', 'compaction']),
]

/**
 * Upper limits for a fault's duration, in milliseconds. Each fault draws one of them. The last one outlasts a call's
 * default timeout and a lease's default TTL.
 */
const durationLimits = [500, 2000, 5000, 25_000]
/** A process's first calls of each method get faults of their own, because there may be no later ones. */
const firstCalls = 3

/** A fault that has been drawn, and waits for a call. */
interface Aimed extends Shot {
  /** Identifies the fault within its seed, in the timeline and in `onlyFaults`. */
  readonly number: number
  readonly duration: number
  readonly random: RandomState
}

/** The calls of one method by one process. */
interface CallSite {
  readonly isWrite: boolean
  /** How many of its calls found no fault in `next`. The first few of those may take an early fault. */
  calls: number
  /** The fault for the next call. */
  next: Aimed | undefined
}

/** What the sources of random faults need from the `FaultInjector`. */
export interface FaultSink {
  /**
   * Whether the fault with this number may begin now. It may not in a quiet period, after the world is healed, or if it
   * is left out by shrinking, which repeats a failed seed with fewer faults.
   */
  wants(number: number): boolean
  begin(number: number, fault: Fault, duration: number): void
  /** Returns undefined while the cluster has no leader. */
  leader(): Machine | undefined
}

/**
 * Aims random faults at calls in flight and at the instant after a call, which a random time rarely hits. It learns of
 * calls from the timeline. A few early faults are offered to the first calls of each call site, and later ones are
 * assigned to a random call site from time to time. Each method of each process is thus equally likely, however rarely
 * it is called.
 *
 * A fault that shrinking leaves out is still assigned to its call, so that the other faults keep theirs.
 */
export class AimedFaults {
  private readonly site: Site
  private readonly sink: FaultSink
  private readonly shots: readonly Shot[]
  private readonly callSites = new Map<string, CallSite>()
  /** The faults that have their call, and wait for their moment in it. */
  private readonly waiting = new WeakMap<Call, Aimed>()
  /** The early faults that no call has taken yet. */
  private readonly early: Aimed[] = []
  private plannedCount = 0

  constructor(site: Site, allowed: readonly FaultType[], sink: FaultSink) {
    this.site = site
    this.sink = sink
    this.shots = allShots.filter(({ type }) => allowed.includes(type))
  }

  start(): void {
    if (this.shots.length === 0) return

    const seedRandom = this.site.draws.for('aimed faults')

    // Only a lost response reliably shows how a program with a single write handles `Unknown`.
    const lost = this.shots.filter(({ type }) => type === 'lost-response')
    if (lost.length > 0 && chance(seedRandom, 0.4)) this.early.push(this.plan(lost))
    for (let left = pick(seedRandom, [0, 2, 3, 4]); left > 0; left--) this.early.push(this.plan())

    this.planLater(pick(seedRandom, [2000, 5000, 15_000]))

    this.site.timeline.listeners.add((call, moment) => {
      if (moment === 'began' && call.source !== scenarioHost) this.assign(call)

      const aimed = this.waiting.get(call)
      if (aimed?.moment === moment && this.sink.wants(aimed.number)) this.fire(aimed, call)
    })
  }

  private plan(choices: readonly Shot[] = this.shots): Aimed {
    const number = faultNumber('aimed', this.plannedCount++)
    const random = this.site.draws.for(`fault ${number}`)
    const shot = pick(random, choices)
    const duration = between(random, 20, pick(random, durationLimits))
    return { ...shot, number, random, duration }
  }

  /**
   * Plans one fault for a random call site after a random gap, and then repeats itself. The gaps grow, so that a
   * program that starts over after each crash can still finish.
   */
  private planLater(longestGap: number): void {
    const aimed = this.plan()
    this.site.loop.schedule.after(between(aimed.random, 0, longestGap), () => {
      const candidates = [...this.callSites.values()].filter(({ isWrite }) => isWrite || !needsWrite(aimed))
      if (candidates.length > 0) pick(aimed.random, candidates).next = aimed
      this.planLater(longestGap * 1.25)
    })
  }

  /** Gives a call that has just begun its fault, if there is one for it. */
  private assign(call: Call): void {
    const { method, isWrite } = call.request
    const name = `${call.source} ${method} ${isWrite}`
    const callSite = this.callSites.get(name) ?? { isWrite, calls: 0, next: undefined }

    this.callSites.set(name, callSite)

    let aimed = callSite.next
    callSite.next = undefined
    if (aimed === undefined) {
      callSite.calls++
      if (callSite.calls <= firstCalls) aimed = this.takeEarly(isWrite)
    }

    if (aimed !== undefined) this.waiting.set(call, aimed)
  }

  /** Lets chance pick one of the early faults for a call, and removes it from the list. Undefined if none is picked. */
  private takeEarly(isWrite: boolean): Aimed | undefined {
    const isTaken = (aimed: Aimed): boolean => {
      if (needsWrite(aimed)) return isWrite && chance(aimed.random, 0.6)
      return chance(aimed.random, 0.3)
    }

    const index = this.early.findIndex(isTaken)
    return index < 0 ? undefined : this.early.splice(index, 1)[0]
  }

  /** The call has reached the moment at which the fault is aimed. Schedules the fault's beginning. */
  private fire({ type, moment, target, number, duration, random }: Aimed, call: Call): void {
    const { sink } = this
    const begin = (): void => {
      const machine = target === 'caller' ? machineOf(call.process) : sink.leader()
      if (machine !== undefined && sink.wants(number))
        sink.begin(number, { type, target: machine, peer: undefined, call }, duration)
    }

    const { schedule } = this.site.loop
    // A delay lets the request leave, or lets the caller begin to act on the result.
    const isDelayed = moment === 'began' ? type !== 'lost-response' : moment === 'ended' && chance(random, 0.3)
    schedule.after(isDelayed ? between(random, 0, 1) : 0, begin)

    // Pause the caller until the fault has begun, or it would make its next call first. `pause` takes effect at once,
    // and returns the function that resumes the process.
    if (moment === 'ended' && !isDelayed) schedule.after(0, call.process.pause())
  }
}

/** Whether the shot can hit only a write, and not a read. */
function needsWrite({ type, moment }: Shot): boolean {
  return type === 'lost-response' || moment === 'applied'
}
