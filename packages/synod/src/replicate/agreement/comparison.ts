import type { FaultModel, Index, Logger } from '../../core/index.ts'
import { extraSumsKeeperOf, type Digest, type ReplicatedMachine } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../alarm.ts'
import type { CatchUp } from '../catch-up.ts'
import type { LocalMember } from '../local-member.ts'
import { nameIn } from '../names.ts'
import type { Signals } from '../signals.ts'
import type { ReplicaState } from '../states.ts'
import type { Hints } from './hints.ts'
import { LoggedReports } from './logged-reports.ts'
import type { OutcomeGuard } from './outcome-guard.ts'
import type { Quarantine } from './quarantine.ts'
import type { ComputedReport, Reporter } from './reporter.ts'
import { findDifference, findingOf, hasAgreedMajority, tallyOf, type Difference, type Tally } from './tally.ts'

interface ComparisonParts {
  readonly member: Pick<
    LocalMember,
    'self' | 'status' | 'applied' | 'electionTimeout' | 'peersRespondTo' | 'now' | 'alarm' | 'enter' | 'submit'
  >
  readonly machine: Pick<ReplicatedMachine, 'state' | 'digests' | 'hasSaved' | 'requestSnapshot'>
  readonly guard: Pick<OutcomeGuard, 'discardedThrough' | 'awaitsVerdict' | 'discardReports'>
  readonly quarantine: Quarantine
  readonly reporter: Reporter
  readonly catchUp: Pick<CatchUp, 'isComplete'>
  readonly hints: Pick<Hints, 'text'>
  readonly state: ReplicaState
  readonly signals: Signals
  readonly faultModel: FaultModel
  readonly log: Logger
}

/**
 * How long a member whose state differs puts off its stop. Meanwhile its report may reach the log, and the members may
 * vote on a rejected command. Such a verdict names the command, and lets a restart repair the state.
 */
const verdictTimeoutMs = 3000
/** How long the leader leaves a state uncompared, at most. The others wait longer, so that usually only one asks. */
const intervalMs = 1000
/** The interval grows with the size of the state: by one millisecond for this many characters that a digest reads. */
const lengthPerMs = 250
/** Replaces `lengthPerMs` while this member serves no calls. Its peers then compute their digests at full speed. */
const urgentLengthPerMs = 10_000
/**
 * A Byzantine member can displace the others' reports with its own. Under PBFT, a restarted member therefore waits only
 * this many election timeouts for its confirmation.
 */
const byzantineElectionTimeouts = 5

/** As a value of `neededSince`, it makes a comparison due without an interval. */
const atOnce = -Infinity

const replayRemedy =
  'This member had another state there before it restarted: start it with the previous code and Synod release. If ' +
  'neither has changed, use `repairFromPeers`, or `backupFromDirectory` if no majority is intact'
const rollbackRemedy =
  'This member has served no calls since it started, and has not saved that state: start it with the previous code. If ' +
  'the code has not changed, use `repairFromPeers`'

/**
 * Compares this member's state with those of the others, and halts the member if it differs from the majority. That
 * happens if `apply` is not deterministic, mutates a state, or is a version that treats commands differently.
 *
 * 1. Asking. A member puts a `compare` note into the log. It keeps asking until a majority has taken part in a
 *    comparison of its current state, so an idle cluster is silent.
 * 2. Reporting. Each member's `Reporter` computes a digest of the state at that index, and logs it as a _report_.
 * 3. Judging. This class counts the reports (tally.ts), and confirms, disputes or stops this member.
 *
 * A _doubt_ keeps the member from serving calls until a majority confirms its state. A _copy_ is a state that came from
 * a peer's snapshot, and so agrees with that peer even if both are wrong. `Quarantine` keeps both across restarts.
 */
