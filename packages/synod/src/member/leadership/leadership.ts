import type { Index, Milliseconds, NodeId, Term } from '../../core/index.ts'
import type { Health } from '../health/health.ts'
import type { Candidacy } from '../health/report.ts'
import type { MemberCore } from '../base/member-core.ts'
import { CommitWatch } from './commit-watch.ts'
import { handicaps, type Handicap, type HandicapName } from './handicaps.ts'
import { Handover } from './handover.ts'
import { OtherVoters } from './other-voters.ts'
import { Placement } from './placement.ts'

type Core = Pick<
  MemberCore,
  | 'ports'
  | 'options'
  | 'state'
  | 'engine'
  | 'status'
  | 'timers'
  | 'sequences'
  | 'faultModel'
  | 'links'
  | 'syncTimes'
  | 'silence'
>

/**
 * For how many checks a leader that has resigned because it could not commit stays out of elections (its back-off).
 * There are two checks per election timeout, so this is enough for two attempts by the other voters to elect a leader.
 */
const backOffChecks = 8

/** The length of a rest, in election timeouts. The comment on `Leadership` explains rests. */
const restTimeouts = 300

/** Something that the leader is waiting for, and that becomes a handicap if it takes too long. */
interface Wait {
  readonly name: HandicapName
  readonly waited: Milliseconds
  /** The wait is a handicap once `waited` reaches this. */
  readonly limit: Milliseconds
  /**
   * How many disk syncs in a row the awaited event can need. Suppose that it needs 4, and the leader has waited for 8
   * seconds. Another leader would do better only if the other voters' disks take less than 2 seconds per sync.
   */
  readonly syncs: number
}

/**
 * Keeps leadership away from a member that cannot serve. A consensus engine replaces a leader only if its heartbeats
 * stop, but a leader with a full or hanging disk still sends them.
 *
 * Such a problem is called a _handicap_. There is one rule, in `review`: **a leader with a handicap makes way if the
 * other voters would do better.** If they share its problem, it stays. An election would then cure nothing, and this
 * leader at least serves what it can. To make way, the leader either transfers leadership to a chosen voter, or simply
 * resigns. The rule is applied at each _check_, which runs twice per election timeout.
 *
 * With an election timeout of one second, a leader whose disk hangs goes through these steps:
 *
 * 1. After 0.2 s, it asks the other voters to sync their own disks (`testOtherDisks`).
 * 2. After 1 s, the wait is the handicap `slow-disk`. If a quorum of the others has synced quickly, the leader has a
 *    `reasonToLeave`, and begins a transfer (`leave`).
 * 3. If nobody has taken over about a second later, it resigns (`resignIfStillLeading`).
 *
 * Two pauses keep leadership from going around in circles:
 *
 * - A _back-off_ is short. A leader that has resigned because it could not commit stays out of the next elections.
 * - A _rest_ is long. Some handicaps, such as lag, may be caused by the work of leading, so every leader would get them
 *   in turn. A member that has made way for one of those rests. Meanwhile it does not make way for such a handicap
 *   again, and does not use its priority to take leadership back.
 */
export class Leadership {
  private readonly core: Core
  private readonly health: Health
  /** Chooses a successor, and transfers leadership to it. */
  private readonly handover: Handover
  /** Moves leadership to a voter with a higher priority, even if this leader has no handicap. */
  private readonly placement: Placement
  /** Measures how long this leader has been waiting for a commit. */
  private readonly commitWatch: CommitWatch
  /** Finds out whether the other voters could do without this member. */
  private readonly otherVoters: OtherVoters
  /** Whether the engine may stand for election. */
  private isEligible = true
  private canSaveSnapshots = true
  /** The term in which this leader began a transfer after which it will resign, should the transfer fail. */
  private resignsInTerm: Term | undefined
  /** For how many more checks this member stays out of elections. */
  private backOffChecksLeft = 0
  /** The commit index when this member last resigned because it could not commit. */
  private stalledCommitIndex: Index = 0
  /** The end of this member's rest. */
  private restsUntil: Milliseconds = -Infinity
  /** The peers for whose sake this member has made way, because they do not know its address. */
  private readonly unawarePeers = new Set<NodeId>()

  constructor(core: Core, health: Health) {
    this.core = core
    this.health = health
    this.handover = new Handover(core, health)
    this.placement = new Placement(core, health, this.handover)
    this.commitWatch = new CommitWatch(core, this.checkInterval)
    this.otherVoters = new OtherVoters(core, health)
    core.timers.on('leadership', () => this.check())
    core.timers.on('resign', () => this.resignIfStillLeading())
  }

  /** True if this member is about to give up leadership, so that new batches should wait for its successor. */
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

  /**
   * Called at the end of each tick of the event loop, so that `handover` and `placement` react at once to news about
   * possible successors.
   */
  flush(): void {
    this.handover.watchSuccessor()
    this.placement.watchSurvey()
  }

