import { membersOf, type Index, type Membership, type Milliseconds, type NodeId } from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'
import { Candidates } from './candidates.ts'
import { conditions, isHealthy, spareVoters } from './condition.ts'
import type { ClusterHealth, Condition, MemberHealth, ReportedCondition } from './condition.ts'
import { OwnHealth, type OwnFacts } from './own-health.ts'
import { PeerHealth } from './peer-health.ts'
import type { Candidacy, HealthReport } from './report.ts'

type Core = Pick<
  MemberCore,
  | 'ports'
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

type Parts = OwnFacts & { candidacy(): Candidacy }

/** The survey ID of an ordinary periodic query. Unlike a real survey, it makes the peer write nothing. */
const routine = 0

/**
 * Tracks the condition of every member, and the number of failures that the cluster tolerates. Leadership transfers,
 * membership changes and the host's health endpoints rely on it.
 *
 * Once per election timeout, a member checks itself and asks its peers for their reports. It also reports each change
 * of its condition at once. A survey is a stricter query with an ID: the peer syncs a journal record before it
 * responds, which proves that its disk worked after the question was asked.
 */
export class Health {
  readonly own: OwnHealth
  readonly peers: PeerHealth
  readonly candidates: Candidates = new Candidates()
  /**
   * Whether members exchange health reports. That needs the handshake of `MemberOptions.watermarks`. Without it, no
   * timer runs, and every peer is `unknown`.
   */
  readonly isShared: boolean
  /**
   * Increases whenever a peer's condition may have changed, so that an observer need not compute `view` in each tick.
   */
  revision = 0
  private readonly core: Core
  private readonly parts: Parts
  /** The latest survey to which each member has responded. */
  private readonly surveyed = new Map<NodeId, number>()
  /** The members whose survey waits for this member's disk. */
  private readonly surveyors = new Set<NodeId>()
  /** The highest index that was known to be committed at the last check. */
  private committedAtCheck: Index = 0
  /** The condition that was last sent to all peers. */
  private announced: ReportedCondition = 'healthy'
  /** The problem that was last logged. */
  private logged: string | undefined

  constructor(core: Core, parts: Parts) {
    this.core = core
    this.parts = parts
    this.own = new OwnHealth(core, parts)
    this.peers = new PeerHealth(core.ports.clock, core.links)
    this.isShared = core.options.watermarks === true
    core.timers.on('health', () => this.check())
  }

  // The current conditions

  get condition(): Condition {
    return this.own.condition
  }

  conditionOf(id: NodeId): Condition {
    if (id === this.core.options.self) return this.condition

    if (!this.isShared) return this.peers.isFull(id) ? 'disk-full' : 'unknown'

    const { engine, status } = this.core
    const trustedLeader = engine.faultModel.isByzantine ? undefined : status.leader
    return this.peers.conditionOf(id, trustedLeader)
  }

  /** The round trip to the most distant peer, or 0 if all are near. */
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

    const spareHealthy = this.spare(status.membership, (id) => isHealthy(conditionOf(id)))
    const spareVoting = this.spare(status.membership, (id) => conditions[conditionOf(id)].votes)
    // An unhealthy member that still votes keeps the cluster working, but is not relied on after another failure.
    const tolerance = Math.max(spareHealthy, Math.min(0, spareVoting))

