import type { Index, Milliseconds, NodeId, Term } from '../../core/index.ts'
import type { Health } from '../health/health.ts'
import type { Candidacy } from '../health/report.ts'
import type { MemberCore } from '../member-core.ts'
import { CommitWatch } from './commit-watch.ts'
import { handicaps, type Handicap, type HandicapName } from './handicaps.ts'
import { Handover } from './handover.ts'
import { OtherVoters } from './other-voters.ts'
import { Placement } from './placement.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'state' | 'engine' | 'status' | 'timers' | 'sequences' | 'faultModel' | 'links' | 'syncTimes'
>

/**
 * After it has stepped down for a lack of commits, a member stays out of elections for this many checks, which is
 * enough for two attempts by the others. The time restarts under a successor that has committed nothing, or two such
 * members could keep taking turns.
 */
const backOffChecks = 8

/**
 * After it has stepped aside for a handicap that `mayFollowLeadership`, a member rests for this many election timeouts.
 * Meanwhile it neither steps aside for such a handicap again, nor takes leadership back because of its priority.
 */
const restTimeouts = 300

/**
 * A wait that becomes a handicap once `waited` reaches `limit`. The wait may consist of `syncs` syncs in a row. If the
 * other voters' disks also need `waited / syncs` for one sync, another leader would wait just as long.
 */
interface Wait {
  readonly name: HandicapName
  readonly waited: Milliseconds
  readonly limit: Milliseconds
  readonly syncs: number
}

/**
 * Keeps leadership away from a member that cannot serve. The engines replace only a leader whose heartbeats stop, but a
 * leader with a full or hanging disk still sends them.
 *
 * A handicap is such a problem. There is one rule, in `review`: **a leader with a handicap makes way if the other
 * voters would do better.** If they share its problem, it stays. An election would then cure nothing, and this leader
 * at least serves what it can.
 * `handicaps.ts` lists the handicaps. To make way, the leader transfers leadership through `Handover`, or resigns.
 */
export class Leadership {
  private readonly core: Core
  private readonly health: Health
  private readonly handover: Handover
  private readonly placement: Placement
  private readonly commits: CommitWatch
  private readonly otherVoters: OtherVoters
  /** Whether the engine may stand for election. */
  private isEligible = true
  private canSaveSnapshots = true
  /** The term in which this member steps down when the timer `resign` fires, unless it has recovered. */
  private resignsIn: Term | undefined
  /** The remaining checks for which this member stays out of elections. */
  private backOff = 0
  /** The commit index when this member last stepped down for a lack of commits. */
  private stalledAt: Index = 0
  /** Until this time, this member declines leadership by priority. See `restTimeouts`. */
  private restsUntil: Milliseconds = -Infinity

  constructor(core: Core, health: Health) {
    this.core = core
    this.health = health
    this.handover = new Handover(core, health)
    this.placement = new Placement(core, health, this.handover)
    this.commits = new CommitWatch(core, this.checkInterval)
    this.otherVoters = new OtherVoters(core, health)
    core.timers.on('leadership', () => this.check())
    core.timers.on('resign', () => this.resignIfStillLeading())
  }

  /** True if this member is about to give up leadership, so that new commands should wait for its successor. */
  get isLeaving(): boolean {
    return !this.isEligible && this.core.status.leading
  }

  /** How long a leader that cannot go on waits for a successor, before it steps down without one. */
  get resignAfter(): Milliseconds {
    return this.core.options.electionTimeout + this.handover.transitTime
  }

  /** What this member tells its peers about itself as a possible leader. */
  get candidacy(): Candidacy {
    return {
      priority: this.health.priorityOf(this.core.options.self),
      declines: !this.isEligible || !this.canSaveSnapshots || this.isResting,
      wasAskedToTransfer: this.placement.wasAskedToTransfer,
    }
  }

  /** Whether this member leads, and another voter is still there to take over. */
  get needsSuccessor(): boolean {
    const { status, options } = this.core
    const { voters, outgoing } = status.membership
    const isReachablePeer = (id: NodeId): boolean =>
      id !== options.self && this.health.conditionOf(id) !== 'unreachable'
    return status.leading && [...voters, ...outgoing].some(isReachablePeer)
  }

  private get checkInterval(): Milliseconds {
    return this.core.options.electionTimeout / 2
  }

  private get isResting(): boolean {
    return this.core.ports.clock.now() < this.restsUntil
  }

  // Events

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
    const { status, state, timers } = this.core
    const { condition, isShared } = this.health
    const isStoppingFollower = isShared && condition === 'stopping' && !status.leading
    const isUnfit =
      condition === 'disk-full' || isStoppingFollower || state.stage.type === 'installing' || this.backOff > 0

    // An unfit leader is still better than none.
    const isEligible = !isUnfit || !this.otherVoters.areQuorum()
    if (isEligible !== this.isEligible) this.core.engine.setEligible?.(isEligible)
    this.isEligible = isEligible

