import type { Index, Milliseconds, NodeId } from '../core/index.ts'
import { Handover } from './handover.ts'
import { conditions, type Condition } from './health/condition.ts'
import type { Health } from './health/health.ts'
import type { Candidacy } from './health/report.ts'
import type { MemberCore } from './member-core.ts'
import { Placement } from './placement.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'state' | 'engine' | 'status' | 'timers' | 'sequences' | 'faultModel' | 'links'
>

// Durations are counted in checks, so that a pause of the whole process counts only once.
/** A leader that commits nothing for five election timeouts steps down. */
const stallChecks = 10
/**
 * It then stays out of elections for four election timeouts, which is enough for two attempts by the others. The time
 * restarts under a successor that has committed nothing, or two such members could keep taking turns.
 */
const backOffChecks = 8

/** The extra time for a commit while a link is busy. The largest default command takes 12 seconds at 10 Mbit/s. */
const transferMax: Milliseconds = 15_000

/** Load may make every leader lag, so a member hands over for that reason only once in this many election timeouts. */
const lagHandoverInterval = 300

/** In these conditions a leader is better than none, so it makes way only for a healthy successor. */
const stillCommits: ReadonlySet<Condition> = new Set(['lagging', 'blocked', 'diverged', 'stopping'])

/**
 * Keeps leadership away from a member that cannot serve. The engines replace only a leader whose heartbeats stop, but a
 * leader with a full disk still sends them, and a follower with a full disk still acknowledges them.
 *
 * A member steps aside only if the other voters could form a quorum without it. Otherwise no leader could commit, and
 * this one at least serves reads and rejects writes with the right error. `SyncWatch` covers a disk that hangs.
 */
export class Leadership {
  private readonly handover: Handover
  private readonly placement: Placement
  private readonly core: Core
  private readonly health: Health
  private isEligible = true
  /** Checks since this member began to give up leadership; undefined unless it `isLeaving`. */
  private leavingFor: number | undefined
  private progress = 0
  private stalled = 0
  /** How many of the `stalled` checks found a link in the middle of a long transfer. */
  private transferring = 0
  private backOff = 0
  /** The commit index when this member last stepped down for a lack of progress. */
  private stalledAt: Index = 0
  private hasLeftForSnapshot = false
  private nextLagHandover: Milliseconds = -Infinity

  constructor(core: Core, health: Health) {
    this.core = core
    this.health = health
    this.handover = new Handover(core, health)
    this.placement = new Placement(core, health, this.handover)
    core.timers.on('leadership', () => this.check())
  }

  /** True if this member is about to give up leadership, so that new commands should wait for its successor. */
  get isLeaving(): boolean {
    return !this.isEligible && this.core.status.leading
  }

  /** How long a leader that cannot go on waits for a successor, before it steps down without one. */
  get resignAfter(): Milliseconds {
    return this.core.options.electionTimeout + this.handover.transitTime
  }

  get candidacy(): Candidacy {
    const { options, ports } = this.core
    return {
      priority: this.health.priorityOf(options.self),
      declines: !this.isEligible || this.hasLeftForSnapshot || ports.clock.now() < this.nextLagHandover,
      wasAskedToTransfer: this.placement.wasAskedToTransfer,
    }
  }

  /** Called at the end of each tick. */
  flush(): void {
    this.handover.watchSuccessor()
    this.placement.watchSurvey()
  }

  /**
   * Called when the leader or the free space has changed. A handover waits for the next check: disks of the same size
   * fill up together, and by then the peers have reported it.
   */
  update(): void {
    const { status, state, timers, options } = this.core
    const { condition, isShared } = this.health
    const isStoppingFollower = isShared && condition === 'stopping' && !status.leading
    const isUnfit =
      condition === 'disk-full' || isStoppingFollower || state.stage.type === 'installing' || this.backOff > 0
    const isEligible = !isUnfit || !this.othersCouldCommit()
    if (isEligible !== this.isEligible) this.core.engine.setEligible?.(isEligible)
    this.isEligible = isEligible
    if (!this.isLeaving) this.leavingFor = undefined
    if (!status.leading) this.stalled = 0
    this.placement.followLeader()
    if (isUnfit || status.leading) timers.ensure('leadership', options.electionTimeout / 2)
  }

