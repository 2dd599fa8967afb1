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
 * How long a member whose state differs may put off its halt. Meanwhile its report may reach the log, and the members
 * may finish a vote on a command at which `apply` has thrown. If that command is the cause of the difference, the vote
 * identifies it, and a restart is enough to repair the state.
 */
const verdictTimeoutMs = 3000
/**
 * The longest pause before the leader asks for a comparison. Followers pause twice as long, so usually only one asks.
 */
const pauseMaxMs = 1000
/** A large state takes longer to digest, so the pause grows by a millisecond for this many characters of state. */
const lengthPerMs = 250
/** Replaces `lengthPerMs` while this member serves no calls. Its peers then compute their digests at full speed. */
const urgentLengthPerMs = 10_000
/**
 * Under PBFT, a faulty member can push the others' reports out of the state with its own, so a confirmation may never
 * come. A restarted member therefore waits for one only this many election timeouts.
 */
const byzantineElectionTimeouts = 5

/** A time infinitely long ago. A pause that began then is over, so the next comparison is due at once. */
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
 * A comparison has three steps:
 *
 * 1. Asking. A member puts a `compare` note into the log. It keeps asking until a majority has taken part in a
 *    comparison of its current state, so an idle cluster is silent.
 * 2. Reporting. Each member's `Reporter` computes a _digest_, a checksum of the state at the note's index. It keeps the
 *    newest digest as `reporter.own`, and puts it into the log, where it is called a _report_.
 * 3. Judging. This class counts the reports that agree and disagree with `reporter.own` (a `Tally`). The result is:
 *    - _confirmed_ if a majority has the same state. The member may serve calls.
 *    - _disputed_ if a peer has another state, and no majority has decided. The member suspends calls.
 *    - a `Difference` if a majority has another state (`outvoted`), or no state has a majority (`split`). The member
 *      halts.
 *
 * `Quarantine` remembers three facts across restarts:
 *
 * - A _doubt_: the state was disputed, or is being repaired. The member serves no calls until a majority confirms it.
 * - A _copy_: the state came from a peer's snapshot. It agrees with that peer even if both are wrong. So a majority
 *   that needs copies makes the state only _likely_ to be right, and the silent voters get some time to object.
 * - That the state is wrong. `quarantine.haltUntilRepaired` records this and halts the member, which then cannot start
 *   without a repair. `quarantine.halt` only halts it.
 *
 * Some behavior depends on `rules.comparisonOnRequest`. That rule is on once the whole cluster has been upgraded to a
 * release that understands `compare` notes.
 */
export class Comparison {
  /** The number of commands in the newest state that a majority is known to share. */
  sharedCommands = 0
  /** When a majority last confirmed this member's state. */
  sharedAt: number | undefined
  private readonly parts: ComparisonParts
  private readonly reports: LoggedReports

  // Whether the member may serve

  /** True after a start, and after a peer's snapshot, until the state is confirmed or the member begins to serve. */
  private isUnproven = true
  /** When the replica entered the state `comparing`. Infinity in any other state. */
  private comparingSince = Infinity
  /**
   * Only a comparison after this index can end a doubt, or prove the state. It is Infinity until the member has caught
   * up, so that the old comparisons in a replayed log do not count.
   */
  private doubtedThrough: Index = Infinity

  // Asking

  private readonly askAlarm: Alarm
  /** The state's number of commands in the last complete comparison. While it is unchanged, there is no need to ask. */
  private settledCommands: number | undefined
  /** When the pause before the next request began. Undefined if no pause is running. */
  private pauseBeganAt: number | undefined
  private isAsking = false

  // Judging

  private readonly judgeAlarm: Alarm
  /** The array of reports that `judge` last saw. A new report replaces the array, so `!==` detects it. */
  private lastJudgedReports: readonly Digest[] | undefined
  /** When the state was first found to be likely, which begins the wait for objections. */
  private likelySince: number | undefined
  /** When this member first found a `Difference`. */
  private differsSince: number | undefined
  /** The newest comparison that ended in a split, and when this member learned of it. */
  private split: { readonly index: Index; readonly since: number } | undefined