export class Comparison {
  /** The number of commands in the newest state that a majority is known to share, and when that became known. */
  sharedCommands = 0
  sharedAt: number | undefined
  private readonly parts: ComparisonParts
  private readonly reports: LoggedReports
  private readonly asking: Alarm
  private readonly judging: Alarm
  /** The reports as they were when `judge` last ran. New ones replace the array. */
  private judged: readonly Digest[] | undefined
  /** Since when a majority that rests on a copy has had this member's state, without an objection. */
  private likelySince: number | undefined
  /** When this member first found that its state differs. */
  private differsSince: number | undefined
  /** The newest comparison without a majority, and when this member learned of it. */
  private split: { readonly index: Index; readonly since: number } | undefined
  /** The number of commands in the newest state for which this member need not ask for another comparison. */
  private settledCommands: number | undefined
  /** Since when this member has needed a comparison without asking for one. */
  private neededSince: number | undefined
  private isAsking = false
  /** Whether this member has not served yet with the state that it started with, or that a snapshot has given it. */
  private isUnproven = true
  /** When the replica entered the state `comparing`. Infinity in any other state. */
  private comparingSince = Infinity
  /**
   * Only a comparison after this index can end a doubt. It is Infinity until the member has caught up, so that no old
   * comparison in the log ends one.
   */
  private doubtedThrough: Index = Infinity

  constructor(parts: ComparisonParts) {
    const { member, machine, reporter, state, signals } = parts
    this.parts = parts
    this.reports = new LoggedReports(member, machine.state, signals)
    this.asking = member.alarm(() => this.askIfDue())
    this.judging = member.alarm(() => this.judge())

    signals.noteDecided.on(({ index, note }) => {
      if (note.type === 'compare') machine.digests.request(index, note.isUrgent)
    })
    signals.applied.on(() => this.applied())
    // Snapshots count only after `opened`. Before that, the member loads its own.
    signals.opened.on(() => {
      signals.ticked.on(() => this.noteAdoptedSnapshot())
      signals.replaced.on(() => this.receivedSnapshot())
    })
    signals.contradicted.on(({ message, isSaved }) => this.contradicted(message, isSaved))
    signals.statusChanged.on(this.judging.soon)
    signals.progressed.on(this.asking.soon)
    state.changed.on(() => this.stateChanged())

    reporter.computed.on(() => {
      // Whoever asked for this comparison will also ask for the next one, so the interval starts over.
      if (this.neededSince !== atOnce) this.neededSince = undefined
      this.judge()
    })
    reporter.caughtUp.on((index) => (this.doubtedThrough = Math.min(this.doubtedThrough, index)))
    // Even if this member needs no further comparison, two peers that differ may wait for its report.
    reporter.lost.on(() => this.unsettle())
  }

  /** The state that the replica must be in for lack of a confirmation, if any. */
  get doubt(): 'comparing' | 'disputed' | 'repairing' | undefined {
    const { quarantine, machine } = this.parts
    if (quarantine.doubt !== undefined && this.peersRespond)
      return quarantine.doubt === 'repairing' ? 'repairing' : 'disputed'

    const { rules, commands } = machine.state
    return this.isUnproven && rules.comparisonOnRequest && commands > 0 ? 'comparing' : undefined
  }

  /** Returns likely causes, to append to a message about a divergence. */
  hint(): string {
    return this.parts.hints.text()
  }

  /** Whether a comparison with the peers is still to confirm the state after this number of commands. */
  isPendingFor(commands: number): boolean {
    const { self, status } = this.parts.member
    const hasPeers = status.committedMembership.voters.some((voter) => voter !== self)
    return commands > this.sharedCommands && hasPeers && this.peersRespond
  }

  /**
   * Whether the peers report a digest when a `compare` note asks for one. Releases without that note compare only at
   * fixed counts of commands, and reports for other indexes would displace theirs.
   */
  private get peersRespond(): boolean {
    const { member, machine } = this.parts
    // At a cluster level with `comparisonOnRequest`, every running member responds, whatever it has published.
    return machine.state.rules.comparisonOnRequest || member.peersRespondTo('compare')
  }

