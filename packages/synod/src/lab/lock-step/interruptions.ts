import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { LockStepState } from '../../protocols/lock-step/index.ts'
import type { ParticipantNode, Plan } from '../../simulator/index.ts'

/** The part of the simulator's world that tells whether a node runs. */
interface NodeStatus {
  readonly now: Milliseconds
  isUp(id: NodeId): boolean
  /** `life` increases at every start and crash of the node. */
  node(id: NodeId): { readonly life: number }
}

/**
 * A synchronous broadcast algorithm assumes that every correct node keeps pace with the rounds. A node that is down or
 * paused at any time between the beginning of the broadcast and its own decision therefore counts as faulty. This class
 * finds these "interrupted" nodes in a simulated run, so that the checks of agreement can leave them out.
 */
export class Interruptions {
  /** The interrupted nodes so far. */
  readonly nodes: Set<NodeId> = new Set()
  /** The run's plan, which lists all its faults in advance. */
  private readonly plan: Plan
  private readonly world: NodeStatus
  /** The nodes that have decided. Later interruptions of these do not count. */
  private readonly finished = new Set<NodeId>()
  /** When the broadcast began, and each node's `life` at that time. Undefined until then. */
  private beginning: { readonly at: Milliseconds; readonly lives: ReadonlyMap<NodeId, number> } | undefined

  constructor(plan: Plan, world: NodeStatus) {
    this.plan = plan
    this.world = world
  }

  /** Call this just before a node begins the broadcast. Only the first call sets the beginning. */
  begin(): void {
    const { plan, world } = this
    this.beginning ??= { at: world.now, lives: new Map(plan.nodes.map((id) => [id, world.node(id).life])) }
    this.update()
  }

  /** Call this after every event, with the node at which it happened. `decided` lists that node's decisions. */
  observe({ id, decided }: ParticipantNode<LockStepState<unknown, unknown>>): void {
    this.update()
    if (decided.length > 0) this.finished.add(id)
  }

  private update(): void {
    const { beginning, world } = this
    if (beginning === undefined) return

    for (const [id, lifeAtBeginning] of beginning.lives) {
      if (this.finished.has(id)) continue
      const hasCrashed = !world.isUp(id) || world.node(id).life !== lifeAtBeginning
      if (hasCrashed || this.wasPaused(id, beginning.at)) this.nodes.add(id)
    }
  }

  /**
   * Whether a node has been paused (a `stall` fault) at any time from `since` until now. A pause can begin and end
   * between two events, where the node's status would never show it, so this looks at the plan's faults.
   */
  private wasPaused(id: NodeId, since: Milliseconds): boolean {
    const overlaps = (start: Milliseconds, duration: Milliseconds): boolean =>
      start <= this.world.now && start + duration >= since
    return this.plan.faults.some(
      (fault) => fault.type === 'stall' && fault.node === id && overlaps(fault.at, fault.for),
    )
  }
}
