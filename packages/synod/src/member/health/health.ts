import { membersOf, type Index, type Membership, type Milliseconds, type NodeId } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { Candidates } from './candidates.ts'
import { conditions, isHealthy, spareVoters } from './condition.ts'
import type { ClusterHealth, Condition, MemberHealth, ReportedCondition } from './condition.ts'
import { OwnHealth, type OwnFacts } from './own-health.ts'
import { PeerHealth } from './peer-health.ts'
import type { Candidacy, HealthReport } from './report.ts'

type Core = Pick<
  MemberCore,
  | 'ports'
  | 'silence'
  | 'options'
  | 'state'
  | 'status'
  | 'engine'
  | 'timers'
  | 'effects'
  | 'links'
  | 'transmit'
  | 'scheduleFlush'
  | 'hooks'
  | 'sequences'
  | 'syncTimes'
>

/** What the member's other parts tell this class. */
type Parts = OwnFacts & { candidacy(): Candidacy }

/** A query carries a survey ID. This ID marks a routine query, which is not part of any survey. */
const routineQuery = 0

/**
 * Tracks the condition of every member, and the number of failures that the cluster tolerates. Leadership transfers,
 * membership changes and the health endpoints of the host rely on it.
 *
 * Members exchange health reports in three ways:
 *
 * - Once per election timeout, a member checks itself, and sends each peer a routine query for its report.
 * - When its own condition changes, it reports that at once, without being asked.
 * - Before a risky step, it can start a _survey_. That is a query with an ID, for which the peer first syncs a journal
 *   record. The response proves that the peer's disk worked after the question was asked.
 */
export class Health {
  /** Works out this member's own condition. */
  readonly own: OwnHealth
  /** Works out each peer's condition, from its reports or its silence. */
  readonly peers: PeerHealth
  /** Each peer's track record as a possible leader. */
  readonly candidates: Candidates = new Candidates()
  /**
   * Whether members exchange health reports, as they do by default. That has no option of its own. It comes with the
   * option `watermarks`, by which members tell each other how far they have written their journals.
   *
   * Without reports, the condition of a peer is `unknown`, and no timer calls `check`: the host must do that.
   */
  readonly isShared: boolean
  /** Increases whenever a peer's condition may have changed. An observer needs to call `view` again only then. */
  revision = 0
  private readonly core: Core
  private readonly parts: Parts
  /** For each member, the ID of the latest survey that it has answered. Later surveys have higher IDs. */
  private readonly lastAnsweredSurvey = new Map<NodeId, number>()
  /** The members that have sent a survey, and whose response is waiting for this member's disk. */
  private readonly waitingForSync = new Set<NodeId>()
  /**
   * The highest index that was known to be committed at the last check. A peer's lag is measured against this, and not
   * against the current index, so that its report's time in transit does not look like lag.
   */
  private committedAtCheck: Index = 0
  private lastAnnouncedCondition: ReportedCondition = 'healthy'
  private lastLoggedProblem: string | undefined

  constructor(core: Core, parts: Parts) {
    this.core = core
    this.parts = parts
    this.own = new OwnHealth(core, parts)
    this.peers = new PeerHealth(core.ports.clock)
    this.isShared = core.options.watermarks === true
    core.timers.on('health', () => this.check())
  }

  // The current conditions

  get condition(): Condition {
    return this.own.condition
  }

  conditionOf(id: NodeId): Condition {
    if (id === this.core.options.self) return this.condition

    // Even without health reports, a peer says when its disk is full.
    if (!this.isShared) return this.peers.isFull(id) ? 'disk-full' : 'unknown'
    return this.peers.conditionOf(id)
  }

  /** The round trip to the most distant peer. A round trip below 4 ms counts as 0. */
  get longestRoundTrip(): Milliseconds {
    return Math.max(0, ...this.others.map((id) => this.core.links.roundTrip(id)))
  }