  /** Runs every half election timeout while this member leads or is unfit to lead. */
  private check(): void {
    const { leader, leading, decided } = this.core.status
    const isSuccessorStalled = leader !== undefined && !leading && decided === this.stalledAt
    if (this.backOff > 0) this.backOff = isSuccessorStalled ? backOffChecks : this.backOff - 1
    if (leading) this.checkProgress()
    this.handover.check()
    this.update()
    if (this.isLeaving) this.leave()
    else if (this.core.status.leading && this.health.isShared) this.preferHealthyLeader()
    if (this.core.status.leading) this.placement.check()
  }

  /** Transfers leadership to `to`, or to the best of `Handover.successors`. */
  transfer(to?: NodeId): boolean {
    return this.handover.begin(to)
  }

  /** Like `transfer`, for an operator. The successor then stays for a while, whatever its priority. */
  transferOnRequest(to?: NodeId): boolean {
    const hasBegun = this.transfer(to)
    if (hasBegun) this.placement.transferRequested()
    return hasBegun
  }

  /** A member that is stopping gives up leadership, and does not accept it. */
  stop(): void {
    if (this.core.status.leading) this.transfer()
    else if (this.health.isShared) this.update()
  }

  /** Whether this member leads, and another voter is still there to take over. */
  get needsSuccessor(): boolean {
    const { status, options } = this.core
    const { voters, outgoing } = status.membership
    const isThere = (id: NodeId): boolean => id !== options.self && this.health.conditionOf(id) !== 'unreachable'
    return status.leading && [...voters, ...outgoing].some(isThere)
  }

  private preferHealthyLeader(): void {
    const { condition } = this.health
    if (!stillCommits.has(condition) || this.handover.isInProgress || this.handover.successors.length === 0) return
    const { ports, options } = this.core
    if (condition === 'lagging') {
      if (ports.clock.now() < this.nextLagHandover) return
      this.nextLagHandover = ports.clock.now() + lagHandoverInterval * options.electionTimeout
    }
    if (this.transfer()) ports.log.warn(`the leader ${conditions[condition].text}: transferring leadership`)
  }

  /** A peer is fetching a snapshot. The next commit may have to wait for it, under any leader. */
  snapshotRequested(): void {
    this.stalled = 0
  }

  /**
   * A member that cannot save a snapshot still commits, but cannot help a lagging follower. It hands over only once
   * until it has saved one again: the other members may have the same problem.
   */
  snapshotFailed(): void {
    if (this.hasLeftForSnapshot || !this.core.status.leading || !this.othersCouldCommit()) return
    this.hasLeftForSnapshot = this.transfer()
    if (this.hasLeftForSnapshot) this.core.ports.log.warn('the leader cannot save a snapshot: transferring leadership')
  }

  snapshotSaved(): void {
    this.hasLeftForSnapshot = false
  }

  private leave(): void {
    if (this.leavingFor === undefined) {
      this.core.ports.log.warn('the leader cannot store or apply entries: transferring leadership')
      this.leavingFor = 0
      if (!this.transfer()) this.core.engine.resign()
    } else if (++this.leavingFor * (this.core.options.electionTimeout / 2) >= this.resignAfter)
      this.core.engine.resign()
  }

  /** Progress is a commit, or a voter that gets closer to the first uncommitted entry. */
  private checkProgress(): void {
    const { status, ports } = this.core
    const { decided, lastIndex, membership } = status
    let progress = decided
    for (const id of [...membership.voters, ...membership.outgoing])
      progress += Math.min(status.reached?.(id) ?? 0, decided + 1)
    this.stalled = decided < lastIndex && progress === this.progress ? this.stalled + 1 : 0
    this.progress = progress
    if (this.stalled <= 1) this.transferring = 0
    else if (this.isWaitingForTransfer()) this.transferring++
    if (this.stalled - this.transferring < stallChecks || !this.othersCouldCommit()) return
    ports.log.warn('the leader has committed nothing for five election timeouts: stepping down')
    this.backOff = backOffChecks
    this.stalledAt = decided
    this.core.engine.resign()
  }

  /** A successor would have to send the same entries again. The wait is limited, because the link may be broken. */
  private isWaitingForTransfer(): boolean {
    const { status, links, options } = this.core
    const { voters, outgoing } = status.membership
    const interval = options.electionTimeout / 2
    if (this.transferring * interval >= transferMax) return false
    return [...voters, ...outgoing].some((id) => links.backlog(id) > links.roundTrip(id) + interval)
  }

  /** The others may not know an uncommitted membership yet, so they must be a quorum of the committed one too. */
  private othersCouldCommit(): boolean {
    const { options, status } = this.core
    return [status.membership, status.committedMembership].every((membership) =>
      this.health.hasQuorumWithSpace(membership, options.self),
    )
  }
}
