import { isError, messageOf, type Halt, type Index } from '../../core/index.ts'
import { StorageFailure, type CountedDigest, type ReplicatedMachine } from '../../machine/index.ts'
import type { Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import type { Quarantine } from './quarantine.ts'
import type { OwnReport } from './tally.ts'

interface ReporterParts {
  readonly member: Pick<LocalMember, 'self' | 'applied' | 'alarm' | 'enter' | 'read' | 'submit'>
  readonly machine: Pick<ReplicatedMachine, 'state' | 'digests'>
  readonly quarantine: Pick<Quarantine, 'doubt' | 'isCopy' | 'halt'>
  readonly state: Pick<ReplicaState, 'allows'>
  readonly signals: Signals
}

/** Implemented by the `Comparison`, which owns the reporter. */
interface ReporterOwner {
  /** Called when `own` has a new digest. */
  digestComputed(): void
  /** Called with the index that the member had applied when a linearizable read completed. */
  caughtUp(index: Index): void
  /** Called if a report may not have reached the log. */
  reportLost(): void
}

/** A digest, with the flags `isCopy` and `isDisputed` that `compute` adds. */
export type ComputedReport = CountedDigest & OwnReport

/** A digest is computed in the background, in steps of about a millisecond. This is the pause between two steps. */
const stepEveryMs = 50
/** The number of steps that are taken without a pause if the digest is urgent. */
const urgentSteps = 32

/**
 * Members detect divergence by comparing _digests_, which are checksums of their states after the same log entry. A
 * digest has the main checksum `sum`. Some states have further ones: `content`, which does not depend on the format of
 * a snapshot, and `extra`, which cover the parts of the state that `sum` omits.
 *
 * When a digest is due, this class computes it in small steps between other work. It then puts the digest into the log
 * as this member's _report_. `Comparison` compares that with the reports of the other members.
 */
export class Reporter {
  /** The newest digest that this process has computed. */
  own: ComputedReport | undefined
  private readonly parts: ReporterParts
  private readonly owner: ReporterOwner
  private readonly alarm: Alarm
  private wasUrgent = false

  constructor(parts: ReporterParts, owner: ReporterOwner) {
    this.parts = parts
    this.owner = owner
    this.alarm = parts.member.alarm(() => this.compute())
    parts.signals.applied.on(() => this.schedule())
  }

  /**
   * Whether the digest must be computed faster, because some member serves no calls until it is done. Either:
   *
   * - The member that has asked for the digest is waiting for it, and has marked its request as urgent.
   * - This member serves no calls yet. After a start, it must finish the digests that its replayed log asks for, and
   *   only then can it ask for the comparison that lets it serve.
   */
  private get isUrgent(): boolean {
    const { machine, state } = this.parts
    return machine.digests.isUrgent || (machine.digests.isComputing && !state.allows.calls)
  }

  /**
   * Sets the alarm for the next step: at once if the digest has just become urgent, and otherwise after the pause. The
   * alarm keeps the earliest time that it was given, so calling this for each applied entry does not delay the step.
   */
  private schedule(): void {
    const { isUrgent } = this
    const { isComputing } = this.parts.machine.digests
    if (isUrgent && !this.wasUrgent) this.alarm.soon()
    else if (isComputing) this.alarm.after(stepEveryMs)
    this.wasUrgent = isUrgent
  }

  private compute(): void {
    const { quarantine } = this.parts
    const digest = this.takeSteps(this.isUrgent ? urgentSteps : 1)
    this.schedule()
    if (digest === undefined) return

    // Two flags say how far this state can be trusted:
    //
    // - `isCopy`: it came from a peer's snapshot, so it agrees with that peer even if both are wrong.
    // - `isDisputed`: an earlier comparison has found a difference that no majority has settled.
    const { isCopy } = quarantine
    const isDisputed = quarantine.doubt === 'disputed'
    this.own = { ...digest, isCopy, isDisputed }
    void this.catchUpAndReport(this.own)
    this.owner.digestComputed()
  }

  /** Returns the digest if these steps complete it. Halts the member if the state cannot be read. */
  private takeSteps(steps: number): CountedDigest | undefined {
    const { member, machine, quarantine } = this.parts
    try {
      for (let step = 0; step < steps; step++) {
        const digest = machine.digests.step()
        if (digest !== undefined) return digest
      }
    } catch (cause) {
      member.enter(() => quarantine.halt(haltFor(cause)))
    }
    return undefined
  }

  /** Waits until this member has applied everything that is committed. Returns false if no quorum responds. */
  async catchUp(): Promise<boolean> {
    const { member } = this.parts
    // A linearizable read does that waiting. It returns the callback's result, here the applied index, as `state`.
    const read = await member.read(() => member.applied)
    if (isError(read)) return false

    this.owner.caughtUp(read.state)
    return true
  }

  private async catchUpAndReport(report: ComputedReport): Promise<void> {
    // If a command throws on some members only, they vote on its outcome through the log. A member that lags may have
    // applied a command, and not yet have read that the majority rejected it. It must not report such a state, so it
    // catches up first.
    const hasCaughtUp = await this.catchUp()
    const isLogged = hasCaughtUp ? await this.submitReport(report) : false
    if (!isLogged) this.owner.reportLost()
  }

  /**
   * Puts the report into the log. Returns false if it may not have got there. The report's `length` is the size of the
   * state, which is sent because large states are compared less often.
   */
  private async submitReport(report: ComputedReport): Promise<boolean> {
    const { index, sum, length, content, extra, isCopy, isDisputed } = report
    const { member, machine } = this.parts
    // An old log cannot carry the report. The members compare their states once the cluster has raised its level.
    if (!machine.state.rules.comparisonOnRequest) return true

    const details = { content: content ?? null, extra: extra ?? [], isCopy, isDisputed }
    const digest = { member: member.self, index, sum, length, details }
    return !isError(await member.submit({ type: 'digest', digest }))
  }
}

function haltFor(cause: unknown): Halt {
  const why = messageOf(cause)
  if (cause instanceof StorageFailure) return { code: cause.code, message: why, cause }
  return { code: 'diverged', message: `the state cannot be serialized: ${why}` }
}
