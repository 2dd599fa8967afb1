import type { RandomState } from 'synod/internal/core'
import { AimedFaults } from './aimed-faults.ts'
import type { FaultSink } from './aimed-faults.ts'
import { faultKinds, faultText } from './faults.ts'
import type { Fault, FaultType } from './fault-types.ts'
import type { Operator } from './operator.ts'
import type { Machine, Site } from './os/machine.ts'
import { scenarioHost } from './os/speeds.ts'
import { planFaults, timeUntilQuiet } from './random-faults.ts'
import type { PlannedFault } from './random-faults.ts'
import { shortened } from './timeline/lines.ts'
import { textOf } from './timeline/timeline.ts'

/** A fault that has begun. Its times are simulated milliseconds. */
export interface FaultRecord extends Fault {
  readonly start: number
  /** When its effects stopped. `Infinity` until then. */
  end: number
}

/**
 * Begins and ends the faults of one run, and notes them in the timeline, the log that is printed if the run fails.
 * Faults come from three sources:
 *
 * - The scenario injects scripted ones with `world.inject`.
 * - `planFaults` draws random ones that begin at random times.
 * - `AimedFaults` draws random ones that begin during a client's call.
 *
 * Each random fault has a number, so that a failed seed can be repeated with only some of its faults.
 */
export class FaultInjector {
  /** All faults that have begun. */
  readonly records: FaultRecord[] = []
  /** The numbers of the random faults that have begun. */
  readonly randomFaultNumbers: number[] = []
  /** The simulated world: its machines, event loop, timeline and random generators. */
  private readonly site: Site
  /** Acts as the cluster's human operator, for faults such as the replacement of a member. */
  private readonly operator: Operator
  /** For each fault that has not been ended yet, the function that ends it. */
  private readonly pendingEnds = new Set<() => void>()
  private isHealed = false

  constructor(site: Site, operator: Operator) {
    this.site = site
    this.operator = operator
  }

  /**
   * Starts the seed's random faults. If `only` is given, faults with other numbers are left out. `leader` returns the
   * current leader's machine.
   */
  start(types: readonly FaultType[], only: readonly number[] | undefined, leader: () => Machine | undefined): void {
    const { draws } = this.site
    const sink = this.createSink(only, leader)

    // `faultKinds` has the rules for each type of fault, including the plan (`sequence`) that it belongs to. The plan
    // `timed` has the usual types, and `extra` has those that are off by default. Switching on an extra type therefore
    // does not change when a seed's usual faults occur.
    for (const sequence of ['timed', 'extra'] as const) {
      const typesInSequence = types.filter((type) => (faultKinds[type].sequence ?? 'timed') === sequence)
      if (typesInSequence.length > 0) this.scheduleNext(planFaults(draws, sequence, typesInSequence), sink)
    }
    new AimedFaults(this.site, types, sink).start()
  }

  /** Returns the _sink_: the object through which both `scheduleNext` and `AimedFaults` begin their random faults. */
  private createSink(only: readonly number[] | undefined, leader: () => Machine | undefined): FaultSink {
    const { draws, loop } = this.site
    const startedAt = loop.now
    // Random faults come in active periods, with quiet ones in between. No fault may reach into a quiet period.
    const activeTimeLeft = (): number => timeUntilQuiet(loop.now - startedAt)
    const isSelected = (number: number): boolean => only === undefined || only.includes(number)

    return {
      leader,
      mayBegin: (number) => !this.isHealed && activeTimeLeft() > 0 && isSelected(number),
      begin: (number, fault, duration) => {
        if (this.obstacleTo(fault.type, fault.target) !== undefined) return

        this.randomFaultNumbers.push(number)
        // `draws.for` returns a separate random stream for each name, so leaving out other faults changes nothing here.
        const random = draws.for(`strength of fault ${number}`)
        this.begin(fault, Math.min(duration, activeTimeLeft()), `fault ${number}`, random)
      },
    }
  }