  // Events

  private applied(): void {
    if (this.parts.machine.state.schedule.reports !== this.judged) {
      this.reviewCopy()
      this.judging.soon()
    }
    if (this.neededSince === undefined && !this.isAsking) this.asking.soon()
  }

  private stateChanged(): void {
    const { state, member } = this.parts
    if (state.allows.calls) this.isUnproven = false

    this.comparingSince = state.name === 'comparing' ? member.now() : Infinity
    if (state.name !== 'comparing') return

    this.neededSince = atOnce
    this.asking.soon()
    this.judging.soon()
  }

  /**
   * Marks the state as a copy as soon as the engine has a peer's snapshot, before the machine installs it. Otherwise, a
   * member that stops in between would take that snapshot for its own at the next start.
   */
  private noteAdoptedSnapshot(): void {
    const { member, quarantine, faultModel } = this.parts
    const isAdopted = (member.status.snapshot?.index ?? 0) > member.applied
    if (isAdopted && !faultModel.isByzantine) quarantine.markCopy()
  }

  /** Treats a peer's snapshot as an unconfirmed copy. Under PBFT that is needless, as several members vouch for it. */
  private receivedSnapshot(): void {
    const { machine, quarantine, faultModel, signals } = this.parts
    const { rules, commands } = machine.state

    if (rules.comparisonOnRequest && commands > 0 && !faultModel.isByzantine) {
      quarantine.markCopy()
      this.isUnproven = true
      this.doubtedThrough = Infinity
      this.likelySince = undefined
      this.settledCommands = undefined
      this.neededSince = atOnce
    }

    this.asking.soon()
    this.judging.soon()
    signals.progressed.emit()
  }

  /**
   * Stops counting the state as a copy if a majority has agreed at or after the snapshot's index. The snapshot then
   * held no disputed state, and this member has computed the rest by itself. A replay passes quickly over such reports,
   * so this cannot wait for `judge`.
   */
  private reviewCopy(): void {
    const { member, quarantine } = this.parts
    if (!quarantine.isCopy) return

    const { snapshot, committedMembership } = member.status
    const later = this.reports.all().filter(({ index }) => index >= (snapshot?.index ?? 0))
    if (hasAgreedMajority(later, committedMembership.voters)) quarantine.unmarkCopy()
  }

  /** Makes this member ask for another comparison, even if its state has not changed. */
  private unsettle(): void {
    this.settledCommands = undefined
    this.asking.soon()
  }

  /**
   * Halts because the `OutcomeGuard` has found a wrong outcome. If that is saved, the member needs a repair to start.
   */
  private contradicted(why: string, isSaved: boolean): void {
    const { quarantine } = this.parts
    const reason = { code: 'diverged', message: why + this.hint() } as const

    if (isSaved) quarantine.stop(reason)
    else quarantine.halt(reason)
  }

  // Asking for a comparison

  /** Whether a part of the state cannot be compared until a `compare` note resets its checksum. */
  private get lacksRunningSum(): boolean {
    return extraSumsKeeperOf(this.parts.machine.state.storage)?.lacksRunningSum === true
  }

  private get needsComparison(): boolean {
    const { machine, quarantine, state } = this.parts
    const { commands, version, storage } = machine.state
    // The comparisons that others ask for do not reset the checksum.
    if (this.lacksRunningSum && this.peersRespond) return true
    if (state.name === 'comparing') return true

    // Before the first command, a state in memory is rebuilt at each start, so its definition may still change.
    const hasState = commands > 0 || (storage.files !== undefined && version > 0) || quarantine.doubt !== undefined
    return hasState && commands !== this.settledCommands
  }

