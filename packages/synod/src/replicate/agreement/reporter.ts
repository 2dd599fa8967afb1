import { isError, messageOf, type Halt, type Index } from '../../core/index.ts'
import { StorageFailure, type CountedDigest, type ReplicatedMachine } from '../../machine/index.ts'
import type { Alarm } from '../alarm.ts'
import type { LocalMember } from '../local-member.ts'
import { Signal, type Signals } from '../signals.ts'
import type { ReplicaState } from '../states.ts'
import type { Quarantine } from './quarantine.ts'
import type { OwnReport } from './tally.ts'

interface ReporterParts {
  readonly member: Pick<LocalMember, 'self' | 'applied' | 'alarm' | 'enter' | 'read' | 'submit'>
  readonly machine: Pick<ReplicatedMachine, 'state' | 'digests'>
  readonly quarantine: Pick<Quarantine, 'doubt' | 'isCopy' | 'halt'>
  readonly state: Pick<ReplicaState, 'allows'>
  readonly signals: Signals
}

export type ComputedReport = CountedDigest & OwnReport

/** A digest is computed in the background, in steps of about a millisecond. This is the pause between two steps. */
const stepEveryMs = 50
/** The number of steps that are taken without a pause if the digest is urgent. */
const urgentSteps = 32

/**
 * Computes this member's _digest_, a set of checksums of its state, when a note in the log asks for one. The
 * computation runs in small steps between other work. The digest then goes into the log as this member's _report_, and
 * `Comparison` compares it with the reports of the other members.
 */
export class Reporter {
  /** The newest digest that this process has computed. */
  own: ComputedReport | undefined
  /** Emitted when `own` has a new digest. */
  readonly computed: Signal = new Signal()
  /** Emitted with the index that the member had applied when a linearizable read completed. */
  readonly caughtUp: Signal<Index> = new Signal()
  /** Emitted if a report may not have reached the log. */
  readonly lost: Signal = new Signal()
  private readonly parts: ReporterParts
  private readonly alarm: Alarm
  private wasUrgent = false

  constructor(parts: ReporterParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.compute())
    parts.signals.applied.on(() => this.schedule())
  }

  /**
   * Whether the digest is computed at full speed, because a member serves no calls until it is done. That may be the
   * member that has asked for the digest. It may also be this member: after a start, it must finish the digests that
   * its replayed log asks for before it can ask for a comparison of its own.
   */
  private get isUrgent(): boolean {
    const { machine, state } = this.parts
    return machine.digests.isUrgent || (machine.digests.isComputing && !state.allows.calls)
  }

  /** Sets the alarm for the next step: at once if the digest has just become urgent, and otherwise after the pause. */
  private schedule(): void {
    const { isUrgent } = this
    const { isComputing } = this.parts.machine.digests
    if (isUrgent && !this.wasUrgent) this.alarm.soon()
    else if (isComputing) this.alarm.after(stepEveryMs)
    this.wasUrgent = isUrgent
  }

  private compute(): void {
    const { machine, quarantine } = this.parts
    const digest = this.takeSteps(this.isUrgent ? urgentSteps : 1)
    this.schedule()
    if (digest === undefined) return

    // Tell the peers how far this state can be trusted: whether it is only a copy of a peer's snapshot, and whether a
    // peer has disputed it. Reports can carry these flags only in a fully upgraded cluster (`comparisonOnRequest`).
    const isCopy = quarantine.isCopy && machine.state.rules.comparisonOnRequest
    this.own = { ...digest, isCopy, isDisputed: quarantine.doubt === 'unconfirmed' }
    void this.catchUpAndReport(this.own)
    this.computed.emit()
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
    const read = await member.read(() => member.applied)
    if (isError(read)) return false

    this.caughtUp.emit(read.state)
    return true
  }

  private async catchUpAndReport(report: ComputedReport): Promise<void> {
    // Catch up first. A member that lags may be about to learn that it has applied a command that the majority has
    // rejected, and it must not report that state.
    const isLogged = (await this.catchUp()) && (await this.submitReport(report))
    if (!isLogged) this.lost.emit()
  }

  /** Puts the report into the log. Returns false if it may not have got there. */
  private async submitReport({
    index,
    sum,
    length,
    content,
    extra,
    isCopy,
    isDisputed,
  }: ComputedReport): Promise<boolean> {
    const { member, machine } = this.parts
    const digest = { member: member.self, index, sum, length }

    // `sum` is the main checksum, and `content` and `extra` are further ones that only some states have.
    if (machine.state.rules.comparisonOnRequest) {
      const details = { content: content ?? null, extra: extra ?? [], isCopy, isDisputed }
      return !isError(await member.submit({ type: 'digest', digest: { ...digest, details } }))
    }

    // Older releases do not know `details`, so the further checksums travel in a note of their own.
    if (content !== undefined) void member.submit({ type: 'content', index, sum, content, extra })
    return !isError(await member.submit({ type: 'digest', digest }))
  }
}

function haltFor(cause: unknown): Halt {
  const why = messageOf(cause)
  if (cause instanceof StorageFailure) return { code: cause.code, message: why, cause }
  return { code: 'diverged', message: `the state cannot be serialized: ${why}` }
}