  /** A peer's leader priority is 0 until it has reported one. */
  priorityOf(id: NodeId): number {
    const { self, leaderPriority = 0 } = this.core.options
    return id === self ? leaderPriority : this.candidates.of(id).priority
  }

  /** Returns the health of the whole cluster. */
  view(): ClusterHealth {
    const { status, options, state } = this.core
    const partitioned = this.partitionedVoters()
    const conditionOf = (id: NodeId): Condition => (partitioned.includes(id) ? 'partitioned' : this.conditionOf(id))

    const lag = Math.max(0, this.own.committed - state.applied)
    const ownReport = { applied: state.applied, lag, sizeBytes: this.core.hooks.sizeBytes?.() }
    const members = membersOf(status.membership).map((id): MemberHealth => {
      const report = id === options.self ? ownReport : this.peers.reportOf(id)
      return {
        id,
        condition: conditionOf(id),
        applied: report?.applied,
        lag: report?.lag,
        sizeBytes: report?.sizeBytes,
      }
    })

    return { tolerance: this.tolerance(conditionOf), members }
  }

  /**
   * Returns how many more voters can fail before writes stop. If negative, that many are missing from a quorum.
   *
   * Some unhealthy voters, such as lagging ones, still vote. They keep the cluster working, but are not relied on to
   * survive another failure. With five voters, of which three are a quorum:
   *
   * | healthy | lagging | unreachable | tolerance |
   * |---------|---------|-------------|-----------|
   * | 5       | 0       | 0           | 2         |
   * | 4       | 1       | 0           | 1         |
   * | 2       | 3       | 0           | 0         |
   * | 2       | 0       | 3           | -1        |
   */
  private tolerance(conditionOf: (id: NodeId) => Condition): number {
    const { status } = this.core
    const spareHealthy = this.spare(status.membership, (id) => isHealthy(conditionOf(id)))
    const spareVoting = this.spare(status.membership, (id) => conditions[conditionOf(id)].votes)
    // Only healthy voters can make the result positive, and only a lack of working votes can make it negative. In the
    // table's third row, `spareHealthy` is -1 and `spareVoting` is 2, which gives 0.
    const tolerance = Math.max(spareHealthy, Math.min(0, spareVoting))

    // Voters that are cut off from the leader look healthy to each other, although none of them receives its entries.
    // So a member that knows no leader, and has lost touch with a quorum, never reports that a voter can be spared.
    const isLeaderless = status.leader === undefined && this.own.isQuorumLost
    return isLeaderless ? Math.min(0, tolerance) : tolerance
  }

  /**
   * Counts the voters for which `counts` is true, and subtracts the size of a quorum. During a membership change, the
   * old (`outgoing`) voters need a quorum too, and the lower of the two results is returned.
   */
  spare(membership: Pick<Membership, 'voters' | 'outgoing'>, counts: (id: NodeId) => boolean): number {
    return spareVoters(membership, this.core.engine.faultModel.quorum, counts)
  }

  /**
   * Picks a group of healthy voters that all reach each other, and returns the healthy voters outside it. Those must
   * not count toward the tolerance. Suppose that a leads, and reaches b and c, which cannot reach each other. The
   * cluster would not survive the failure of a, so one of b and c is returned.
   *
   * In a Byzantine cluster, nobody is returned, because a faulty member could claim that an honest one is out of reach.
   */
  private partitionedVoters(): readonly NodeId[] {
    const { membership, leader } = this.core.status
    if (this.core.engine.faultModel.isByzantine) return []

    const healthy = [...membership.voters, ...membership.outgoing].filter((id) => isHealthy(this.conditionOf(id)))
    // The group starts with the leader. The best connected voters join next, so that one badly connected voter cannot
    // keep all the others out.
    const group = healthy.filter((id) => id === leader)
    const reachableCount = (id: NodeId): number => this.peers.reachableFrom(id, healthy).length
    for (const id of healthy.toSorted((a, b) => reachableCount(b) - reachableCount(a))) {
      const isCutOff = group.some((other) => this.peers.arePartitioned(id, other))
      if (!isCutOff) group.push(id)
    }

    return healthy.filter((id) => !group.includes(id))
  }