  private askIfDue(): void {
    const { member, machine, reporter, catchUp, state } = this.parts
    if (this.isAsking) return
    if (!catchUp.isComplete || !this.needsComparison) {
      this.neededSince = undefined
      return
    }

    const now = member.now()
    this.neededSince ??= now

    // A new request would discard the digest in progress.
    if (machine.digests.isComputing) return

    const digestMs = (reporter.own?.length ?? 0) / (state.allows.calls ? lengthPerMs : urgentLengthPerMs)
    const interval = Math.min(intervalMs, member.electionTimeout) + digestMs
    const due = this.neededSince + (member.status.leading ? interval : 2 * interval)
    if (now >= due) void this.ask()
    else this.asking.at(due)
  }

  private async ask(): Promise<void> {
    const { member, reporter, state } = this.parts
    this.isAsking = true
    this.neededSince = undefined

    // A member that lags may find in the log the comparison that it needs.
    const isDue = (await reporter.catchUp()) && this.needsComparison && this.peersRespond
    if (isDue) await member.submit({ type: 'compare', resetsSum: this.lacksRunningSum, isUrgent: !state.allows.calls })

    this.isAsking = false
    this.asking.soon()
  }

  // Judging the reports

  /** Compares the reports in the log with this member's digest. Runs whenever either of them changes. */
  private judge(): void {
    const { member, machine, guard, quarantine, reporter } = this.parts
    const { self, status } = member
    const { voters } = status.committedMembership
    const { own } = reporter
    this.judged = machine.state.schedule.reports

    // This member's own old reports may describe a state that it has since discarded, so they are left out.
    const discardedThrough = quarantine.doubt === 'repairing' ? this.doubtedThrough : guard.discardedThrough
    const reports = this.reports.all().filter((report) => report.member !== self || report.index > discardedThrough)
    const difference = findDifference(reports, self, own, voters)
    const tally = own && tallyOf(reports, self, own, voters)

    if (difference !== undefined) {
      if (!this.waitsBeforeStop(difference, tally)) return member.enter(() => this.stop(difference, tally))
      this.judging.after(retryMs)
    }

    if (own !== undefined && tally !== undefined) member.enter(() => this.follow(own, tally))
    this.limitByzantineWait()
  }

  /** Acts on a comparison that has not stopped this member. */
  private follow(own: ComputedReport, tally: Tally): void {
    const { quarantine, faultModel } = this.parts
    const { voters, same, different, logged } = tally
    const finding = findingOf(tally, faultModel.witnesses(voters) - 1)

    const isConfirmed = finding === 'confirmed' || (finding === 'likely' && this.hasWaitedForObjections())
    if (finding === 'confirmed' || finding === 'disputed') this.likelySince = undefined

    if (isConfirmed) this.confirm(own, tally)
    else if (finding === 'disputed') this.dispute(own, tally)

    const isCurrent = quarantine.doubt === undefined || own.index > this.doubtedThrough
    const hasMajorityReported = 2 * (same.length + different.length) > voters
    if (isCurrent && logged === 'same' && hasMajorityReported) this.settledCommands = own.commands

    this.asking.soon()
  }

  /** Whether the voters that have not reported have had an election timeout to object. If not, sets the alarm. */
  private hasWaitedForObjections(): boolean {
    const { member } = this.parts
    this.likelySince ??= member.now()
    const until = this.likelySince + member.electionTimeout
    if (member.now() >= until) return true

    this.judging.at(until)
    return false
  }

  private confirm({ index, commands }: ComputedReport, { different }: Tally): void {
    const { member, machine, guard, quarantine, signals, log } = this.parts
    this.sharedCommands = commands
    this.sharedAt = member.now()

    // The repair of the others must get this state, and not the commands that they could not reproduce.
    if (different.length > 0) machine.requestSnapshot(index)

    if (index > this.doubtedThrough) {
      if (quarantine.doubt === 'repairing') guard.discardReports(this.doubtedThrough)
      if (quarantine.doubt !== undefined) log.info('a majority has confirmed this member’s state')
      quarantine.confirm()
      this.isUnproven = false
    }
    signals.progressed.emit()
  }