  /**
   * Updates whether this member may stand for election. Called when the leader or the free space has changed.
   *
   * A leader whose disk has just filled up does not hand over here, but at the next check. Disks of the same size tend
   * to fill up together, and by then the peers have reported it.
   */
  update(): void {
    const { status, state, timers } = this.core
    // A member is _unfit_ to lead if its disk is full, if it is a follower that is stopping, if it is installing a
    // snapshot, or during its back-off.
    const { condition, isShared } = this.health
    const isStoppingFollower = isShared && condition === 'stopping' && !status.leading
    const isUnfit =
      condition === 'disk-full' || isStoppingFollower || state.stage.type === 'installing' || this.backOffChecksLeft > 0

    // An unfit member stays out of elections only if the others can do without it. An unfit leader is better than none.
    const isEligible = !isUnfit || !this.otherVoters.areQuorum()
    if (isEligible !== this.isEligible) this.core.engine.setEligible?.(isEligible)
    this.isEligible = isEligible

    // Only a leader waits for commits, and only a leader or an unfit member needs the timer that runs `check`.
    if (!status.leading) this.commitWatch.restart()
    this.placement.followLeader()
    if (isUnfit || status.leading) timers.ensure('leadership', this.checkInterval)
  }

  /** Runs every half election timeout while this member leads or is unfit to lead. */
  private check(): void {
    const { leader, leading, decided } = this.core.status
    // Count down the back-off. It starts over as long as the new leader has committed nothing either, which means that
    // the commit index (`decided`) has not moved. Otherwise two members that cannot commit could keep taking turns.
    const isSuccessorStalled = leader !== undefined && !leading && decided === this.stalledCommitIndex
    if (this.backOffChecksLeft > 0)
      this.backOffChecksLeft = isSuccessorStalled ? backOffChecks : this.backOffChecksLeft - 1

    if (leading && !this.core.silence.isExpected) this.commitWatch.check()
    this.handover.check()
    this.review()
    this.update()
    // `review` may have ended this member's leadership, so the status is read again.
    if (this.core.status.leading) this.placement.check()
  }

  /**
   * Called when a peer fetches a snapshot. The next commit may need that peer, and would be just as late under any
   * other leader. So the wait for a commit starts over.
   */
  snapshotRequested(): void {
    this.commitWatch.restart()
  }

  /** A member that cannot save a snapshot still commits, but cannot help a lagging follower. */
  snapshotFailed(): void {
    this.canSaveSnapshots = false
    this.review()
  }

  /** If earlier snapshots had failed, that problem is now gone, and so is the reason to rest. */
  snapshotSaved(): void {
    if (!this.canSaveSnapshots) this.restsUntil = -Infinity
    this.canSaveSnapshots = true
  }

  /** Transfers leadership to `to`, or by default to the best healthy voter. Returns false if no transfer has begun. */
  transfer(to?: NodeId): boolean {
    return this.handover.begin(to)
  }

  /** Like `transfer`, for an operator. The successor then stays for a while, whatever its priority. */
  transferOnRequest(to?: NodeId): boolean {
    const hasBegun = this.transfer(to)
    if (hasBegun) this.placement.transferRequested()
    return hasBegun
  }

  /**
   * Called when a peer refuses this member's address. A peer that was down while this member moved can learn of the
   * move only from another leader, so this one makes way. It does so once, in case all the voters have moved. In a
   * Byzantine cluster, a member catches up from any peer.
   */
  addressRefused(by: NodeId): void {
    const { status, faultModel, ports } = this.core
    if (!status.leading || faultModel.isByzantine || this.unawarePeers.has(by)) return
    if (!this.transfer()) return

    this.unawarePeers.add(by)
    ports.log.warn(`member ${by} does not know the leader's address: transferring leadership`)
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

    const handicap = this.reasonToLeave()
    const isAlreadyLeaving = this.resignsInTerm === this.core.status.term
    if (handicap === undefined) this.resignsInTerm = undefined
    else if (!isAlreadyLeaving) this.leave(handicaps[handicap])
  }

  /** Returns this leader's worst handicap among those for which the other voters would do better. */
  private reasonToLeave(): HandicapName | undefined {
    // Waits come first, because a leader that is stuck serves nobody, whatever else is wrong with it.
    for (const { name, waited, limit, syncs } of this.waits) {
      const syncTimeToBeat = waited / syncs
      if (waited >= limit && this.otherVoters.areQuorum(syncTimeToBeat)) return name
    }
    return this.reportedHandicaps.find((name) => this.wouldOthersDoBetter(handicaps[name]))
  }

  /**
   * Whether this leader should make way for one of the `reportedHandicaps`. The table in handicaps.ts gives each of
   * them the three fields that are tested here.
   */
  private wouldOthersDoBetter({ countsForQuorum, exit, mayFollowLeadership }: Handicap): boolean {
    // With some handicaps, such as a full disk, this member could not help its successor to commit. The other voters
    // must then be a quorum without it.
    if (!countsForQuorum && !this.otherVoters.areQuorum()) return false

    // The other exits may end in resigning, and then any successor that an election finds will do.
    if (exit !== 'transfer') return true

    // Otherwise it leaves only by a transfer, so there must be a healthy voter to take over.
    const mayBeCausedByLeading = mayFollowLeadership === true
    if (!mayBeCausedByLeading) return this.handover.successors.length > 0

    // Leading itself may have caused this handicap, as with lag. A voter that declines to lead would be no better, so
    // some successor must be willing. And this member must not be resting from the last time that it made way.
    const declines = (id: NodeId): boolean => this.health.peers.reportOf(id)?.candidacy.declines === true
    return !this.isResting && !this.handover.successors.every(declines)
  }