  constructor(parts: ComparisonParts) {
    const { member, machine, reporter, state, signals } = parts
    this.parts = parts
    this.reports = new LoggedReports(member, machine.state, signals)
    this.askAlarm = member.alarm(() => this.askIfDue())
    this.judgeAlarm = member.alarm(() => this.judge())

    signals.noteDecided.on(({ index, note }) => {
      if (note.type === 'compare') machine.digests.request(index, note.isUrgent)
    })
    signals.applied.on(() => this.onEntriesApplied())
    // A snapshot that is loaded before `opened` is the member's own. Only later ones come from a peer.
    signals.opened.on(() => {
      signals.ticked.on(() => this.noteAdoptedSnapshot())
      signals.replaced.on(() => this.onSnapshotInstalled())
    })
    signals.contradicted.on(({ message, isSaved }) => this.contradicted(message, isSaved))
    signals.statusChanged.on(this.judgeAlarm.soon)
    signals.progressed.on(this.askAlarm.soon)
    state.changed.on(() => this.onStateChanged())

    reporter.computed.on(() => {
      // A comparison has just taken place, whoever asked for it. So the pause starts over, unless the next is urgent.
      if (this.pauseBeganAt !== atOnce) this.pauseBeganAt = undefined
      this.judge()
    })
    reporter.caughtUp.on((index) => (this.doubtedThrough = Math.min(this.doubtedThrough, index)))
    // Even if this member needs no further comparison, two peers that differ may wait for its report.
    reporter.lost.on(() => this.askAgain())
  }

