import { choose, present, type Milliseconds, type NodeId, type RandomState } from '../../../core/index.ts'
import type { CheckContext } from '../../../simulator/index.ts'
import type { ReplicatedStore } from '../../../store/index.ts'
import type { LeasingMember, SimulatedLessor } from './simulated-lessor.ts'

/** How long a client waits for a response, in milliseconds. */
const clientTimeout = 5000

/** The parts of a run that the watch, lease and lock clients use. */
export interface ClientContext extends CheckContext {
  readonly world: {
    readonly nodes: ReadonlyMap<NodeId, unknown>
    readonly schedule: { after(delay: Milliseconds, run: () => void): void }
    isUp(id: NodeId): boolean
    /** Runs a call as an event of this member's process. */
    act(id: NodeId, call: () => void): void
  }
  readonly now: () => Milliseconds
}

/** One process of a member, from a start until the next crash. */
export interface Incarnation {
  readonly member: LeasingMember
  /** The member's store. */
  readonly machine: ReplicatedStore
  /** Grants, renews and expires leases at this member. */
  readonly leasing: SimulatedLessor
}

/** The members as the simulated watch, lease and lock clients reach them. The clients avoid Byzantine members. */
export class ReachableMembers {
  private readonly world: ClientContext['world']
  private readonly random: RandomState
  private readonly faulty: readonly NodeId[]
  /** The latest incarnation of each member that has ever started. */
  private readonly incarnations = new Map<NodeId, Incarnation>()

  constructor(world: ClientContext['world'], random: RandomState, faulty: readonly NodeId[]) {
    this.world = world
    this.random = random
    this.faulty = faulty
  }

  started(id: NodeId, incarnation: Incarnation): void {
    this.incarnations.set(id, incarnation)
  }

  latestOf(id: NodeId): Incarnation | undefined {
    return this.incarnations.get(id)
  }

  isHonest(id: NodeId): boolean {
    return !this.faulty.includes(id)
  }

  /** Returns the honest members that are running. */
  running(): readonly NodeId[] {
    const { world } = this
    return [...world.nodes.keys()].filter((id) => world.isUp(id) && this.isHonest(id))
  }

  /** The highest term of any member. */
  newestTerm(): number {
    return Math.max(...[...this.incarnations.values()].map(({ member }) => member.status.term))
  }

  /** The store of the honest member that has applied the most. */
  newestStore(): ReplicatedStore {
    const honest = [...this.incarnations].filter(([id]) => this.isHonest(id)).map(([, { machine }]) => machine)
    const [newest] = honest.toSorted((a, b) => b.store.revision - a.store.revision)
    return present(newest, 'a run has members')
  }

  /**
   * Chooses a random running member, and calls `request` there. `request` passes its result to `respond`. `onResult` is
   * called exactly once: with that result, or with undefined if no member is running or the request times out.
   */
  callAny<Result>(
    request: (incarnation: Incarnation, respond: (result: Result | undefined) => void) => void,
    onResult: (result: Result | undefined) => void,
  ): void {
    const { world } = this
    const running = this.running()
    // `choose` needs at least one alternative. If no member is running, `id` is undefined.
    const id = running[choose(this.random, Math.max(1, running.length))]
    if (id === undefined) {
      onResult(undefined)
      return
    }

    let isFinished = false
    const finishOnce = (result: Result | undefined): void => {
      if (!isFinished) onResult(result)
      isFinished = true
    }

    world.act(id, () => {
      // A paused member may get to the request only after the client has given up.
      if (!isFinished) request(present(this.incarnations.get(id), 'a running member must be registered'), finishOnce)
    })
    world.schedule.after(clientTimeout, () => finishOnce(undefined))
  }
}