  /**
   * This member's handicaps other than waits, the worst first. For these, the peers' health reports are enough to tell
   * whether they would do better, so their disks need no test.
   */
  private get reportedHandicaps(): readonly HandicapName[] {
    const { condition, isShared } = this.health
    const found: HandicapName[] = []
    if (condition === 'disk-full') found.push(condition)
    if (this.core.state.stage.type === 'installing') found.push('installing')
    // The last three concern the state machine: its data differs from the peers', or it is stuck, or it is far behind.
    if (isShared && isOneOf(condition, ['stopping', 'diverged', 'blocked', 'lagging'])) found.push(condition)
    if (!this.canSaveSnapshots) found.push('no-snapshot')
    return found
  }

  /**
   * The two waits that may become handicaps: for this member's own disk, and for a commit. A write to the disk may have
   * to wait for a sync in progress and then for its own, which makes two syncs. A commit may need two such writes.
   */
  private get waits(): readonly Wait[] {
    const { options, syncTimes } = this.core
    return [
      { name: 'slow-disk', waited: syncTimes.own.current, limit: options.electionTimeout, syncs: 2 },
      { name: 'no-commits', waited: this.commitWatch.waited, limit: 5 * options.electionTimeout, syncs: 4 },
    ]
  }

  /**
   * During a long wait, asks the other voters to sync their disks, to see whether those are faster. The test begins at
   * a fifth of the limit, so that its result is ready when the wait becomes a handicap.
   *
   * In PBFT, the test has a second use. Followers replace a leader that seems slow. While the leader is stuck in a
   * sync, they have nothing to write, so only the test shows them that their own disks are just as slow.
   */
  private testOtherDisks(): void {
    const longWaits = this.waits.filter(({ waited, limit }) => waited >= limit / 5)
    if (longWaits.length === 0) {
      this.otherVoters.endTest()
      return
    }

    const syncTimesToBeat = longWaits.map(({ waited, syncs }) => waited / syncs)
    this.otherVoters.testDisks(Math.max(...syncTimesToBeat))
  }

  /** Makes way in the manner that the handicap calls for. */
  private leave(handicap: Handicap): void {
    switch (handicap.exit) {
      case 'transfer':
        return this.leaveByTransfer(handicap)
      case 'transfer-or-resign':
        return this.leaveByTransferOrResign(handicap)
      case 'resign':
        return this.leaveByResigning(handicap)
    }
  }

  /** If no voter can take over, this member stays the leader. */
  private leaveByTransfer(handicap: Handicap): void {
    if (this.handover.isInProgress) return

    const hasBegun = this.transfer()
    if (hasBegun) this.noteLeaving(handicap, 'transferring leadership')
  }

  /** Resigns at once if no transfer can begin, and after `resignAfter` if the transfer does not complete. */
  private leaveByTransferOrResign(handicap: Handicap): void {
    // Read the term first, because the engine may end its leadership inside `transfer`.
    const { term } = this.core.status
    const hasBegun = this.transfer()
    this.noteLeaving(handicap, hasBegun ? 'transferring leadership' : 'stepping down')

    if (hasBegun) {
      this.resignsInTerm = term
      this.core.timers.set('resign', this.resignAfter)
    } else {
      this.core.engine.resign()
    }
  }

  /** For a leader that cannot commit. It then stays out of elections for a while, or it might be elected again. */
  private leaveByResigning(handicap: Handicap): void {
    this.noteLeaving(handicap, 'stepping down')
    this.backOffChecksLeft = backOffChecks
    this.stalledCommitIndex = this.core.status.decided
    this.core.engine.resign()
  }

  /** Logs why this leader leaves, and begins a rest if leading may have caused the handicap. */
  private noteLeaving({ text, mayFollowLeadership }: Handicap, action: string): void {
    const { ports, options } = this.core
    ports.log.warn(`the leader ${text}: ${action}`)
    if (mayFollowLeadership === true) this.restsUntil = ports.clock.now() + restTimeouts * options.electionTimeout
  }

  /** Called when a transfer has had its time. Resigns if this member still leads, and still has a reason to resign. */
  private resignIfStillLeading(): void {
    const { engine, status } = this.core
    const isStillLeading = status.leading && status.term === this.resignsInTerm
    this.resignsInTerm = undefined
    if (!isStillLeading) return

    const handicap = this.reasonToLeave()
    if (handicap !== undefined && handicaps[handicap].exit !== 'transfer') engine.resign()
  }
}

function isOneOf<const Value extends string>(value: string, values: readonly Value[]): value is Value {
  return values.some((candidate) => candidate === value)
}