  /** Schedules the plan's next fault. When its time comes, the one after it is scheduled, until the world is healed. */
  private scheduleNext(plan: Generator<PlannedFault, never>, sink: FaultSink): void {
    const planned = plan.next().value
    this.site.loop.schedule.after(planned.after, () => {
      if (this.isHealed) return

      this.scheduleNext(plan, sink)
      if (!sink.mayBegin(planned.number)) return

      const canBeHit = (machine: Machine): boolean =>
        machine.name !== scenarioHost && !machine.isFinished && this.obstacleTo(planned.type, machine) === undefined
      const candidates = [...this.site.machines.values()].filter(canBeHit)
      const fault = planned.chooseTarget(candidates, sink.leader())
      if (fault !== undefined) sink.begin(planned.number, fault, planned.duration)
    })
  }

  /** Returns why the target cannot have this fault now, or undefined if it can. */
  obstacleTo(type: FaultType, target: Machine): string | undefined {
    return faultKinds[type].obstacle?.(target, this.operator)
  }

  /**
   * Begins a fault, and returns a function that ends it before its `duration` is up. `label` marks its lines in the
   * timeline, and `random` draws its details, such as the size of a clock jump.
   */
  begin(requested: Fault, duration: number, label: string, random: RandomState): () => void {
    const { loop, timeline } = this.site
    const kind = faultKinds[requested.type]
    const fault = kind.drawDetails?.(requested, random) ?? requested
    const record: FaultRecord = { ...fault, start: loop.now, end: Infinity }
    this.records.push(record)

    this.noteBeginning(record, label)

    // Three functions take a fault through its life:
    // - `kind.begin`, further down, starts the fault. It returns `removeCause`, the function that undoes it.
    // - `endFault` calls `removeCause` later: when the duration is up, the world is healed, or the fault ends itself.
    // - `markEffectsOver` records the end. Usually `endFault` calls it, but a fault that "lingers" does so itself. When
    //   the replacement of a member is ended, for example, the new member still has to join.
    const { target } = record
    const markEffectsOver = (): void => {
      record.end = loop.now
      if (kind.hidesEnd !== true) timeline.note(label, () => `end of ${faultText(record)}`, 'fault', target.name)
    }
    const endFault = (): void => {
      const wasPending = this.pendingEnds.delete(endFault)
      if (!wasPending) return

      if (kind.lingers !== true) markEffectsOver()
      removeCause()
    }

    // With `end`, a fault can end itself, as a lost response does once it has hit a write.
    const removeCause = kind.begin(record, { random, operator: this.operator, end: endFault, markEffectsOver })
    this.pendingEnds.add(endFault)

    // `half-open` has no duration. It cuts the existing connections once, and they stay dead.
    if (record.type === 'half-open') endFault()
    else if (duration < Infinity) loop.schedule.after(duration, endFault)
    return endFault
  }

  private noteBeginning(record: FaultRecord, label: string): void {
    // An aimed fault has a client's `call`, and the timeline says whether that call was still running. The text is
    // built only when the timeline is printed, long after the call has ended, so look at the call now.
    const { call, target } = record
    const timing = call?.outcome === undefined ? 'during' : 'right after'
    const concernedHost = call?.source ?? target.name
    this.site.timeline.note(label, () => faultText(record) + aimText(record, timing), 'fault', concernedHost)
  }

  /** The faults whose effects have not stopped yet. */
  get active(): FaultRecord[] {
    return this.records.filter(({ end }) => end === Infinity)
  }

  /** Ends all faults, and stops the random ones. Faults that linger stay active for a while. */
  heal(): void {
    if (this.pendingEnds.size > 0) this.site.timeline.note(scenarioHost, 'world.heal() ends all faults', 'fault')

    this.isHealed = true
    for (const endFault of this.pendingEnds) endFault()
  }
}

/** Names the call at which a fault is aimed, such as `, during worker's put("a", "1")`. Empty for other faults. */
function aimText({ call, target }: Fault, timing: 'during' | 'right after'): string {
  if (call === undefined) return ''

  const caller = call.source === target.name ? '' : `${call.source}'s `
  return `, ${timing} ${caller}${shortened(textOf(call.request.text), 80)}`
}