  /** Suspends calls, because a peer has another state and no majority has decided between the two. */
  private dispute({ index, isCopy }: ComputedReport, { different }: Tally): void {
    const { quarantine, signals, log } = this.parts
    // The objection may have come only after this member had stopped waiting for one.
    if (isCopy) quarantine.markCopy()
    if (quarantine.doubt !== undefined) return

    this.doubtedThrough = index - 1
    quarantine.suspect()
    signals.progressed.emit()

    const names = different.map(nameIn).join(', ')
    log.error(
      `this member’s state at index ${index} differs from that of ${names}: waiting for a majority${this.hint()}`,
    )
  }

  /** Under PBFT, lets the member serve if its confirmation takes longer than `byzantineElectionTimeouts`. */
  private limitByzantineWait(): void {
    const { member, reporter, faultModel, signals, log } = this.parts
    if (!faultModel.isByzantine) return

    const digestMs = (reporter.own?.length ?? 0) / lengthPerMs
    const until = this.comparingSince + byzantineElectionTimeouts * member.electionTimeout + digestMs
    if (member.now() < until) return this.judging.at(until)

    log.warn('the members have not completed a comparison in time: this member serves without one')
    this.isUnproven = false
    signals.progressed.emit()
  }

  // Stopping

  /**
   * Whether a member that differs must keep running for now, without serving calls. It waits for its report to reach
   * the log, because only then do the peers prepare a snapshot for its repair. It also waits for open votes on
   * commands.
   */
  private waitsBeforeStop({ type, index }: Difference, tally: Tally | undefined): boolean {
    const { member, guard, quarantine } = this.parts
    const now = member.now()
    this.differsSince ??= now

    // In a split, every member stops. The peers must first learn from a heartbeat that the last report is committed.
    const stopsAll = type === 'split' && this.peersRespond
    if (stopsAll && now < this.splitSince(index, now) + member.electionTimeout) return true

    const isUnreported = tally !== undefined && tally.logged === undefined && 2 * tally.different.length > tally.voters
    const awaitsReport = isUnreported && quarantine.doubt !== 'repairing' && this.peersRespond
    return (awaitsReport || guard.awaitsVerdict) && now < this.differsSince + verdictTimeoutMs
  }

  /** Each comparison has its own wait, because a peer judges only the newest one in which it takes part. */
  private splitSince(index: Index, now: number): number {
    if (this.split?.index !== index) this.split = { index, since: now }
    return this.split.since
  }

  /**
   * Halts the member as diverged. Usually it then needs a repair to start again. But if the wrong state has not reached
   * the disk, and is due to this start, the member may restart with the previous code and be compared again.
   */
  private stop(difference: Difference, tally: Tally | undefined): void {
    const { member, machine, guard, quarantine } = this.parts
    const message = differenceMessage(difference) + this.hint()

    // If this member's own report in the log differs from its digest, the state has changed in the restart.
    const isOnlyReplay = tally?.logged === 'different'
    const hasNeverServed = this.isUnproven && difference.type === 'outvoted' && quarantine.doubt !== 'repairing'
    if (machine.hasSaved || !(isOnlyReplay || hasNeverServed)) return quarantine.stop({ code: 'diverged', message })

    // The next start must not take this run's reports for its own.
    if (!isOnlyReplay) guard.discardReports(member.applied)
    quarantine.suspect()
    quarantine.halt({ code: 'diverged', message: `${message}. ${isOnlyReplay ? replayRemedy : rollbackRemedy}` })
  }
}

function differenceMessage({ type, index }: Difference): string {
  const finding =
    type === 'outvoted'
      ? `its state at index ${index} differs from the majority’s`
      : `no majority of the members has the same state at index ${index}`
  return (
    `${finding}: check that \`apply\` is deterministic, leaves old states unchanged, and treats the commands in the ` +
    'log as its previous version did'
  )
}
