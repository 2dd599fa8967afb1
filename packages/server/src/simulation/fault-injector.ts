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

/** Begins and ends the faults of one run. */
export class FaultInjector {
  readonly records: FaultRecord[] = []
  /** The numbers of the random faults that have begun. */
  readonly numbers: number[] = []
  private readonly site: Site
  private readonly operator: Operator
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
      const own = types.filter((type) => (faultKinds[type].sequence ?? 'timed') === sequence)
      if (own.length > 0) this.follow(planFaults(draws, sequence, own), sink)
    }
    new AimedFaults(this.site, types, sink).start()
  }

  private follow(plan: Generator<PlannedFault, never>, sink: FaultSink): void {
    const planned = plan.next().value
    this.site.loop.schedule.after(planned.after, () => {
      if (this.isHealed) return
      this.follow(plan, sink)
      if (!sink.wants(planned.number)) return
      const targets = [...this.site.machines.values()].filter(
        (one) => one.name !== scenarioHost && !one.isFinished && this.obstacleTo(planned.type, one) === undefined,
      )
      const fault = planned.aim(targets, sink.leader())
      if (fault !== undefined) sink.begin(planned.number, fault, planned.duration)
    })
  }

  /** Returns why the target cannot have this fault now. */
  obstacleTo(type: FaultType, target: Machine): string | undefined {
    return faultKinds[type].obstacle?.(target, this.operator)
  }

  /** Returns the function that ends the fault. */
  begin(given: Fault, duration: number, source: string, random: RandomState): () => void {
    const { loop, timeline } = this.site
    const kind = faultKinds[given.type]
    const record: FaultRecord = { ...(kind.complete?.(given, random) ?? given), start: loop.now, end: Infinity }
    const { call, target } = record
    const when = call?.outcome === undefined ? 'during' : 'right after'
    const aim = (): string =>
      call === undefined
        ? ''
        : `, ${when} ${call.source === target.name ? '' : `${call.source}'s `}${shortened(textOf(call.request.text), 80)}`
    this.records.push(record)
    timeline.note(source, () => faultText(record) + aim(), 'fault', call?.source ?? target.name)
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
