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
 * Finds the nodes of a simulated run that were down or paused at some time between the beginning of the broadcast and
 * their decision. The synchronous model counts them as faulty, so the checks of agreement leave them out.
 */
export class Interruptions {
  /** The interrupted nodes so far. */
  readonly nodes: Set<NodeId> = new Set()
  private readonly plan: Plan
  private readonly world: NodeStatus
  /** The nodes that have decided. Later interruptions of these do not count. */
  private readonly finished = new Set<NodeId>()
  /** When the first node began, and each node's incarnation at that time. */
  private beginning: { readonly at: Milliseconds; readonly lives: ReadonlyMap<NodeId, number> } | undefined

  constructor(plan: Plan, world: NodeStatus) {
    this.plan = plan
    this.world = world
  }

  /** Call this just before the first node begins. */
  begin(): void {
    const { plan, world } = this
    this.beginning ??= { at: world.now, lives: new Map(plan.nodes.map((id) => [id, world.node(id).life])) }
    this.update()
  }

  /** Call this after every event. */
  observe({ id, decided }: ParticipantNode<LockStepState<unknown, unknown>>): void {
    this.update()
    if (decided.length > 0) this.finished.add(id)
  }

  private update(): void {
    const { beginning, world } = this
    if (beginning === undefined) return

    for (const [id, life] of beginning.lives) {
      if (this.finished.has(id)) continue
      const hasCrashed = !world.isUp(id) || world.node(id).life !== life
      if (hasCrashed || this.wasPaused(id, beginning.at)) this.nodes.add(id)
    }
  }

  /** Whether a node has been paused since this time. It reads the plan, as a pause may fit between two events. */
  private wasPaused(id: NodeId, since: Milliseconds): boolean {
    const overlaps = (start: Milliseconds, duration: Milliseconds): boolean =>
      start <= this.world.now && start + duration >= since
    return this.plan.faults.some(
      (fault) => fault.type === 'stall' && fault.node === id && overlaps(fault.at, fault.for),
    )
  }
}
