import { generationOf, isLaterPosition, membersOf, voteResult } from '../../core/index.ts'
import type { Electorate, Index, LogPosition, Milliseconds, NodeId, RecoveryStage, Term } from '../../core/index.ts'
import { manualOf } from '../base/manual.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { SelfDescription } from '../membership/self-description.ts'
import { NamedRestore } from './named-restore.ts'
import type { LogEnd, LogReport } from '../base/peer-messages.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'state' | 'engine' | 'status' | 'timers' | 'transmit'>

/** What a check concludes from the voters' reports about their logs. */
type Finding =
  /** Some voters have not reported. */
  | { readonly type: 'incomplete'; readonly missing: readonly NodeId[] }
  /** An ordinary election is possible, and would keep every entry that a voter knows to be committed. */
  | { readonly type: 'intact' }
  /** An ordinary election is impossible, or could discard a committed entry. */
  | { readonly type: 'reverted'; readonly logs: ReadonlyMap<NodeId, LogReport> }
  /** As `reverted`, but this member knows of an entry at the position `lost`, and no voter's log has got that far. */
  | { readonly type: 'damaged'; readonly lost: LogPosition }

const checksPerElectionTimeout = 4
/** A report expires after this many checks. */
const reportLifetimeChecks = 4
/**
 * A finding is _confirmed_ once this many checks in a row have made it. The reports behind the first of those checks
 * have expired by then, so a second set of reports has led to the same finding.
 */
const checksToConfirm = reportLifetimeChecks + 1
/** For this many election timeouts after a start or a sign of lost records, elections wait for missing reports. */
const reportWaitTimeouts = 10

/**
 * Decides when a cluster should recover from a _reverted majority_: most voters have lost records, for example because
 * their volumes were restored from older copies. This class is used only with the option `acceptRevertedMajority`.
 *
 * The cluster recovers through a _recovery election_, which needs every voter, and picks the best log that is left.
 * Terms are divided into large ranges, called _generations_, and such an election uses the first term of the next one.
 * So the term of an entry shows whether it was written before or after the recovery.
 *
 * While there is no leader, members tell each other what they have left of the log. Several times per election timeout,
 * `check` draws a `Finding` from these reports. It then gives the consensus engine a _stage_, which says which
 * elections this member may start:
 *
 * | finding                                 | stage     | elections that this member starts |
 * |-----------------------------------------|-----------|-----------------------------------|
 * | `intact`                                | `allowed` | ordinary ones                     |
 * | `incomplete`, while waiting for reports | `waiting` | none                              |
 * | `incomplete`, after that wait           | `allowed` | ordinary ones                     |
 * | `reverted`, not confirmed yet           | `waiting` | none                              |
 * | `reverted`, confirmed                   | `due`     | only recovery elections           |
 * | `damaged`                               | undefined | none, as it is under repair       |
 *
 * The member votes in a peer's recovery election unless the stage is undefined. "A reverted majority" in Raft's README
 * explains why all this is safe.
 *
 * If the option names a restore (see `NamedRestore`), a member to which the name is new reports that it has lost
 * records, whether or not it has noticed any loss. So the finding is `reverted` once every voter has reported. Until
 * that is confirmed, the stage is `abstaining`, without a time limit.
 */
export class Recovery {
  /** Undefined if the consent names no restore. */
  readonly restore: NamedRestore | undefined
  private readonly core: Core
  /** Each member's last report, with the value that `checkCount` had when it arrived. */
  private readonly reports = new Map<NodeId, { readonly report: LogReport; readonly receivedAtCheck: number }>()
  /** The same for the ends of their logs. */
  private readonly logEnds = new Map<NodeId, { readonly end: LogEnd; readonly receivedAtCheck: number }>()
  /** The stage that the engine was last given. */
  private stage: RecoveryStage | undefined
  /** The number of checks that were made without a leader. */
  private checkCount = 0
  /** The type of the latest finding, and how many checks in a row have made it. */
  private streak: { readonly type: Finding['type']; checks: number } | undefined
  /** The description of a finding that was logged last in this streak. */
  private loggedText: string | undefined
  /** Until this time, ordinary elections wait for missing reports. */
  private waitForReportsUntil: Milliseconds = 0
  /**
   * The generation of this member's last committed entry, as cached by `isInUnfinishedRecovery`. The engine's status
   * and the reports call the commit index `decided`.
   */
  private decidedGeneration = 0
  /** The number of checks that have found a leader, although no recovery was held for the named restore. */
  private postponedChecks = 0