    if (!status.leading) this.commits.restart()
    this.placement.followLeader()
    if (isUnfit || status.leading) timers.ensure('leadership', this.checkInterval)
  }

  /** Runs every half election timeout while this member leads or is unfit to lead. */
  private check(): void {
    const { leader, leading, decided } = this.core.status
    const isSuccessorStalled = leader !== undefined && !leading && decided === this.stalledAt
    if (this.backOff > 0) this.backOff = isSuccessorStalled ? backOffChecks : this.backOff - 1

    if (leading) this.commits.check()
    this.handover.check()
    this.review()
    this.update()
    if (this.core.status.leading) this.placement.check()
  }

  /** A peer is fetching a snapshot. The next commit may have to wait for it, under any leader. */
  snapshotRequested(): void {
    this.commits.restart()
  }

  /** A member that cannot save a snapshot still commits, but cannot help a lagging follower. */
  snapshotFailed(): void {
    this.canSaveSnapshots = false
    this.review()
  }

  snapshotSaved(): void {
    if (!this.canSaveSnapshots) this.restsUntil = -Infinity
    this.canSaveSnapshots = true
  }

  /** Transfers leadership to `to`, or to the best of `Handover.successors`. Returns false if no transfer has begun. */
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

  // The rule

  /** Makes way if the other voters would do better. Called at each check, and at each step of a slow sync. */
  review(): void {
    if (!this.core.status.leading) {
      this.otherVoters.endTest()
      return
    }

    this.testOtherDisks()

    // If `resignsIn` is the current term, this leader is already on its way out.
    const reason = this.reasonToLeave()
    if (reason === undefined) this.resignsIn = undefined
    else if (this.resignsIn !== this.core.status.term) this.leave(handicaps[reason])
  }

  private reasonToLeave(): HandicapName | undefined {
    // Waits come first: such a leader serves nobody, whatever else is wrong with it.
    for (const { name, waited, limit, syncs } of this.waits)
      if (waited >= limit && this.otherVoters.areQuorum(waited / syncs)) return name
    return this.reportedHandicaps.find((name) => this.wouldOthersDoBetter(handicaps[name]))
  }

  private wouldOthersDoBetter({ countsForQuorum, exit, mayFollowLeadership }: Handicap): boolean {
    if (!countsForQuorum && !this.otherVoters.areQuorum()) return false
    if (exit !== 'transfer') return true
    if (mayFollowLeadership !== true) return this.handover.successors.length > 0

    // A voter that declines has had the same problem.
    const declines = (id: NodeId): boolean => this.health.peers.reportOf(id)?.candidacy.declines === true
    return !this.isResting && !this.handover.successors.every(declines)
  }

  /**
   * This member's handicaps of the kinds that health reports show, so that it can tell whether the others have them
   * too. The worst comes first.
   */
  private get reportedHandicaps(): readonly HandicapName[] {
    const { condition, isShared } = this.health
    const found: HandicapName[] = []
    if (condition === 'disk-full') found.push(condition)
    if (this.core.state.stage.type === 'installing') found.push('installing')
    if (isShared && isOneOf(condition, ['stopping', 'diverged', 'blocked', 'lagging'])) found.push(condition)
    if (!this.canSaveSnapshots) found.push('no-snapshot')
    return found
  }

  /**
   * The waits that may become handicaps, for which the others must show that their disks are faster. A sync of the
   * leader may have to wait for one in progress, which makes two syncs. A commit may need two such pairs.
   */
  private get waits(): readonly Wait[] {
    const { options, syncTimes } = this.core
    return [
      { name: 'slow-disk', waited: syncTimes.own.current, limit: options.electionTimeout, syncs: 2 },
      { name: 'no-commits', waited: this.commits.waited, limit: 5 * options.electionTimeout, syncs: 4 },
    ]
  }

  /**
   * Asks the other voters to sync their disks during a long wait. The test begins early, so that its result is there
   * when the wait becomes a handicap. PBFT's backups depend on it too: they have nothing to sync while the primary
   * does, and would blame it without knowing that their own disks are slow.
   */
  private testOtherDisks(): void {
    const longWaits = this.waits.filter(({ waited, limit }) => waited >= limit / 5)
    if (longWaits.length === 0) {
      this.otherVoters.endTest()
      return
    }

    const limits = longWaits.map(({ waited, syncs }) => waited / syncs)
    this.otherVoters.testDisks(Math.max(...limits))
  }

  private leave({ text, exit, mayFollowLeadership }: Handicap): void {
    const { ports, options, status, timers } = this.core
    if (exit === 'transfer' && this.handover.isInProgress) return

    // The engine may end its leadership inside `transfer`.
    const { term } = status
    const isTransferring = exit !== 'resign' && this.transfer()
    if (!isTransferring && exit === 'transfer') return
    ports.log.warn(`the leader ${text}: ${isTransferring ? 'transferring leadership' : 'stepping down'}`)

    if (mayFollowLeadership === true) this.restsUntil = ports.clock.now() + restTimeouts * options.electionTimeout
    if (exit === 'resign') {
      this.backOff = backOffChecks
      this.stalledAt = status.decided
    }

    if (!isTransferring) {
      this.core.engine.resign()
    } else if (exit === 'transfer-or-resign') {
      this.resignsIn = term
      timers.set('resign', this.resignAfter)
    }
  }

  private resignIfStillLeading(): void {
    const { engine, status } = this.core
    const isDue = status.leading && status.term === this.resignsIn
    this.resignsIn = undefined

    const reason = isDue ? this.reasonToLeave() : undefined
    if (reason !== undefined && handicaps[reason].exit !== 'transfer') engine.resign()
  }
}

function isOneOf<const Value extends string>(value: string, values: readonly Value[]): value is Value {
  return values.some((candidate) => candidate === value)
}