  /**
   * Whether there is disk space for a new write. A follower considers only its own disk, and a leader also needs a
   * quorum with space. This runs for every write, so the quorum is counted only if some peer's disk is full.
   */
  get hasSpace(): boolean {
    const { status } = this.core
    if (!this.parts.space.hasSpaceHere) return false
    return !this.peers.isAnyFull || !status.leading || this.hasQuorumWithSpace(status.membership)
  }

  /** Whether the voters that have not reported a full disk form a quorum. The voter `without` is left out. */
  hasQuorumWithSpace(membership: Membership, without?: NodeId): boolean {
    if (membership.voters.length === 0) return true

    return this.spare(membership, (id) => id !== without && !this.peers.isFull(id)) >= 0
  }

  // Checks and reports

  /** Starts the periodic checks. Called when the links open, and again when the engine starts. */
  begin(): void {
    if (this.isShared) this.check()
  }

  /** Checks this member, and queries its peers. Runs once per election timeout. */
  check(): void {
    const { timers, options } = this.core
    this.revision++

    // While the leader is blocked as announced, a lack of responses says nothing about anybody's health.
    if (this.core.silence.isExpected) return timers.set('health', options.electionTimeout)

    this.own.check()

    // Test the link to the leader by asking it to confirm a read. The next check sees whether a response came.
    //
    // Without health reports, a member with a full disk skips this probe: its condition is `disk-full` in any case.
    if (this.isShared || this.parts.space.hasSpaceHere) this.parts.reads.probe()
    this.logProblem()
    if (!this.isShared) return

    timers.set('health', options.electionTimeout)
    this.committedAtCheck = this.own.committed

    this.peers.check(this.others)
    this.candidates.check(this.others, (id) => this.conditionOf(id) === 'healthy')
    this.updateAbsent()

    for (const id of this.others) this.ask(id)
  }

  /**
   * Tells `syncTimes`, which computes how long a quorum needs to sync, which members cannot be part of a quorum. A
   * voter whose disk hangs stays in the calculation. If the quorum needs that voter, its slowness is exactly what
   * matters.
   */
  private updateAbsent(): void {
    this.core.syncTimes.absent = this.others.filter((id) => {
      const condition = this.conditionOf(id)
      return !conditions[condition].votes && condition !== 'disk-stalled'
    })
  }

  /** Called when this member's sync time has changed. */
  reportSyncTime(): void {
    for (const id of this.others) this.sendSyncTime(id)
  }

  private sendSyncTime(to: NodeId): void {
    const { current, usual } = this.core.syncTimes.own
    this.core.transmit(to, { type: 'syncTime', current: Math.round(current), usual: Math.round(usual) })
  }

  /** Reports this member's condition to all peers if it has changed. Called after each turn of the event loop. */
  announce(): void {
    const { condition } = this.own
    if (condition === this.lastAnnouncedCondition || !this.isShared) return

    this.lastAnnouncedCondition = condition
    this.reportToAll()
  }

  /** Sends every peer a report that it has not asked for. */
  reportToAll(): void {
    const survey = undefined
    for (const id of this.others) this.sendReport(id, survey)
  }

  /** Asks a member for its report. To make the query part of a survey, pass a new sequence number as `survey`. */
  ask(id: NodeId, survey: number = routineQuery): void {
    const { options, state } = this.core
    if (!this.isShared || !state.runsEngine) return
    if (id === options.self) this.handleQuery(id, survey)
    else this.core.transmit(id, { type: 'healthQuery', survey })
  }

  /**
   * Whether a response to the survey is still expected from the member `id`. None is expected from a member that is
   * disconnected.
   */
  awaits(id: NodeId, survey: number): boolean {
    const canRespond = id === this.core.options.self || this.core.links.isConnected(id)
    return canRespond && (this.lastAnsweredSurvey.get(id) ?? routineQuery) < survey
  }