    // Voters that are cut off from the leader look healthy to each other, although none of them receives its entries.
    const isLeaderless = status.leader === undefined && this.own.isQuorumLost
    return { tolerance: isLeaderless ? Math.min(0, tolerance) : tolerance, members }
  }

  /** Returns how many more voters satisfy `counts` than a quorum needs. */
  spare(membership: Pick<Membership, 'voters' | 'outgoing'>, counts: (id: NodeId) => boolean): number {
    return spareVoters(membership, this.core.engine.faultModel.quorum, counts)
  }

  /**
   * Returns the healthy voters that must not count towards the tolerance: if two voters cannot reach each other, only
   * one of them counts. The list is empty in a Byzantine cluster, where a faulty member could use this against another.
   */
  private partitionedVoters(): readonly NodeId[] {
    const { membership, leader } = this.core.status
    if (this.core.engine.faultModel.isByzantine) return []

    const healthy = [...membership.voters, ...membership.outgoing].filter((id) => isHealthy(this.conditionOf(id)))
    const counted = healthy.filter((id) => id === leader)

    // The best connected voters come first, so that one badly connected voter does not discount all the others.
    const reach = (id: NodeId): number => this.peers.reachableFrom(id, healthy).length
    for (const id of healthy.toSorted((a, b) => reach(b) - reach(a))) {
      const isCutOff = counted.some((other) => this.peers.arePartitioned(id, other))
      if (!isCutOff) counted.push(id)
    }

    return healthy.filter((id) => !counted.includes(id))
  }

  /** Whether a new proposal could be stored, here and on a quorum. It is checked for every operation. */
  get hasSpace(): boolean {
    const { status } = this.core
    if (!this.parts.space.hasSpaceHere) return false
    return !this.peers.isAnyFull || !status.leading || this.hasQuorumWithSpace(status.membership)
  }

  /** Whether the voters that have not reported a full disk form a quorum, not counting `without`. */
  hasQuorumWithSpace(membership: Membership, without?: NodeId): boolean {
    if (membership.voters.length === 0) return true

    return this.spare(membership, (id) => id !== without && !this.peers.isFull(id)) >= 0
  }

  // Checks and reports

  /** Called when the links open, and again when the engine starts. */
  begin(): void {
    if (this.isShared) this.check()
  }

  /** Runs once per election timeout. */
  check(): void {
    const { timers, options, engine, status } = this.core
    this.revision++
    this.own.check()
    if (this.isShared || this.parts.space.hasSpaceHere) this.parts.reads.probe()
    this.logProblem()
    if (!this.isShared) return

    timers.set('health', options.electionTimeout)
    this.committedAtCheck = this.own.committed

    // Whether every working peer sends messages to this engine. Peers respond to a leader's heartbeats, and they
    // campaign if there is no leader.
    const engineHearsAll = !engine.faultModel.isByzantine && (status.leading || status.leader === undefined)
    this.peers.check(this.others, engineHearsAll)
    this.candidates.check(this.others, (id) => this.conditionOf(id) === 'healthy')
    this.updateAbsent()

    for (const id of this.others) this.ask(id)
  }

  /**
   * Tells `SyncTimes` which members cannot be part of a quorum. A voter whose disk hangs is not among them: it is the
   * slowest of a quorum that needs it.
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

  /** Called at the end of each tick. Reports this member's condition to all peers if it has changed. */
  announce(): void {
    const { condition } = this.own
    if (condition === this.announced || !this.isShared) return

    this.announced = condition
    this.reportToAll()
  }

  reportToAll(): void {
    for (const id of this.others) this.report(id, undefined)
  }

  /** Asks a member for its report. In a `survey`, which needs a new sequence number, it first syncs its disk. */
  ask(id: NodeId, survey: number = routine): void {
    const { options, state } = this.core
    if (!this.isShared || !state.runsEngine) return
    if (id === options.self) this.handleQuery(id, survey)
    else this.core.transmit(id, { type: 'healthQuery', survey })
  }

  /** Whether a response to this survey may still come. None comes from a disconnected member, or an earlier release. */
  awaits(id: NodeId, survey: number): boolean {
    const responds = id === this.core.options.self || this.peers.exchangesReports(id)
    return responds && (this.surveyed.get(id) ?? routine) < survey
  }

  /**
   * Responds to a periodic query at once, and to a survey only after a sync. A member whose condition keeps it from
   * voting responds to a survey at once too, because it has nothing to prove.
   */
  handleQuery(from: NodeId, survey: number): void {
    if (survey === routine || !conditions[this.condition].votes) {
      this.report(from, survey)
      // A peer that has just come back need not wait for the next check.
      if (this.conditionOf(from) === 'unreachable') this.ask(from)
    } else if (!this.surveyors.has(from)) {
      this.surveyors.add(from)
      // The record changes nothing. It shows whether the disk still works.
      const { effects, engine } = this.core
      effects.persist(engine.mark?.() ?? engine.checkpoint())
      effects.onceDurable(() => {
        this.surveyors.delete(from)
        this.report(from, survey)
      })
    }
  }

  handleReport(from: NodeId, report: HealthReport): void {
    const { survey = routine } = report
    // After a revert, a late report for the forgotten run may have a higher number than the surveys of this one.
    if (survey !== routine && !this.core.sequences.isForeign(survey)) this.surveyed.set(from, survey)

    this.peers.reported(from, report, this.committedAtCheck)
    this.revision++
    this.updateAbsent()

    // A Byzantine member could claim any priority.
    if (this.core.engine.faultModel.isByzantine) return

    const candidate = this.candidates.of(from)
    candidate.candidacy = report.candidacy
    if (report.condition !== 'healthy') candidate.restartProbation()
  }

  /** It schedules a flush, because a handover or a survey may be waiting for this peer. */
  disconnected(id: NodeId): void {
    this.peers.disconnected(id)
    this.revision++
    this.surveyed.delete(id)
    this.core.syncTimes.disconnected(id)
    this.updateAbsent()
    this.candidates.of(id).restartProbation()
    if (this.isShared) this.core.scheduleFlush()
  }

  /** Sends this member's report. `survey` is the ID of the query that it answers, or undefined if nobody has asked. */
  private report(to: NodeId, survey: number | undefined): void {
    const { state, options } = this.core
    const silent = this.others.filter((id) => this.peers.isSilent(id))
    const sizeBytes = this.core.hooks.sizeBytes?.()
    const candidacy = this.parts.candidacy()
    const report = { survey, condition: this.own.condition, applied: state.applied, sizeBytes, silent, candidacy }

    if (to === options.self) {
      this.handleReport(to, report)
      return
    }

    // The link may have dropped the last change, but a disk that has never been slow has nothing to correct.
    if (this.core.syncTimes.hasBeenSlow) this.sendSyncTime(to)
    this.core.transmit(to, { type: 'healthReport', report })
  }

  private get others(): readonly NodeId[] {
    return membersOf(this.core.status.membership).filter((id) => id !== this.core.options.self)
  }

  private logProblem(): void {
    const { problem } = this.own
    const { ports, status } = this.core
    if (problem === this.logged) return
    // Without a leader, the absence of a problem does not show that the member has recovered.
    if (problem === undefined && status.leader === undefined) return

    this.logged = problem
    if (problem === undefined) ports.log.info('this member is healthy again')
    else ports.log.warn(`this member cannot apply new entries: ${problem}`)
  }
}
