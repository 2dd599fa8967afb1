import { generationOf, membersOf, voteResult } from '../core/index.ts'
import type { Milliseconds, NodeId, RecoveryStage } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'
import type { LogReport } from './peer-messages.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'engine' | 'status' | 'timers' | 'transmit'>

/** What the voters' reports show. */
type Finding =
  /** Some voters have not reported. */
  | { readonly type: 'incomplete'; readonly missing: readonly NodeId[] }
  /** An ordinary election is possible, and would keep every entry that a voter knows to be committed. */
  | { readonly type: 'intact' }
  /** An ordinary election is impossible, or could discard a committed entry. */
  | { readonly type: 'reverted'; readonly logs: ReadonlyMap<NodeId, LogReport> }
  /** This peer has committed an entry that contradicts one of this member's. */
  | { readonly type: 'forked'; readonly peer: NodeId }

const checksPerElectionTimeout = 4
/**
 * A report is valid for this many checks. A finding that lasts longer is confirmed, because it was then made twice,
 * from different reports.
 */
const reportChecks = 4
/** After a start or a sign of a revert, ordinary elections wait for missing reports for this many election timeouts. */
const waitTimeouts = 10

/**
 * Decides when a cluster continues from a reverted majority: most voters have lost records, for example because their
 * volumes were restored from older copies. It exists only with `acceptRevertedMajority`.
 *
 * While there is no leader, members tell each other what they have left of the log. Several times per election timeout,
 * `check` examines these reports, and sets the engine's `RecoveryStage`. The engine starts a recovery election if an
 * ordinary one would be impossible or wrong. Such an election begins a new generation, which is a range of terms above
 * all earlier ones. "A reverted majority" in Raft's README has the argument.
 */
export class Recovery {
  private readonly core: Core
  /** Each member's last report, with the value of `checks` when it arrived. */
  private readonly reports = new Map<NodeId, { readonly report: LogReport; readonly check: number }>()
  private stage: RecoveryStage | undefined
  /** The number of checks that were made without a leader. */
  private checks = 0
  /** For how many checks in a row the finding has been of this type. */
  private streak: { readonly type: Finding['type']; checks: number } | undefined
  /** Until this time, ordinary elections wait for missing reports. */
  private waitEnds: Milliseconds = 0
  /** The generation of this member's last committed entry. It is a cache for `isInUnfinishedRecovery`. */
  private decidedGeneration = 0

  constructor(core: Core) {
    if (core.engine.setRecovery === undefined)
      throw new TypeError('acceptRevertedMajority: this engine cannot recover from a reverted majority')

    this.core = core
    core.timers.on('recovery', () => this.check())
  }

  /** Called when the engine has started. */
  begin(): void {
    this.waitForAllVoters()
    this.check()
  }

  private waitForAllVoters(): void {
    const { ports, options } = this.core
    this.waitEnds = ports.clock.now() + waitTimeouts * options.electionTimeout
  }

  /** Called once per tick. Nothing that was reported before a leader appeared holds afterwards. */
  flush(): void {
    if (this.core.status.leader === undefined) return

    if (this.reports.size > 0) this.reports.clear()
    this.streak = undefined
    this.waitEnds = 0
    this.enter(this.isInUnfinishedRecovery() ? 'waiting' : undefined)
  }

  /**
   * Whether this member has entered a recovery's term, but has committed nothing since. It may then lack entries that
   * only the winner has, and an ordinary election without the winner would discard them.
   */
  private isInUnfinishedRecovery(): boolean {
    const { engine, status } = this.core
    const generation = generationOf(status.term)
    if (this.decidedGeneration < generation)
      this.decidedGeneration = generationOf(engine.snapshotAt(status.decided).term)
    return this.decidedGeneration < generation
  }

  handleReport(from: NodeId, report: LogReport): void {
    this.reports.set(from, { report, check: this.checks })
  }

  private check(): void {
    const { timers, options, status } = this.core
    timers.set('recovery', options.electionTimeout / checksPerElectionTimeout)
    if (status.leader !== undefined) return

    this.checks++
    for (const [id, { check }] of this.reports) {
      if (check + reportChecks < this.checks) this.reports.delete(id)
    }
    this.sendReport()

    const finding = this.examine()
    if (finding.type === 'reverted') this.waitForAllVoters()
    if (this.streak?.type !== finding.type) this.streak = { type: finding.type, checks: 0 }
    this.streak.checks++

    const isConfirmed = this.streak.checks > reportChecks
    this.enter(this.stageFor(finding, isConfirmed))

    const isNewlyConfirmed = this.streak.checks === reportChecks + 1
    if (isNewlyConfirmed) this.log(finding)
  }

