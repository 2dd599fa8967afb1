import { assert, isJoint, membersOf, voteResult, type EngineStatus, type NodeId } from '../../src/core/index.ts'
import { electionTimeout, type EngineWorld } from './engine-world.ts'

/** What the recovery must know about the run's phase with faults. */
interface Past {
  /** All nodes that are, were, or may become members. */
  readonly knownNodes: readonly NodeId[]
  /** The member whose disk may have lost durable records. */
  readonly damaged: NodeId | undefined
  /** Whether to stop the removed nodes. With some engine options, they could otherwise depose leaders forever. */
  readonly stopsRemoved: boolean
  /** The number of the last command or read. */
  readonly sequence: number
}

/**
 * The last phase of a random test of a log engine in an `EngineWorld`, which is a small simulated cluster. It ends all
 * faults. The cluster must then soon elect a leader, decide a new command on all members, and complete all changes.
 */
export class Recovery<State, Message, Durable, Node> {
  private readonly world: EngineWorld<State, Message, Durable, Node>
  private readonly past: Past

  constructor(world: EngineWorld<State, Message, Durable, Node>, past: Past) {
    this.world = world
    this.past = past
  }

  /** Throws if the cluster does not recover, unless it has no quorum, in which case no progress can be expected. */
  run(): 'recovered' | 'no quorum' {
    const { world } = this
    world.heal()
    world.options = { ...world.options, lost: 0, duplicated: 0 }
    this.startAll()

    const hasDecided = this.decideProbe()
    if (this.lacksQuorum()) return 'no quorum'
    assert(hasDecided, 'liveness: once healed, the cluster elects a leader and decides')

    const areChangesComplete = (): boolean => {
      const { membership, committedMembership, leading } = this.leaderStatus()
      const isCommitted = membership === committedMembership
      // A joint membership still needs the old voters, and a joining member has yet to become a voter.
      const isMidChange = isJoint(membership) || membership.joining.length > 0
      return leading && isCommitted && !isMidChange
    }
    assert(this.runUntil(areChangesComplete), 'liveness: membership changes must complete')

    const applied = (): string[] => this.currentMembers().map((id) => world.member(id).machine.commands.join())
    const haveAppliedTheSame = (): boolean => new Set(applied()).size === 1
    assert(this.runUntil(haveAppliedTheSame), 'agreement: all members have applied the same commands')
    return 'recovered'
  }

  /** The leader's status. While there is no leader, that of node a stands in for it. */
  private leaderStatus(): EngineStatus {
    return this.world.engine(this.world.leader() ?? 'a').status
  }

  private currentMembers(): NodeId[] {
    return membersOf(this.leaderStatus().membership)
  }

  /** Proposes "probe" commands until all members have applied the latest one. Returns false if that never happens. */
  private decideProbe(): boolean {
    const { world } = this
    let { sequence } = this.past
    /** The number of the latest probe that a leader has accepted. Undefined until there is one. */
    let probe: number | undefined

    // A state machine lists a command as its origin, which is one letter, followed by its number.
    const hasAppliedProbe = (id: NodeId): boolean =>
      world.member(id).machine.commands.some((command) => command.slice(1) === `${probe}`)
    const isEverywhere = (): boolean => probe !== undefined && this.currentMembers().every(hasAppliedProbe)

    for (let tries = 0; tries < 100 && !isEverywhere(); tries++) {
      const leader = world.leader()
      if (leader !== undefined) {
        sequence++
        if (world.propose(leader, sequence)) probe = sequence
      }
      this.runUntil(isEverywhere, { tries: 1 })
    }
    return isEverywhere()
  }

  /** Runs until `condition` holds. Returns false after `tries` periods of four election timeouts. */
  private runUntil(condition: () => boolean, { tries = 25 } = {}): boolean {
    for (let left = tries; left > 0; left--) {
      if (this.past.stopsRemoved) this.stopRemoved()
      if (this.world.until(condition, 4 * electionTimeout)) return true
    }
    return false
  }

  /**
   * Keeps exactly the leader's members running. While there is no leader, any node may be needed, so all are started.
   */
  private stopRemoved(): void {
    const { world } = this
    const leader = world.leader()
    if (leader === undefined) {
      this.startAll()
      return
    }

    const { membership, committedMembership } = world.engine(leader).status
    const known = new Set([...membersOf(membership), ...membersOf(committedMembership)])
    this.startSome((id) => known.has(id))
    for (const { id, up } of world.members.values()) if (up && !known.has(id)) world.crash(id)
  }

  private startAll(): void {
    this.startSome(() => true)
  }

  private startSome(isSelected: (id: NodeId) => boolean): void {
    for (const id of this.past.knownNodes) if (!this.world.member(id).up && isSelected(id)) this.world.start(id)
  }

  /** Whether the damaged member, which does not vote while under repair, is needed for a quorum of some membership. */
  private lacksQuorum(): boolean {
    const { world } = this
    const { damaged, knownNodes } = this.past
    if (damaged === undefined || !world.engine(damaged).status.repairing) return false

    // Hold a vote in which every other node says yes. If some node's membership would not let that vote win, the
    // damaged member is needed.
    const votes = Object.fromEntries(knownNodes.filter((id) => id !== damaged).map((id) => [id, true]))
    return [...world.members.values()].some(({ engine }) => voteResult(engine.status.membership, votes) !== 'won')
  }
}
