import type { FaultModel, Index, Logger } from '../../core/index.ts'
import type { Digest, ReplicatedMachine } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { CatchUp } from '../base/catch-up.ts'
import type { LocalMember } from '../base/local-member.ts'
import { nameIn } from '../base/names.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import { ComparisonRequests } from './comparison-requests.ts'
import { DivergedHalt } from './diverged-halt.ts'
import type { Hints } from './hints.ts'
import type { OutcomeGuard } from './outcome-guard.ts'
import type { Quarantine } from './quarantine.ts'
import { Reporter, type ComputedReport } from './reporter.ts'
import { ServingGate } from './serving-gate.ts'
import { findDifference, findingOf, hasAgreedMajority, tallyOf, type Report, type Tally } from './tally.ts'

interface ComparisonParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'applied' | 'electionTimeout' | 'now' | 'alarm' | 'enter' | 'read' | 'submit'
  >
  readonly machine: Pick<ReplicatedMachine, 'state' | 'digests' | 'hasSaved' | 'requestSnapshot'>
  readonly guard: Pick<OutcomeGuard, 'discardedThrough' | 'awaitsVerdict' | 'discardReports'>
  readonly quarantine: Quarantine
  readonly catchUp: Pick<CatchUp, 'isComplete'>
  readonly hints: Pick<Hints, 'text'>
  readonly state: ReplicaState
  readonly signals: Signals
  readonly faultModel: FaultModel
  readonly log: Logger
}

/**
 * Compares this member's state with those of the others, and halts the member if it differs from the majority. That
 * happens if `apply` is not deterministic, mutates a state, or is a version that treats commands differently.
 *
 * A comparison has three steps:
 *
 * 1. Asking. A member's `ComparisonRequests` puts a `compare` _note_, a message to its peers, into the log.
 * 2. Reporting. Each member's `Reporter` computes a _digest_, a checksum of the state at the note's index. It keeps the
 *    newest digest as `reporter.own`, and puts it into the log, where it is called a _report_.
 * 3. Judging. This class counts the reports that agree and disagree with `reporter.own` (a `Tally`). The result is:
 *    - _confirmed_ if a majority has the same state. The member may serve calls.
 *    - _disputed_ if a peer has another state, and no majority has decided. The member suspends calls.
 *    - a `Difference` if a majority has another state (`outvoted`), or no state has a majority (`split`).
 *      `DivergedHalt` then halts the member.
 *
 * `ServingGate` keeps the member from serving calls while it waits for a confirmation.
 *
 * A state that came from a peer's snapshot is a _copy_, which agrees with that peer even if both are wrong. Suppose
 * that c has copied a's state, and b has not reported yet. Then a and c are a majority, but b could still object. So
 * the state is only _likely_ to be right, and is confirmed once b has been silent for an election timeout.
 */
export class Comparison {
  /** The number of commands in the newest state that a majority is known to share. */
  sharedCommands = 0
  /** When a majority last confirmed this member's state. */
  sharedAt: number | undefined
  private readonly parts: ComparisonParts & { readonly reporter: Reporter }
  private readonly requests: ComparisonRequests
  private readonly divergedHalt: DivergedHalt
  private readonly gate: ServingGate
  private readonly judgeAlarm: Alarm
  /** The array of reports that `judge` last saw. A new report replaces the array, so `!==` detects it. */
  private lastJudgedReports: readonly Digest[] | undefined
  /** When the state was first found to be likely, which begins the wait for objections. */
  private likelySince: number | undefined

  constructor(givenParts: ComparisonParts) {
    const { member, machine, state, signals } = givenParts
    const parts = { ...givenParts, reporter: new Reporter(givenParts, this) }
    this.parts = parts
    this.requests = new ComparisonRequests(parts)
    this.divergedHalt = new DivergedHalt(parts)
    this.judgeAlarm = member.alarm(() => this.judge())
    this.gate = new ServingGate(parts, this.judgeAlarm)

    // A `compare` note starts step 2, in which the machine computes a digest.
    signals.noteDecided.on(({ index, note }) => {
      if (note.type === 'compare') machine.digests.request(index, note.isUrgent)
    })
    signals.applied.on(() => this.onEntriesApplied())

    // A snapshot is the member's own until it has read its directory (`opened`), and a peer's from then on. The engine
    // receives it first, which is noticed at the end of a tick. Later, the machine installs it (`replaced`).
    signals.opened.on(() => {
      signals.ticked.on(() => this.noteAdoptedSnapshot())
      signals.replaced.on(() => this.onSnapshotInstalled())
    })

    signals.replayDiffered.on((index) => this.onReplayDiffered(index))
    signals.statusChanged.on(this.judgeAlarm.soon)
    signals.progressed.on(() => this.requests.checkSoon())
    state.changed.on(() => this.onStateChanged())
  }

