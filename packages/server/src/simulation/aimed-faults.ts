import type { RandomState } from 'synod/internal/core'
import { between, chance, pick } from 'synod/internal/simulator'
import type { Fault, FaultType } from './fault-types.ts'
import { machineOf } from './os/machine.ts'
import type { Machine, Site } from './os/machine.ts'
import { scenarioHost } from './os/speeds.ts'
import { faultNumber } from './random-faults.ts'
import { allShots, needsWrite, type Shot } from './shots.ts'
import type { Call } from './timeline/timeline.ts'

// A fault at a random time rarely falls between a request and its response, which is where programs have their bugs. So
// some of a seed's faults are "aimed": they wait for a call, and begin at a chosen moment of it. A call has three such
// moments: it `began`, its write was `applied` by a member, and it `ended` with a result for the caller. A `Shot`
// combines a type of fault with a moment, and with a target: the caller or the leader.

/**
 * Upper limits for a fault's duration, in milliseconds. Each fault draws one of them. The last one outlasts a call's
 * default timeout and a lease's default TTL.
 */
const durationLimits = [500, 2000, 5000, 25_000]
/** How many calls of each call site are offered an early fault. */
const earlyOffersPerCallSite = 3

/** A shot that has been drawn, with all the details of its fault. */
interface AimedFault extends Shot {
  /** Identifies the fault within its seed, in the timeline and in the option `onlyFaults`. */
  readonly number: number
  readonly duration: number
  /** The fault's own random generator, so that its draws do not change any other fault. */
  readonly random: RandomState
}

/** The calls of one method by one process, such as all `put` calls of `worker-1`. */
interface CallSite {
  readonly isWrite: boolean
  /** How many of its calls were offered an early fault. */
  earlyOffers: number
  /** A later fault that will hit its next call. */
  faultForNextCall: AimedFault | undefined
}

/** What the sources of random faults need from the `FaultInjector`. */
export interface FaultSink {
  /**
   * Whether the fault with this number may begin now. It may not in a quiet period, or after the world is healed. Nor
   * may it if it is left out by shrinking, which repeats a failed seed with fewer faults.
   */
  mayBegin(number: number): boolean
  begin(number: number, fault: Fault, duration: number): void
  /** Returns undefined while the cluster has no leader. */
  leader(): Machine | undefined
}

/**
 * Draws a seed's aimed faults, and assigns them to calls in two ways:
 *
 * - A few "early" faults are offered to the first calls of each call site, because a program may make no later ones.
 * - "Later" faults are given to a random call site from time to time. Every call site is thus equally likely to be hit,
 *   however rarely it is called.
 *
 * A fault that shrinking leaves out is still assigned to its call, and then just does not begin. Otherwise another
 * fault would take that call, and the run would change in more than the one fault.
 */
export class AimedFaults {
  /** The simulation's event loop, timeline and random generators. */
  private readonly site: Site
  private readonly sink: FaultSink
  private readonly allowedShots: readonly Shot[]
  private readonly callSites = new Map<string, CallSite>()
  private readonly faultByCall = new WeakMap<Call, AimedFault>()
  /** The early faults that no call has taken yet. */
  private readonly earlyFaults: AimedFault[] = []
  private faultsDrawn = 0

  constructor(site: Site, allowed: readonly FaultType[], sink: FaultSink) {
    this.site = site
    this.sink = sink
    this.allowedShots = allShots.filter(({ type }) => allowed.includes(type))
  }

  start(): void {
    if (this.allowedShots.length === 0) return

    const seedRandom = this.site.draws.for('aimed faults')
    this.drawEarlyFaults(seedRandom)
    const longestGapMs = pick(seedRandom, [2000, 5000, 15_000])
    this.scheduleLaterFaults(longestGapMs)

    // The timeline announces each moment of each call. Calls that the test's scenario makes itself are spared, because
    // its host cannot have faults.
    this.site.timeline.listeners.add((call, moment) => {
      if (moment === 'began' && call.source !== scenarioHost) this.assignFaultTo(call)

      const fault = this.faultByCall.get(call)
      if (fault?.moment === moment && this.sink.mayBegin(fault.number)) this.fire(fault, call)
    })
  }