  /** Returns undefined without the option `acceptRevertedMajority`. */
  static ifAccepted(core: Core, description: Pick<SelfDescription, 'recordRestore'>): Recovery | undefined {
    const consent = core.options.acceptRevertedMajority
    if (typeof consent !== 'string') return consent === true ? new Recovery(core) : undefined

    return new Recovery(core, new NamedRestore(core, consent, (name) => description.recordRestore(name)))
  }

  constructor(core: Core, restore?: NamedRestore) {
    if (core.engine.setRecovery === undefined)
      throw new TypeError('acceptRevertedMajority: this engine cannot recover from a reverted majority')

    this.core = core
    this.restore = restore
    core.timers.on('recovery', () => this.check())
  }

  /** Called when the engine has started. */
  begin(): void {
    this.restartWaitForReports()
    this.check()
  }

  private restartWaitForReports(): void {
    const { ports, options } = this.core
    this.waitForReportsUntil = ports.clock.now() + reportWaitTimeouts * options.electionTimeout
  }

  /** Called after each turn of the event loop. Once there is a leader, all earlier reports are out of date. */
  flush(): void {
    this.restore?.advance()
    if (this.core.status.leader === undefined) return

    if (this.reports.size > 0) this.reports.clear()
    if (this.logEnds.size > 0) this.logEnds.clear()
    this.streak = undefined
    this.waitForReportsUntil = 0
    if (this.mustAbstain()) this.setStage('abstaining')
    else this.setStage(this.isInUnfinishedRecovery() ? 'waiting' : undefined)
  }

  /** What keeps the cluster from recovering, as text for an operator. Undefined if nothing does. */
  get obstacle(): string | undefined {
    const type = this.streak?.type
    const isBlocked = type === 'incomplete' || type === 'damaged'
    return isBlocked ? this.loggedText : undefined
  }

  /** Whether the named restore keeps this member out of ordinary elections. */
  private mustAbstain(): boolean {
    // The first test spares a running cluster the list of electors.
    return this.restore?.isNew === true && this.restore.demandsRecovery(this.electors)
  }

  /**
   * Whether a recovery election has taken place, but this member has committed no entry of the new generation yet. The
   * member may then lack entries that only the winner has, and an ordinary election without the winner would lose them.
   */
  private isInUnfinishedRecovery(): boolean {
    const { status } = this.core
    const generation = generationOf(status.term)
    // The remembered generation can only be too low. If it has already reached the current one, skip the lookup.
    if (this.decidedGeneration < generation) {
      this.decidedGeneration = generationOf(this.termAt(status.decided))
    }
    return this.decidedGeneration < generation
  }

  handleReport(from: NodeId, report: LogReport): void {
    this.reports.set(from, { report, receivedAtCheck: this.checkCount })
  }

  handleLogEnd(from: NodeId, end: LogEnd): void {
    this.logEnds.set(from, { end, receivedAtCheck: this.checkCount })
  }

  private check(): void {
    const { timers, options, status } = this.core
    timers.set('recovery', options.electionTimeout / checksPerElectionTimeout)
    this.restore?.advance()
    this.restore?.exchangeReports()
    if (status.leader !== undefined) return this.checkRunningCluster()

    this.checkCount++
    for (const received of [this.reports, this.logEnds]) {
      for (const [id, { receivedAtCheck }] of received) {
        if (receivedAtCheck + reportLifetimeChecks < this.checkCount) received.delete(id)
      }
    }

    if (this.restore?.isRecordedByAll(this.electors) === true) return this.withholdConsent()

    this.sendLogEnd()
    if (this.restore?.isRecorded === true && !this.canFinishRecordedRecovery()) return this.withholdConsent()

    this.sendReport()
    this.actOn(this.examineReports())
  }

  private withholdConsent(): void {
    this.streak = undefined
    this.setStage(undefined)
  }