  private sendReport(): void {
    const { engine, status, options } = this.core
    const report: LogReport = {
      type: 'logReport',
      isRepairing: status.repairing,
      lastIndex: status.lastIndex,
      decided: status.decided,
      decidedTerm: engine.snapshotAt(status.decided).term,
      voters: status.membership.voters,
    }
    this.handleReport(options.self, report)

    // A peer with a newer copy may be a voter that this member does not know yet.
    const peers = new Set([...membersOf(status.membership), ...this.reports.keys()])
    peers.delete(options.self)
    for (const peer of peers) this.core.transmit(peer, report)
  }

  private examine(): Finding {
    const { voters, outgoing } = this.core.status.membership
    const logs = new Map<NodeId, LogReport>()
    const missing: NodeId[] = []
    for (const id of new Set([...voters, ...outgoing])) {
      const report = this.reports.get(id)?.report
      if (report === undefined) missing.push(id)
      else if (this.contradicts(report)) return { type: 'forked', peer: id }
      else logs.set(id, report)
    }
    if (missing.length > 0) return { type: 'incomplete', missing }

    const canElect = this.hasIntactQuorum(logs) && this.hasQuorumInGeneration(logs)
    return canElect && !this.lacksCommittedEntry(logs) ? { type: 'intact' } : { type: 'reverted', logs }
  }

  /**
   * Whether a peer has committed other entries than this member. Committed entries are the same on all members, and
   * their terms never decrease.
   */
  private contradicts({ decided, decidedTerm }: LogReport): boolean {
    const { engine, status } = this.core
    if (decided > status.decided) return decidedTerm < engine.snapshotAt(status.decided).term

    const isStillInLog = decided >= (status.snapshot?.index ?? 0)
    return isStillInLog && engine.snapshotAt(decided).term !== decidedTerm
  }

  /**
   * A quorum once had every committed entry. If most logs lack one now, their members may have been reverted by too
   * little for the watermarks to show it. That proves nothing while the members disagree about who votes.
   */
  private lacksCommittedEntry(logs: ReadonlyMap<NodeId, LogReport>): boolean {
    const { voters, outgoing } = this.core.status.membership
    const withLearners = [...this.reports.values()].map(({ report }) => report)
    const hasSameVoters = withLearners.every((report) => report.voters.join() === voters.join())
    if (outgoing.length > 0 || !hasSameVoters) return false

    const committed = Math.max(...withLearners.map(({ decided }) => decided))
    const holders = [...logs.values()].filter(({ lastIndex }) => lastIndex >= committed)
    // A voter that was removed since may have helped to commit the entry, so a half is enough.
    return holders.length < voters.length / 2
  }

  private hasIntactQuorum(logs: ReadonlyMap<NodeId, LogReport>): boolean {
    const votes = Object.fromEntries([...logs].map(([id, { isRepairing }]) => [id, !isRepairing]))
    return voteResult(this.core.status.membership, votes) === 'won'
  }

  /** A recovery election is repeated until a quorum has its winner's log, as shown by a commit in its generation. */
  private hasQuorumInGeneration(logs: ReadonlyMap<NodeId, LogReport>): boolean {
    const { term, membership } = this.core.status
    const isInGeneration = ({ decidedTerm }: LogReport): boolean => generationOf(decidedTerm) >= generationOf(term)
    const votes = Object.fromEntries([...logs].map(([id, report]) => [id, isInGeneration(report)]))
    return voteResult(membership, votes) === 'won'
  }

  /**
   * Returns the engine's stage for a finding. `waiting` holds back elections, `allowed` permits ordinary ones, and
   * `due` starts a recovery election. With undefined, the engine takes no part in a recovery.
   */
  private stageFor({ type }: Finding, isConfirmed: boolean): RecoveryStage | undefined {
    switch (type) {
      case 'incomplete':
        // The missing voter may have the newest copy, which a hasty election would contradict.
        if (this.isInUnfinishedRecovery()) return 'waiting'
        return this.core.ports.clock.now() < this.waitEnds ? 'waiting' : 'allowed'
      case 'intact':
        // A peer that has a later membership may know better.
        return 'allowed'
      case 'reverted':
        return isConfirmed ? 'due' : 'waiting'
      case 'forked':
        return undefined
    }
  }

  private enter(stage: RecoveryStage | undefined): void {
    if (stage === this.stage) return
    this.stage = stage
    this.core.engine.setRecovery?.(stage)
  }

  private log(finding: Finding): void {
    const { log } = this.core.ports
    switch (finding.type) {
      case 'incomplete':
        return log.warn(
          'there is no leader. A recovery from a reverted majority, if one is needed, waits until these voters ' +
            `run and accept it too: ${finding.missing.join(', ')}`,
        )
      case 'intact':
        return undefined
      case 'reverted': {
        const ends = [...finding.logs].map(([id, { lastIndex }]) => `${id} at index ${lastIndex}`)
        return log.warn(`most voters have lost records: electing the best log that is left (${ends.join(', ')})`)
      }
      case 'forked':
        return log.error(
          `member ${finding.peer} has committed other entries than this member, so the cluster cannot continue ` +
            'from both: recover from one of them (docs/operate/disaster-recovery.md)',
        )
    }
  }
}