  private drawEarlyFaults(seedRandom: RandomState): void {
    // A program must handle a write whose outcome is unknown. If it makes only a single write, a lost response is the
    // only reliable way to test that. So many seeds get an additional early fault of that type.
    const lostResponses = this.allowedShots.filter(({ type }) => type === 'lost-response')
    if (lostResponses.length > 0 && chance(seedRandom, 0.4)) this.earlyFaults.push(this.drawFault(lostResponses))

    const count = pick(seedRandom, [0, 2, 3, 4])
    for (let i = 0; i < count; i++) this.earlyFaults.push(this.drawFault(this.allowedShots))
  }

  private drawFault(choices: readonly Shot[]): AimedFault {
    const number = faultNumber('aimed', this.faultsDrawn++)
    const random = this.site.draws.for(`fault ${number}`)
    const shot = pick(random, choices)
    const durationLimit = pick(random, durationLimits)
    const duration = between(random, 20, durationLimit)
    return { ...shot, number, random, duration }
  }

  /**
   * After a random gap, gives one fault to a random call site, and then repeats itself. The gaps grow, so that a
   * program that starts over after each crash can still finish.
   */
  private scheduleLaterFaults(longestGapMs: number): void {
    const fault = this.drawFault(this.allowedShots)
    this.site.loop.schedule.after(between(fault.random, 0, longestGapMs), () => {
      const candidates = [...this.callSites.values()].filter(({ isWrite }) => isWrite || !needsWrite(fault))
      if (candidates.length > 0) pick(fault.random, candidates).faultForNextCall = fault
      this.scheduleLaterFaults(longestGapMs * 1.25)
    })
  }

  /** A call has just begun. It gets the later fault that waits at its call site, or else perhaps an early fault. */
  private assignFaultTo(call: Call): void {
    const { method, isWrite } = call.request
    const name = `${call.source} ${method} ${isWrite}`
    const callSite = this.callSites.get(name) ?? { isWrite, earlyOffers: 0, faultForNextCall: undefined }
    this.callSites.set(name, callSite)

    if (callSite.faultForNextCall !== undefined) {
      this.faultByCall.set(call, callSite.faultForNextCall)
      callSite.faultForNextCall = undefined
    } else if (callSite.earlyOffers < earlyOffersPerCallSite) {
      callSite.earlyOffers++
      const earlyFault = this.takeEarlyFault(isWrite)
      if (earlyFault !== undefined) this.faultByCall.set(call, earlyFault)
    }
  }

  /** Gives each early fault in turn a chance to hit a call. Removes and returns the first that does, if any. */
  private takeEarlyFault(isWrite: boolean): AimedFault | undefined {
    const hitsCall = (fault: AimedFault): boolean => {
      if (!needsWrite(fault)) return chance(fault.random, 0.3)
      return isWrite && chance(fault.random, 0.6)
    }
    const index = this.earlyFaults.findIndex(hitsCall)
    return index < 0 ? undefined : this.earlyFaults.splice(index, 1)[0]
  }

  /** The call has reached the moment at which the fault is aimed. Schedules the fault's beginning. */
  private fire(fault: AimedFault, call: Call): void {
    const { type, moment, target, number, duration, random } = fault
    const { sink } = this
    const begin = (): void => {
      const machine = target === 'caller' ? machineOf(call.process) : sink.leader()
      if (machine !== undefined && sink.mayBegin(number))
        sink.begin(number, { type, target: machine, peer: undefined, call }, duration)
    }

    const { schedule } = this.site.loop
    const isDelayed = drawIsDelayed(fault)
    schedule.after(isDelayed ? between(random, 0, 1) : 0, begin)

    // Even without a delay, the fault begins in a later event of the loop. A caller that has just got its result would
    // run on before that, and make its next call. So hold the caller until the fault has begun.
    if (moment === 'ended' && !isDelayed) {
      const resumeCaller = call.process.pause()
      schedule.after(0, resumeCaller)
    }
  }
}

/** Decides whether a fault begins right at its moment, or up to a millisecond later. */
function drawIsDelayed({ type, moment, random }: AimedFault): boolean {
  // Let the request leave first. A lost response needs no such delay, because it does nothing to the request.
  if (moment === 'began') return type !== 'lost-response'
  // Sometimes let the caller begin to act on its result.
  if (moment === 'ended') return chance(random, 0.3)
  return false
}