  /**
   * A recorded name allows only one more thing: to finish its own recovery, if a crash has left the record on only some
   * voters. A quorum then has an entry of that recovery's generation, and each member with the record is intact.
   * Otherwise the voters have lost records again, which needs a new name.
   */
  private canFinishRecordedRecovery(): boolean {
    const { status } = this.core
    if (status.repairing) return false

    // The record is among the committed entries, unless the engine forgets at a restart how far those reach.
    const termOfRecord = status.remembersDecided === true ? this.termAt(status.decided) : this.ownLogEnd().term
    const isInGeneration = ({ newestTerm }: LogEnd): boolean => generationOf(newestTerm) >= generationOf(termOfRecord)
    const votes = Object.fromEntries([...this.logEnds].map(([id, { end }]) => [id, isInGeneration(end)]))
    return this.isQuorum(votes)
  }

  /**
   * A cluster may have a leader although its restore is new, if the members started on their copies before they got the
   * name. The recovery is still needed, because it raises the revision. So the leader steps down for it, but only once
   * every voter runs with the name.
   */
  private checkRunningCluster(): void {
    const { restore } = this
    const { status, engine, ports } = this.core
    if (restore?.isNew !== true || this.isInUnfinishedRecovery()) return

    if (status.leading && restore.isNewToAll(this.electors)) {
      ports.log.warn(`every voter accepts the restore "${restore.name}": stepping down for the recovery`)
      this.setStage('abstaining')
      engine.resign()
      return
    }

    // Wait before logging, because a member that is catching up may yet find the name recorded.
    this.postponedChecks++
    if (this.postponedChecks !== checksToConfirm) return
    ports.log.warn(
      `the cluster has a leader, so this member does not wait. The recovery from the restore "${restore.name}" ` +
        'takes place once every voter runs with that name. If no volume was restored, remove the setting',
    )
  }

  /** Sets the stage that follows from a finding, and logs the finding once it is confirmed. */
  private actOn(finding: Finding): void {
    // If a voter falls silent after this sign of lost records, the others should not rush into an ordinary election.
    if (finding.type === 'reverted') {
      this.restartWaitForReports()
      this.restore?.expectRecovery(finding.logs)
    }

    if (this.streak?.type !== finding.type) {
      this.streak = { type: finding.type, checks: 0 }
      this.loggedText = undefined
    }
    this.streak.checks++

    const isConfirmed = this.streak.checks >= checksToConfirm
    const stage = this.stageFor(finding, isConfirmed)
    // A damaged member withholds its vote even while reports are missing, because a candidate may have them all.
    const isDamaged = this.lostPosition() !== undefined
    if (isDamaged) this.setStage(undefined)
    else this.setStage(stage !== 'due' && this.mustAbstain() ? 'abstaining' : stage)

    if (isConfirmed) this.logIfChanged(finding)
  }

  /** Records this member's own report, and sends it to the others. */
  private sendReport(): void {
    const { status, options } = this.core
    const report: LogReport = {
      type: 'logReport',
      isRepairing: status.repairing || this.restore?.isNew === true,
      lastIndex: status.completeThrough ?? status.lastIndex,
      decided: status.decided,
      decidedTerm: this.termAt(status.decided),
      voters: status.membership.voters,
    }
    this.handleReport(options.self, report)
    this.tellPeers(report)
  }

  private sendLogEnd(): void {
    const end = this.ownLogEnd()
    this.handleLogEnd(this.core.options.self, end)
    this.tellPeers(end)
  }

  private tellPeers(message: LogReport | LogEnd): void {
    const { status, options } = this.core

    // Anyone who has reported gets a report too. It may be a voter that this member's older copy does not know yet.
    const peers = new Set([...membersOf(status.membership), ...this.reports.keys()])
    peers.delete(options.self)
    for (const peer of peers) this.core.transmit(peer, message)
  }

  private ownLogEnd(): LogEnd {
    const { status } = this.core
    const { index, term } = status.logEnd ?? { index: status.lastIndex, term: this.termAt(status.decided) }
    return { type: 'logEnd', index, term, newestTerm: status.newestTerm ?? term }
  }

  private examineReports(): Finding {
    const logs = new Map<NodeId, LogReport>()
    const missing: NodeId[] = []
    for (const id of this.electors) {
      const report = this.reports.get(id)?.report
      // A voter with another name consents to another restore.
      if (report === undefined || this.restore?.otherNameOf(id) !== undefined) missing.push(id)
      else logs.set(id, report)
    }
    if (missing.length > 0) return { type: 'incomplete', missing }

    const canElect = this.hasIntactQuorum(logs) && this.hasQuorumInGeneration(logs)
    const isIntact = canElect && !this.doMostLackCommittedEntry(logs)
    if (isIntact) return { type: 'intact' }

    const lost = this.lostPosition()
    return lost === undefined ? { type: 'reverted', logs } : { type: 'damaged', lost }
  }

