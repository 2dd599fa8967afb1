import type { RandomState } from 'synod/internal/core'
import { between, chance, pick } from 'synod/internal/simulator'
import { FaultAssigner, type AimedFault } from './fault-assigner.ts'
import type { Fault, FaultType } from './fault-types.ts'
import { machineOf } from './os/machine.ts'
import type { Machine, Site } from './os/machine.ts'
import { scenarioHost } from './os/speeds.ts'
import { faultNumber } from './random-faults.ts'
import { allShots, type Shot } from './shots.ts'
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
 * Draws a seed's aimed faults: a few "early" ones at the start, and "later" ones from time to time. The `FaultAssigner`
 * gives each to a call, and this class begins the fault when that call reaches the fault's moment.
 *
 * A fault that shrinking leaves out is still assigned to its call, and then just does not begin. Otherwise another
 * fault would take that call, and the run would change in more than the one fault.
 */
export class AimedFaults {
  /** The simulation's event loop, timeline and random generators. */
  private readonly site: Site
  private readonly sink: FaultSink
  private readonly allowedShots: readonly Shot[]
  private readonly assigner = new FaultAssigner()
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
      if (moment === 'began' && call.source !== scenarioHost) this.assigner.assignTo(call)

      const fault = this.assigner.faultOf(call)
      if (fault?.moment === moment && this.sink.mayBegin(fault.number)) this.fire(fault, call)
    })
  }

  private drawEarlyFaults(seedRandom: RandomState): void {
    // A program must handle a write whose outcome is unknown. If it makes only a single write, a lost response is the
    // only reliable way to test that. So many seeds get an additional early fault of that type.
    const lostResponses = this.allowedShots.filter(({ type }) => type === 'lost-response')
    if (lostResponses.length > 0 && chance(seedRandom, 0.4)) this.assigner.addEarly(this.drawFault(lostResponses))

    const count = pick(seedRandom, [0, 2, 3, 4])
    for (let i = 0; i < count; i++) this.assigner.addEarly(this.drawFault(this.allowedShots))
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
   * After a random gap, adds one fault, and then repeats itself. The gaps grow, so that a program that starts over
   * after each crash can still finish.
   */
  private scheduleLaterFaults(longestGapMs: number): void {
    const fault = this.drawFault(this.allowedShots)
    this.site.loop.schedule.after(between(fault.random, 0, longestGapMs), () => {
      this.assigner.addLater(fault)
      this.scheduleLaterFaults(longestGapMs * 1.25)
    })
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