  /** The state that the replica must stay in until a majority confirms its data, or undefined if it may serve. */
  get requiredState(): 'comparing' | 'disputed' | 'repairing' | undefined {
    return this.gate.requiredState
  }

  /** Whether the member waits for a comparison because the replay of a run has differed from its command. */
  get hasReplayDiffered(): boolean {
    return this.gate.replayDifferedAt !== undefined
  }

  /** Returns likely causes, to append to a message about a divergence. */
  hint(): string {
    return this.parts.hints.text()
  }

  /** Whether a comparison with the peers is still to confirm the state after this number of commands. */
  isPendingFor(commands: number): boolean {
    const { self, status } = this.parts.member
    const hasPeers = status.committedMembership.voters.some((voter) => voter !== self)
    return commands > this.sharedCommands && hasPeers
  }

  /** The reports that the state keeps. Those from below cluster level 2 lack checksums, and cannot be compared. */
  private get reports(): Report[] {
    return this.parts.machine.state.schedule.reports.flatMap(({ member, index, sum, details }) =>
      details === undefined ? [] : { member, index, sum, ...details },
    )
  }

  // Events

  digestComputed(): void {
    // A comparison has just taken place, whoever asked for it.
    this.requests.restartPause()
    this.judge()
  }

  /** Only a comparison after this index can open the gate, so that old ones in a replayed log do not count. */
  caughtUp(index: Index): void {
    this.gate.caughtUp(index)
  }

  /** Asks again, even if this member needs no further comparison: two peers that differ may wait for its report. */
  reportLost(): void {
    this.requests.markUnsettled()
    this.requests.checkSoon()
  }

  /**
   * Called when a command has had another outcome here than before a restart, or than on the majority. `isSaved` says
   * that the saved state already includes this outcome, so a restart cannot help.
   */
  contradicted(message: string, isSaved: boolean): void {
    this.divergedHalt.haltForWrongOutcome(message, isSaved)
  }

  private onEntriesApplied(): void {
    if (this.parts.machine.state.schedule.reports !== this.lastJudgedReports) {
      this.unmarkCopyIfAgreed()
      this.judgeAlarm.soon()
    }
    this.requests.checkSoonIfIdle()
  }

  private onStateChanged(): void {
    this.gate.stateChanged()
    if (this.parts.state.name !== 'comparing') return

    this.requests.skipPause()
    this.requests.checkSoon()
    this.judgeAlarm.soon()
  }

  /**
   * Either this member's state or the leader's is wrong, or the storage has not recorded what the command did. Only a
   * comparison can tell which, so one begins at once, and this member serves nothing until it has ended.
   */
  private onReplayDiffered(index: Index): void {
    const { signals, log } = this.parts
    if (!this.hasReplayDiffered)
      log.error(
        `a command at index ${index} has changed other rows here than it did on the leader: this member waits for a ` +
          `comparison with its peers. The command stays applied, so check the data that it has written${this.hint()}`,
        { index },
      )

    this.gate.doubtReplay(index)
    this.requests.markUnsettled()
    this.requests.skipPause()
    signals.progressed.emit()
  }

  /**
   * Marks the state as a copy as soon as the engine has received a peer's snapshot, before the machine installs it.
   * Otherwise, a member that stops in between would take that snapshot for its own at the next start.
   */
  private noteAdoptedSnapshot(): void {
    const { member, quarantine, faultModel } = this.parts
    const isAdopted = (member.status.snapshot?.index ?? 0) > member.applied
    if (isAdopted && !faultModel.isByzantine) quarantine.markCopy()
  }

  /** Treats a peer's snapshot as an unconfirmed copy. Under PBFT that is needless, as several members vouch for it. */
  private onSnapshotInstalled(): void {
    const { machine, quarantine, faultModel, signals } = this.parts
    if (machine.state.commands > 0 && !faultModel.isByzantine) {
      quarantine.markCopy()
      this.gate.requireNewConfirmation()
      this.likelySince = undefined
      this.requests.markUnsettled()
      this.requests.skipPause()
    }

    this.requests.checkSoon()
    this.judgeAlarm.soon()
    signals.progressed.emit()
  }