  /** The groups of voters whose votes the engine needs in an election. */
  private get electorates(): readonly Electorate[] {
    const { status } = this.core
    return status.electorates ?? [status.membership]
  }

  /** The members of all `electorates`. During a membership change, they include the `outgoing` voters. */
  private get electors(): ReadonlySet<NodeId> {
    return new Set(this.electorates.flatMap(({ voters, outgoing }) => [...voters, ...outgoing]))
  }

  private isQuorum(votes: Readonly<Record<NodeId, boolean>>): boolean {
    return this.electorates.every((electorate) => voteResult(electorate, votes) === 'won')
  }

  /**
   * A damaged member consents to a recovery only if some voter's log is at least as up to date as its own once was.
   * Otherwise the cluster would continue from a voter that merely lagged, or from a deposed leader, and could discard far
   * more than the operator expects. Returns the position that no voter has reached, if there is one.
   */
  private lostPosition(): LogPosition | undefined {
    const { status, state } = this.core
    const { furthest, followsHole } = state.journalExtent
    if (status.repairThrough === undefined) return undefined

    // Either index alone may be too high. The repair's may come from a learner, if 0.5.0 has begun it, and the
    // journal's from a segment's head whose entries were never written.
    const known = { index: Math.min(status.repairThrough, furthest.index), term: furthest.term }

    // An older copy shows nothing beyond its log. That log may have a gap, but only because the member was catching up.
    const isDamaged = followsHole || known.index > status.lastIndex
    if (!isDamaged) return undefined

    const isLeftOnVoter = [...this.reports].some(([id, { report }]) => {
      // Until a voter's `logEnd` arrives, the term of its commit index is a lower bound for that of its last entry.
      const end = this.logEnds.get(id)?.end ?? { index: report.lastIndex, term: report.decidedTerm }
      return report.voters.includes(id) && !isLaterPosition(known, end)
    })
    return isLeftOnVoter ? undefined : known
  }

  /** Returns the term of a committed entry. */
  private termAt(index: Index): Term {
    return this.core.engine.snapshotAt(index).term
  }

  /**
   * Every committed entry was once on a quorum. If most voters lack one now, they must have lost records, even if they
   * lost too few to have noticed it themselves. For example, a has committed entry 100, but the logs of b and c end at
   * 98. An ordinary election between b and c would then discard a committed entry.
   */
  private doMostLackCommittedEntry(logs: ReadonlyMap<NodeId, LogReport>): boolean {
    const { voters } = this.core.status.membership
    // `logs` has only the voters' reports. A learner may also know that an entry is committed, so use all reports.
    const allReports = [...this.reports.values()].map(({ report }) => report)

    // Counting voters proves nothing while the membership is changing, or the members disagree about it.
    const hasSameVoters = allReports.every((report) => report.voters.join() === voters.join())
    const isChanging = this.electorates.some(
      (electorate) => electorate.outgoing.length > 0 || electorate.voters.join() !== voters.join(),
    )
    if (isChanging || !hasSameVoters) return false

    const committed = Math.max(...allReports.map(({ decided }) => decided))
    const holders = [...logs.values()].filter(({ lastIndex }) => lastIndex >= committed)
    // Exactly half is no proof. Three of five voters may have committed the entry, and one of the three may have been
    // removed since, which leaves two of four.
    return holders.length < voters.length / 2
  }

  /** Whether the voters that are not aware of any lost records form a quorum. Each counts as a vote in favor. */
  private hasIntactQuorum(logs: ReadonlyMap<NodeId, LogReport>): boolean {
    const votes = Object.fromEntries([...logs].map(([id, { isRepairing }]) => [id, !isRepairing]))
    return this.isQuorum(votes)
  }