  /**
   * Responds to a routine query at once, and to a survey only after a sync. If this member's condition already keeps it
   * from voting, it has nothing to prove, and responds to a survey at once too.
   *
   * A survey is ignored while an earlier one from the same sender waits for the disk. The sender must then ask again.
   */
  handleQuery(from: NodeId, survey: number): void {
    if (survey === routineQuery || !conditions[this.condition].votes) {
      this.sendReport(from, survey)
      // If the sender was thought to be unreachable, it is evidently back. Ask it now instead of at the next check.
      if (this.conditionOf(from) === 'unreachable') this.ask(from)
    } else if (!this.waitingForSync.has(from)) {
      this.syncAndRespond(from, survey)
    }
  }

  /**
   * Writes a journal record that changes nothing, only to prove that the disk still works. Responds once it is synced.
   */
  private syncAndRespond(to: NodeId, survey: number): void {
    const { effects, engine } = this.core
    this.waitingForSync.add(to)
    // If the engine has no record for a mark, a checkpoint does as well.
    effects.persist(engine.mark?.() ?? engine.checkpoint())
    effects.onceDurable(() => {
      this.waitingForSync.delete(to)
      this.sendReport(to, survey)
    })
  }

  handleReport(from: NodeId, report: HealthReport): void {
    const { survey = routineQuery } = report
    // Ignore a survey ID that this member has not issued (`isForeign`). Suppose that it sends survey 900, is restarted
    // on an older copy of its directory, and then sends survey 500. A late response to 900 must not count for 500.
    if (survey !== routineQuery && !this.core.sequences.isForeign(survey)) this.lastAnsweredSurvey.set(from, survey)

    this.peers.reported(from, report, this.committedAtCheck)
    this.revision++
    this.updateAbsent()

    // Leader priorities are not used in a Byzantine cluster, where a member could claim any priority.
    if (this.core.engine.faultModel.isByzantine) return

    // Keep what the peer says about itself as a possible leader.
    const candidate = this.candidates.of(from)
    candidate.candidacy = report.candidacy
    if (report.condition !== 'healthy') candidate.restartProbation()
  }

  /** Forgets what the peer has reported. */
  disconnected(id: NodeId): void {
    this.peers.disconnected(id)
    this.revision++
    this.lastAnsweredSurvey.delete(id)
    this.core.syncTimes.disconnected(id)
    this.updateAbsent()
    this.candidates.of(id).restartProbation()
    // A leadership transfer or a survey may be waiting for this peer. They notice its absence in the next flush.
    if (this.isShared) this.core.scheduleFlush()
  }

  /** Sends this member's report. `survey` is the ID of the query that it answers, or undefined if nobody has asked. */
  private sendReport(to: NodeId, survey: number | undefined): void {
    const { state, options } = this.core
    // From the peers that this member does not hear, the receiver can tell which links are cut.
    const silent = this.others.filter((id) => this.peers.isSilent(id))
    const sizeBytes = this.core.hooks.sizeBytes?.()
    const candidacy = this.parts.candidacy()
    const report = { survey, condition: this.own.condition, applied: state.applied, sizeBytes, silent, candidacy }

    if (to === options.self) {
      this.handleReport(to, report)
      return
    }

    // If the disk has ever been slow, repeat its sync time, in case the message with the last change was lost.
    if (this.core.syncTimes.hasBeenSlow) this.sendSyncTime(to)
    this.core.transmit(to, { type: 'healthReport', report })
  }

  private get others(): readonly NodeId[] {
    return membersOf(this.core.status.membership).filter((id) => id !== this.core.options.self)
  }

  private logProblem(): void {
    const { problem } = this.own
    const { ports, status } = this.core
    if (problem === this.lastLoggedProblem) return
    // Without a leader, the absence of a problem does not show that the member has recovered.
    if (problem === undefined && status.leader === undefined) return

    this.lastLoggedProblem = problem
    if (problem === undefined) ports.log.info('this member is healthy again')
    else ports.log.warn(`this member cannot apply new entries: ${problem}`)
  }
}