  /**
   * Removes the copy mark if a majority has agreed on a state at or after the snapshot's index. That agreement shows
   * that the snapshot held no disputed state, and this member has computed everything after it by itself.
   *
   * This runs as soon as reports are applied. During a replay, newer reports would replace them before `judge` runs.
   */
  private unmarkCopyIfAgreed(): void {
    const { member, quarantine } = this.parts
    if (!quarantine.isCopy) return

    const { snapshot, committedMembership } = member.status
    const later = this.reports.filter(({ index }) => index >= (snapshot?.index ?? 0))
    if (hasAgreedMajority(later, committedMembership.voters)) quarantine.unmarkCopy()
  }

  // Judging the reports

  /** Compares the reports in the log with this member's digest. Runs whenever either of them changes. */
  private judge(): void {
    const { member, machine, reporter } = this.parts
    const { self, status } = member
    const { voters } = status.committedMembership
    const { own } = reporter
    this.lastJudgedReports = machine.state.schedule.reports

    // The log may have reports of this member on a state that it has since thrown away, in a repair or at a restart.
    // Those say nothing about its present state, so they are left out.
    const { discardedThrough } = this.gate
    const reports = this.reports.filter((report) => report.member !== self || report.index > discardedThrough)
    const difference = findDifference(reports, self, own, voters)
    const tally = own && tallyOf(reports, self, own, voters)

    // A member that differs must halt. If its peers still need it for a moment, for example to get its report, it
    // checks again after `retryMs`. `isUnproven` means that it has served no call with this state.
    if (difference !== undefined) {
      if (!this.divergedHalt.mustWait(difference, tally))
        return member.enter(() => this.divergedHalt.haltForDifference(difference, tally, this.gate.isUnproven))
      this.judgeAlarm.after(retryMs)
    }

    if (own !== undefined && tally !== undefined) member.enter(() => this.actOnTally(own, tally))
    // Under PBFT, a faulty member can prevent a confirmation, so the gate also opens after a timeout.
    this.gate.openIfByzantineWaitIsOver()
  }

  /** Confirms or disputes this member's state, as the reports suggest, and decides whether to ask again. */
  private actOnTally(own: ComputedReport, tally: Tally): void {
    const { quarantine, faultModel } = this.parts
    const { voters: voterCount, same, different, logged: ownReportInLog } = tally
    const faultyMax = faultModel.witnesses(voterCount) - 1
    const finding = findingOf(tally, faultyMax)

    const isConfirmed = finding === 'confirmed' || (finding === 'likely' && this.hasWaitedForObjections())
    if (finding === 'confirmed' || finding === 'disputed') this.likelySince = undefined

    if (isConfirmed) this.confirm(own, tally)
    else if (finding === 'disputed') this.dispute(own, tally)

    // Stop asking once a majority has reported on this state, and the log has this member's matching report. A member
    // in doubt must go on asking until it gets a comparison that is recent enough to end the doubt.
    const isRecentEnough = quarantine.doubt === undefined || this.gate.isRecent(own.index)
    const hasMajorityReported = 2 * (same.length + different.length) > voterCount
    if (isRecentEnough && ownReportInLog === 'same' && hasMajorityReported) this.requests.markSettled(own.commands)

    this.requests.checkSoon()
  }

  /** Whether the voters that have not reported have had an election timeout to object. If not, sets the alarm. */
  private hasWaitedForObjections(): boolean {
    const { member } = this.parts
    this.likelySince ??= member.now()
    const until = this.likelySince + member.electionTimeout
    if (member.now() >= until) return true

    this.judgeAlarm.at(until)
    return false
  }

  private confirm({ index, commands }: ComputedReport, { different }: Tally): void {
    const { member, machine, signals } = this.parts
    this.sharedCommands = commands
    this.sharedAt = member.now()

    // Members that differ will be repaired. Take a snapshot for them, because a replay of the log would only repeat the
    // commands that they could not reproduce.
    if (different.length > 0) machine.requestSnapshot(index)

    this.gate.confirm(index)
    signals.progressed.emit()
  }

  /** Suspends calls, because a peer has another state and no majority has decided between the two. */
  private dispute({ index, isCopy }: ComputedReport, { different }: Tally): void {
    const { quarantine, signals, log } = this.parts
    // A late objection may arrive after the copy mark was removed, so the mark is set again.
    if (isCopy) quarantine.markCopy()
    if (quarantine.doubt !== undefined) return

    this.gate.dispute(index)
    signals.progressed.emit()

    const names = different.map(nameIn).join(', ')
    log.error(
      `this member’s state at index ${index} differs from that of ${names}: waiting for a majority${this.hint()}`,
    )
  }
}