  /**
   * Whether a quorum has committed an entry in the current generation. If not, the last recovery election did not get
   * its winner's log onto a quorum, and has to be repeated.
   */
  private hasQuorumInGeneration(logs: ReadonlyMap<NodeId, LogReport>): boolean {
    const { term } = this.core.status
    const isInGeneration = ({ decidedTerm }: LogReport): boolean => generationOf(decidedTerm) >= generationOf(term)
    const votes = Object.fromEntries([...logs].map(([id, report]) => [id, isInGeneration(report)]))
    return this.isQuorum(votes)
  }

  private stageFor({ type }: Finding, isConfirmed: boolean): RecoveryStage | undefined {
    switch (type) {
      case 'incomplete':
        // The missing voter may have the newest copy, which a hasty election would contradict. So wait for it: without
        // limit during an unfinished recovery, and otherwise for a while.
        if (this.isInUnfinishedRecovery()) return 'waiting'
        return this.core.ports.clock.now() < this.waitForReportsUntil ? 'waiting' : 'allowed'
      case 'intact':
        // A peer may have a later membership, and find among its own voters that a recovery is needed. With `allowed`,
        // this member can still vote in that peer's recovery election.
        return 'allowed'
      case 'reverted':
        return isConfirmed ? 'due' : 'waiting'
      case 'damaged':
        // No election can bring back lost entries. The operator has to choose a member.
        return undefined
    }
  }

  private setStage(stage: RecoveryStage | undefined): void {
    if (stage === this.stage) return
    this.stage = stage
    this.core.engine.setRecovery?.(stage)
  }

  /** Logs a finding once, and again whenever its details change, such as the list of missing voters. */
  private logIfChanged(finding: Finding): void {
    const text = this.describe(finding)
    if (text === undefined || text === this.loggedText) return
    this.loggedText = text

    const { log } = this.core.ports
    if (finding.type === 'damaged') log.error(text)
    else log.warn(text)
  }

  private describe(finding: Finding): string | undefined {
    const { disasterRecovery } = manualOf(this.core.options)

    switch (finding.type) {
      case 'incomplete':
        return this.describeWait(finding.missing)
      case 'intact':
        return undefined
      case 'reverted': {
        const ends = [...finding.logs].map(([id, { lastIndex }]) => `${id} at index ${lastIndex}`)
        const { restore } = this
        const cause =
          restore?.isNew === true ? `the voters accept the restore "${restore.name}"` : 'most voters have lost records'
        return `${cause}: electing the best log that is left (${ends.join(', ')})`
      }
      case 'damaged':
        return (
          `this member is damaged rather than reverted: its log had reached index ${finding.lost.index} in term ` +
          `${finding.lost.term}, and no voter has all entries up to there. It refuses a recovery, which would discard ` +
          `them: save what is intact on every member, and restore the newest of those or a backup (${disasterRecovery})`
        )
    }
  }

  /** Says which voters are missing, and for how long this member waits for them. */
  private describeWait(missing: readonly NodeId[]): string {
    const { restore } = this
    const voters = missing.map((id) => {
      const otherName = restore?.otherNameOf(id)
      return otherName === undefined ? id : `${id} (which has the name "${otherName}")`
    })
    const list = voters.join(', ')
    const ifVoterIsGone =
      'If one of them is gone for good, recover from the member with the newest copy instead, without this setting ' +
      `(${manualOf(this.core.options).disasterRecovery})`

    if (restore !== undefined && this.mustAbstain()) {
      return (
        `there is no leader. The recovery from the restore "${restore.name}" waits until these voters run and accept ` +
        `it too: ${list}. ${ifVoterIsGone}. If no volume was restored, start this member without the setting`
      )
    }

    const startsNoOrdinaryElection = this.core.status.repairing || this.isInUnfinishedRecovery()
    if (startsNoOrdinaryElection) {
      return (
        'there is no leader. A recovery from a reverted majority, if one is needed, waits until these voters ' +
        `run and accept it too: ${list}. ${ifVoterIsGone}`
      )
    }

    const wait =
      this.stage === 'waiting'
        ? `This member waits at most ${reportWaitTimeouts} election timeouts, and then tries an ordinary election`
        : 'This member is trying an ordinary election without them'
    return (
      `there is no leader, and these voters are down or do not accept a recovery: ${list}. ${wait}. After a restore, ` +
      'that loses the writes that only they have: to wait without limit, start every voter with ' +
      `${manualOf(this.core.options).restoreSetting} and a new NAME`
    )
  }
}
