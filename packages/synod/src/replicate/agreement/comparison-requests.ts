import { extraSumsKeeperOf, type ReplicatedMachine } from '../../machine/index.ts'
import type { Alarm } from '../base/alarm.ts'
import type { CatchUp } from '../base/catch-up.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { ReplicaState } from '../base/states.ts'
import type { Quarantine } from './quarantine.ts'
import type { Reporter } from './reporter.ts'

interface RequestsParts {
  readonly member: Pick<LocalMember, 'status' | 'electionTimeout' | 'now' | 'alarm' | 'submit'>
  readonly machine: Pick<ReplicatedMachine, 'state' | 'digests'>
  readonly quarantine: Pick<Quarantine, 'doubt'>
  readonly reporter: Pick<Reporter, 'own' | 'catchUp'>
  readonly catchUp: Pick<CatchUp, 'isComplete'>
  readonly state: ReplicaState
}

/** The longest basic pause before a request. The time for computing a digest is added to it. */
const pauseMaxMs = 1000
/** How many characters of state are digested in a millisecond. An urgent digest is computed at full speed. */
const digestedPerMs = { background: 250, urgent: 10_000 }

/** Estimates how many milliseconds a digest takes, from the size of the state in this member's last one. */
export function estimateDigestMs({ own }: Pick<Reporter, 'own'>, speed: 'background' | 'urgent'): number {
  return (own?.length ?? 0) / digestedPerMs[speed]
}

/**
 * Decides when this member asks the cluster to compare its states.
 *
 * The member keeps asking, with a pause before each request, until its current state is _settled_: a majority has taken
 * part in a comparison of it. An idle cluster is therefore silent. `Comparison` judges the digests.
 */
export class ComparisonRequests {
  private readonly parts: RequestsParts
  private readonly alarm: Alarm
  /** How many commands the settled state had applied. Until another one is applied, there is no need to ask. */
  private settledCommands: number | undefined
  /** The pause before the next request. It is `skipped` if that request is to go out at once. */
  private pause: 'not-begun' | { readonly beganAt: number } | 'skipped' = 'not-begun'
  private isAsking = false

  constructor(parts: RequestsParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.askIfDue())
  }

  /** Checks whether a request is due, once the member has finished its current work. */
  checkSoon(): void {
    this.alarm.soon()
  }

  /** Like `checkSoon`, but does nothing during a pause or a request, since the end of either leads to a check. */
  checkSoonIfIdle(): void {
    if (this.pause === 'not-begun' && !this.isAsking) this.alarm.soon()
  }

  /** Lets the next request go out without a pause. */
  skipPause(): void {
    this.pause = 'skipped'
  }

  /** Makes the pause start over, unless `skipPause` was called. */
  restartPause(): void {
    if (this.pause !== 'skipped') this.pause = 'not-begun'
  }

  /** Stops the requests for as long as the state has this number of commands. */
  markSettled(commands: number): void {
    this.settledCommands = commands
  }

  /** Makes this member ask for another comparison, even if its state has not changed. */
  markUnsettled(): void {
    this.settledCommands = undefined
  }

  /**
   * Some storages update a checksum with each write, instead of reading all their data for a digest. This is true if
   * that running checksum is missing. It starts again at a `compare` note with `resetsSum`.
   */
  private get lacksRunningSum(): boolean {
    return extraSumsKeeperOf(this.parts.machine.state.storage)?.lacksRunningSum === true
  }

  private get needsComparison(): boolean {
    const { machine, quarantine, state } = this.parts
    const { commands, version, storage, rules } = machine.state
    // An old log cannot carry the reports. The cluster is about to raise its level.
    if (!rules.comparisonOnRequest) return false

    // This member must ask by itself, because the notes of other members do not have `resetsSum`.
    if (this.lacksRunningSum) return true
    // In this phase, the member serves no calls until a comparison has confirmed its data.
    if (state.name === 'comparing') return true

    // A state in memory is not compared before its first command. Until then it is rebuilt from the machine's
    // definition at each start, and that definition may still change. A state in files persists from its first version.
    const hasStateInFiles = storage.files !== undefined && version > 0
    // A doubt about the state ends only with a comparison, even if the state is empty.
    const hasState = commands > 0 || hasStateInFiles || quarantine.doubt !== undefined
    return hasState && commands !== this.settledCommands
  }

  private askIfDue(): void {
    const { member, machine, catchUp: firstCatchUp } = this.parts
    if (this.isAsking) return
    if (!firstCatchUp.isComplete || !this.needsComparison) {
      this.pause = 'not-begun'
      return
    }

    const now = member.now()
    if (this.pause === 'not-begun') this.pause = { beganAt: now }

    // A new request would discard the digest in progress.
    if (machine.digests.isComputing) return

    const due = this.pause === 'skipped' ? now : this.pause.beganAt + this.pauseMs
    if (now >= due) void this.ask()
    else this.alarm.at(due)
  }

  private get pauseMs(): number {
    const { member, reporter, state } = this.parts
    // The request of a member that serves no calls is urgent.
    const digestMs = estimateDigestMs(reporter, state.allows.calls ? 'background' : 'urgent')
    const leaderPauseMs = Math.min(pauseMaxMs, member.electionTimeout) + digestMs
    // Followers pause twice as long, so usually only the leader asks.
    return member.status.leading ? leaderPauseMs : 2 * leaderPauseMs
  }

  private async ask(): Promise<void> {
    const { member, reporter, state } = this.parts
    this.isAsking = true
    this.pause = 'not-begun'

    // Catch up first, because the rest of the log may already contain the comparison that this member needs.
    const hasCaughtUp = await reporter.catchUp()
    if (hasCaughtUp && this.needsComparison)
      await member.submit({ type: 'compare', resetsSum: this.lacksRunningSum, isUrgent: !state.allows.calls })

    this.isAsking = false
    this.alarm.soon()
  }
}