  /** The state that the replica must stay in until a majority confirms its data, or undefined if it may serve. */
  get requiredState(): 'comparing' | 'disputed' | 'repairing' | undefined {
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
   * Whether the peers report a digest when a `compare` note asks for one. A peer with an older release does not. It
   * reports only at fixed counts of commands, and reports for other indexes would push its own out of the state.
   */
  private get peersRespond(): boolean {
    const { member, machine } = this.parts
    // Without the rule, this depends on the features that each peer has announced. With it, all peers respond.
    return machine.state.rules.comparisonOnRequest || member.peersRespondTo('compare')
  }

  // Events

  private onEntriesApplied(): void {
    if (this.parts.machine.state.schedule.reports !== this.lastJudgedReports) {
      this.unmarkCopyIfAgreed()
      this.judgeAlarm.soon()
    }
    if (this.pauseBeganAt === undefined && !this.isAsking) this.askAlarm.soon()
  }

  private onStateChanged(): void {
    const { state, member } = this.parts
    if (state.allows.calls) this.isUnproven = false

    this.comparingSince = state.name === 'comparing' ? member.now() : Infinity
    if (state.name !== 'comparing') return

    this.pauseBeganAt = atOnce
    this.askAlarm.soon()
    this.judgeAlarm.soon()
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
    const { rules, commands } = machine.state

    if (rules.comparisonOnRequest && commands > 0 && !faultModel.isByzantine) {
      quarantine.markCopy()
      this.isUnproven = true
      this.doubtedThrough = Infinity
      this.likelySince = undefined
      this.settledCommands = undefined
      this.pauseBeganAt = atOnce
    }

    this.askAlarm.soon()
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
    const later = this.reports.all().filter(({ index }) => index >= (snapshot?.index ?? 0))
    if (hasAgreedMajority(later, committedMembership.voters)) quarantine.unmarkCopy()
  }

  /** Makes this member ask for another comparison, even if its state has not changed. */
  private askAgain(): void {
    this.settledCommands = undefined
    this.askAlarm.soon()
  }

  /**
   * Halts because this member has applied a command that must be rejected, or the reverse. If the wrong state is
   * already on disk (`isSaved`), the member cannot start again without a repair.
   */
  private contradicted(why: string, isSaved: boolean): void {
    const { quarantine } = this.parts
    const reason = { code: 'diverged', message: why + this.hint() } as const

    if (isSaved) quarantine.haltUntilRepaired(reason)
    else quarantine.halt(reason)
  }

  // Asking for a comparison

  /**
   * Some storages update a checksum with each write, instead of reading all their data for a digest. This is true if
   * that running checksum is missing. It starts again at a `compare` note with `resetsSum`.
   */
  private get lacksRunningSum(): boolean {
    return extraSumsKeeperOf(this.parts.machine.state.storage)?.lacksRunningSum === true
  }

  private get needsComparison(): boolean {
    const { machine, quarantine, state } = this.parts
    const { commands, version, storage } = machine.state
    // This member must ask by itself, because the notes of other members do not have `resetsSum`.
    if (this.lacksRunningSum && this.peersRespond) return true
    if (state.name === 'comparing') return true

    // A state in memory is not compared before its first command. Until then it is rebuilt from the machine's
    // definition at each start, and that definition may still change. A state in files persists from its first version
    // on.
    const hasState = commands > 0 || (storage.files !== undefined && version > 0) || quarantine.doubt !== undefined
    return hasState && commands !== this.settledCommands
  }

  private askIfDue(): void {
    const { member, machine, reporter, catchUp, state } = this.parts
    if (this.isAsking) return
    if (!catchUp.isComplete || !this.needsComparison) {
      this.pauseBeganAt = undefined
      return
    }

    const now = member.now()
    this.pauseBeganAt ??= now

    // A new request would discard the digest in progress.
    if (machine.digests.isComputing) return

    const digestMs = (reporter.own?.length ?? 0) / (state.allows.calls ? lengthPerMs : urgentLengthPerMs)
    const pauseMs = Math.min(pauseMaxMs, member.electionTimeout) + digestMs
    const due = this.pauseBeganAt + (member.status.leading ? pauseMs : 2 * pauseMs)
    if (now >= due) void this.ask()
    else this.askAlarm.at(due)
  }

  private async ask(): Promise<void> {
    const { member, reporter, state } = this.parts
    this.isAsking = true
    this.pauseBeganAt = undefined

    // Catch up first, because the rest of the log may already contain the comparison that this member needs.
    const isDue = (await reporter.catchUp()) && this.needsComparison && this.peersRespond
    if (isDue) await member.submit({ type: 'compare', resetsSum: this.lacksRunningSum, isUrgent: !state.allows.calls })

    this.isAsking = false
    this.askAlarm.soon()
  }

  // Judging the reports

  /** Compares the reports in the log with this member's digest. Runs whenever either of them changes. */
  private judge(): void {
    const { member, machine, guard, quarantine, reporter } = this.parts
    const { self, status } = member
    const { voters } = status.committedMembership
    const { own } = reporter
    this.lastJudgedReports = machine.state.schedule.reports

    // The log may have reports of this member on a state that it has since thrown away, in a repair or at a restart.
    // Those say nothing about its present state, so they are left out.
    const discardedThrough = quarantine.doubt === 'repairing' ? this.doubtedThrough : guard.discardedThrough
    const reports = this.reports.all().filter((report) => report.member !== self || report.index > discardedThrough)
    const difference = findDifference(reports, self, own, voters)
    const tally = own && tallyOf(reports, self, own, voters)

    if (difference !== undefined) {
      if (!this.waitsBeforeHalt(difference, tally)) return member.enter(() => this.haltAsDiverged(difference, tally))
      this.judgeAlarm.after(retryMs)
    }

    if (own !== undefined && tally !== undefined) member.enter(() => this.actOnTally(own, tally))
    this.serveIfByzantineWaitIsOver()
  }

  /** Confirms or disputes this member's state, as the reports suggest, and decides whether to ask again. */
  private actOnTally(own: ComputedReport, tally: Tally): void {
    const { quarantine, faultModel } = this.parts
    const { voters, same, different, logged: ownReportInLog } = tally
    // The number of voters that may be malicious, which is 0 except under PBFT.
    const faultyMax = faultModel.witnesses(voters) - 1
    const finding = findingOf(tally, faultyMax)

    const isConfirmed = finding === 'confirmed' || (finding === 'likely' && this.hasWaitedForObjections())
    if (finding === 'confirmed' || finding === 'disputed') this.likelySince = undefined

    if (isConfirmed) this.confirm(own, tally)
    else if (finding === 'disputed') this.dispute(own, tally)

    // Stop asking once a majority has reported on this state, and the log has this member's matching report. A member
    // in doubt must go on asking until it gets a comparison that is recent enough to end the doubt.
    const isRecentEnough = quarantine.doubt === undefined || own.index > this.doubtedThrough
    const hasMajorityReported = 2 * (same.length + different.length) > voters
    if (isRecentEnough && ownReportInLog === 'same' && hasMajorityReported) this.settledCommands = own.commands

    this.askAlarm.soon()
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
    const { member, machine, guard, quarantine, signals, log } = this.parts
    this.sharedCommands = commands
    this.sharedAt = member.now()

    // Members that differ will be repaired. Take a snapshot for them, because a replay of the log would only repeat the
    // commands that they could not reproduce.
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
    // The objection may arrive after the wait for objections has ended and the copy mark was removed. Put the mark
    // back.
    if (isCopy) quarantine.markCopy()
    if (quarantine.doubt !== undefined) return

    // From now on, a majority in this comparison or in a later one ends the doubt.
    this.doubtedThrough = index - 1
    quarantine.suspect()
    signals.progressed.emit()

    const names = different.map(nameIn).join(', ')
    log.error(
      `this member’s state at index ${index} differs from that of ${names}: waiting for a majority${this.hint()}`,
    )
  }

  /** Under PBFT, lets the member serve if its confirmation takes longer than `byzantineElectionTimeouts`. */
  private serveIfByzantineWaitIsOver(): void {
    const { member, reporter, faultModel, signals, log } = this.parts
    if (!faultModel.isByzantine) return

    const digestMs = (reporter.own?.length ?? 0) / lengthPerMs
    const until = this.comparingSince + byzantineElectionTimeouts * member.electionTimeout + digestMs
    if (member.now() < until) return this.judgeAlarm.at(until)

    log.warn('the members have not completed a comparison in time: this member serves without one')
    this.isUnproven = false
    signals.progressed.emit()
  }

  // Halting

  /**
   * Whether a member that differs must keep running for now. It has three reasons to wait:
   *
   * - All members must halt, and the peers do not know that yet.
   * - Its report is not in the log yet. Only that report makes the peers prepare a snapshot for its repair.
   * - The members are still voting on a command at which `apply` has thrown.
   */
  private waitsBeforeHalt({ type, index }: Difference, tally: Tally | undefined): boolean {
    const { member, guard, quarantine } = this.parts
    const now = member.now()
    this.differsSince ??= now

    // In a split, every member halts. The peers must first learn from a heartbeat that the last report is committed.
    const stopsAll = type === 'split' && this.peersRespond
    if (stopsAll && now < this.splitSince(index, now) + member.electionTimeout) return true

    const isOutvotedBeforeReporting =
      tally !== undefined && tally.logged === undefined && 2 * tally.different.length > tally.voters
    const awaitsOwnReport = isOutvotedBeforeReporting && quarantine.doubt !== 'repairing' && this.peersRespond
    return (awaitsOwnReport || guard.awaitsVerdict) && now < this.differsSince + verdictTimeoutMs
  }

  /**
   * Returns when this member first saw the split at `index`. The wait starts over for each new comparison, because a
   * peer judges only the newest one in which it takes part.
   */
  private splitSince(index: Index, now: number): number {
    if (this.split?.index !== index) this.split = { index, since: now }
    return this.split.since
  }

  /**
   * Halts the member, which usually needs a repair afterward. But the wrong state may be due only to the code with
   * which the member was last started. There are two signs of that:
   *
   * - The member's digest differs from the report that it logged for the same index before its restart.
   * - The member was outvoted before it served any call.
   *
   * If such a state has not reached the disk, the member may be restarted with the previous code, and compared again.
   */
  private haltAsDiverged(difference: Difference, tally: Tally | undefined): void {
    const { member, machine, guard, quarantine } = this.parts
    const message = differenceMessage(difference) + this.hint()

    const hasChangedInRestart = tally?.logged === 'different'
    const hasNeverServed = this.isUnproven && difference.type === 'outvoted' && quarantine.doubt !== 'repairing'
    const needsRepair = machine.hasSaved || !(hasChangedInRestart || hasNeverServed)
    if (needsRepair) return quarantine.haltUntilRepaired({ code: 'diverged', message })

    // In the second case, the report in the log may describe the wrong state, and the next start must ignore it.
    if (!hasChangedInRestart) guard.discardReports(member.applied)
    quarantine.suspect()
    const remedy = hasChangedInRestart ? replayRemedy : rollbackRemedy
    quarantine.halt({ code: 'diverged', message: `${message}. ${remedy}` })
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
