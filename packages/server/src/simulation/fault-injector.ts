import type { RandomState } from 'synod/internal/core'
import { AimedFaults } from './aimed-faults.ts'
import type { FaultSink } from './aimed-faults.ts'
import { faultKinds, faultText } from './faults.ts'
import type { Fault, FaultType } from './faults.ts'
import type { Operator } from './operator.ts'
import type { Machine, Site } from './os/machine.ts'
import { scenarioHost } from './os/speeds.ts'
import { planFaults, timeUntilQuiet } from './random-faults.ts'
import type { PlannedFault } from './random-faults.ts'
import { shortened } from './timeline/lines.ts'
import { textOf } from './timeline/timeline.ts'

/** A fault that has begun, with its world times. `end` is `Infinity` while it lasts. */
export interface FaultRecord extends Fault {
  readonly start: number
  end: number
}

/**
 * Begins and ends the faults of one run, and records them in the timeline. Scripted faults come from `world.inject`.
 * Random ones come from `planFaults`, which draws their times, and from `AimedFaults`, which waits for calls.
 */
export class FaultInjector {
  readonly records: FaultRecord[] = []
  /** The numbers of the random faults that have begun. */
  readonly numbers: number[] = []
  private readonly site: Site
  private readonly operator: Operator
  /** For each fault that has not been ended, the function that ends it. */
  private readonly endings = new Set<() => void>()
  private isHealed = false

  constructor(site: Site, operator: Operator) {
    this.site = site
    this.operator = operator
  }

  /** Starts the seed's random faults. If `only` is given, faults with other numbers are left out. */
  start(types: readonly FaultType[], only: readonly number[] | undefined, leader: () => Machine | undefined): void {
    const { draws, loop } = this.site
    const startedAt = loop.now
    // Random faults come in active periods, with quiet ones in between. This is what is left of the active period.
    const timeLeft = (): number => timeUntilQuiet(loop.now - startedAt)

    const sink: FaultSink = {
      leader,
      wants: (number) => !this.isHealed && timeLeft() > 0 && only?.includes(number) !== false,
      begin: (number, fault, duration) => {
        if (this.obstacleTo(fault.type, fault.target) !== undefined) return

        this.numbers.push(number)
        this.begin(fault, Math.min(duration, timeLeft()), `fault ${number}`, draws.for(`strength of fault ${number}`))
      },
    }

    for (const sequence of ['timed', 'extra'] as const) {
      const typesInSequence = types.filter((type) => (faultKinds[type].sequence ?? 'timed') === sequence)
      if (typesInSequence.length > 0) this.follow(planFaults(draws, sequence, typesInSequence), sink)
    }
    new AimedFaults(this.site, types, sink).start()
  }

  /** Schedules the plan's next fault, which in turn schedules the one after it. */
  private follow(plan: Generator<PlannedFault, never>, sink: FaultSink): void {
    const planned = plan.next().value
    this.site.loop.schedule.after(planned.after, () => {
      if (this.isHealed) return
      this.follow(plan, sink)

      if (!sink.wants(planned.number)) return

      const canBeHit = (machine: Machine): boolean =>
        machine.name !== scenarioHost && !machine.isFinished && this.obstacleTo(planned.type, machine) === undefined
      const targets = [...this.site.machines.values()].filter(canBeHit)
      const fault = planned.aim(targets, sink.leader())
      if (fault !== undefined) sink.begin(planned.number, fault, planned.duration)
    })
  }

  /** Returns why the target cannot have this fault now, or undefined if it can. */
  obstacleTo(type: FaultType, target: Machine): string | undefined {
    return faultKinds[type].obstacle?.(target, this.operator)
  }

  /** Begins a fault, and returns the function that ends it. `source` labels its lines in the timeline. */
  begin(given: Fault, duration: number, source: string, random: RandomState): () => void {
    const { loop, timeline } = this.site
    const kind = faultKinds[given.type]
    const fault = kind.complete?.(given, random) ?? given
    const record: FaultRecord = { ...fault, start: loop.now, end: Infinity }
    this.records.push(record)

    const { call, target } = record
    const when = call?.outcome === undefined ? 'during' : 'right after'
    timeline.note(source, () => faultText(record) + aimText(record, when), 'fault', call?.source ?? target.name)

    // `end` removes the fault's cause, and `over` records that its effects have stopped. Usually both happen at once,
    // but a fault that "lingers", such as the replacement of a member, calls `over` itself some time later.
    const over = (): void => {
      record.end = loop.now
      if (kind.isBrief !== true) timeline.note(source, () => `end of ${faultText(record)}`, 'fault', target.name)
    }
    const end = (): void => {
      if (!this.endings.delete(end)) return
      if (kind.lingers !== true) over()
      undo()
    }

    const undo = kind.begin(record, { random, operator: this.operator, end, over })
    this.endings.add(end)

    // The connections that `half-open` has cut stay dead, so there is nothing to end later.
    if (record.type === 'half-open') end()
    else if (duration < Infinity) loop.schedule.after(duration, end)
    return end
  }

  get active(): FaultRecord[] {
    return this.records.filter(({ end }) => end === Infinity)
  }

  /** Ends all faults, and stops the random ones. Faults that linger stay active for a while. */
  heal(): void {
    if (this.endings.size > 0) this.site.timeline.note(scenarioHost, 'world.heal() ends all faults', 'fault')

    this.isHealed = true
    for (const end of this.endings) end()
  }
}

/** Names the call at which a fault is aimed, such as `, during worker's put("a", "1")`. */
function aimText({ call, target }: Fault, when: string): string {
  if (call === undefined) return ''

  const caller = call.source === target.name ? '' : `${call.source}'s `
  return `, ${when} ${caller}${shortened(textOf(call.request.text), 80)}`
}
