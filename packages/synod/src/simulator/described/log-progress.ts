import type { Index, Milliseconds, NodeId } from '../../core/index.ts'
import { jsonOf } from './json-codec.ts'
import type { ParticipantNode } from './participant-node.ts'
import type { Schedule } from '../plan/schedule.ts'

type Node = ParticipantNode<unknown>

interface LogProgressParts {
  readonly schedule: Schedule
  /** The protocol's time scale, which is the initial interval between requests. */
  readonly pace: Milliseconds
  /** All honest nodes. */
  readonly nodes: readonly Node[]
  /** The core: the nodes whose faults have been removed, and which must now make progress. */
  readonly core: readonly Node[]
  /** Submits a new request to a node. `served` is called if it succeeds. */
  readonly submitRequest: (id: NodeId, served: () => void) => void
  /** Whether the core must also decide a request. A protocol that keeps no log, such as a register, need not. */
  readonly mustDecide: () => boolean
}

/**
 * The liveness condition of a replicated log: a request that is made from now on succeeds, and every node of the core
 * decides such a request. Creating this object begins the check, and starts sending requests. They are repeated,
 * because a correct log may reject or lose them while it has no leader. If the protocol serves requests without deciding
 * anything, it is enough that one succeeds.
 *
 * Each node records the `inputs` that clients gave it and what it has `decided`. Both lists only grow, so this class
 * remembers how far it has examined them.
 */
export class LogProgress {
  private readonly parts: LogProgressParts
  /** The indexes that were decided before the check began. */
  private readonly oldIndexes: ReadonlySet<Index>
  /** The JSON texts of the inputs that were given before the check began, and have not been given again since. */
  private readonly oldInputs: Set<string>
  /** The nodes that have not decided a new request, each with the number of its decisions that were examined. */
  private readonly lagging: Map<Node, number>
  /** The number of each core node's inputs that were examined. */
  private readonly examinedInputs: Map<Node, number>
  /** Whether a new request has succeeded. */
  private isServed = false

  constructor(parts: LogProgressParts) {
    const { nodes, core, schedule } = parts
    this.parts = parts
    this.oldIndexes = decidedIndexes(nodes)
    this.oldInputs = new Set(nodes.flatMap(({ inputs }) => inputs.map(({ argument }) => JSON.stringify(argument))))
    this.lagging = new Map(core.map((node) => [node, node.decided.length]))
    this.examinedInputs = new Map(core.map((node) => [node, node.inputs.length]))
    schedule.after(0, () => this.askAll(0))
  }

  /** Examines what the nodes have done since the last call, and returns whether the progress has been made. */
  update(): boolean {
    this.examineNewInputs()
    this.examineNewDecisions()
    return this.isServed && (this.lagging.size === 0 || !this.parts.mustDecide())
  }

  /** A new request may by chance equal an old one. Deciding it is progress, so it must no longer count as old. */
  private examineNewInputs(): void {
    for (const [node, count] of this.examinedInputs) {
      for (const { argument } of node.inputs.slice(count)) this.oldInputs.delete(JSON.stringify(argument))
      this.examinedInputs.set(node, node.inputs.length)
    }
  }

  private examineNewDecisions(): void {
    for (const [node, count] of this.lagging) {
      if (node.decided.slice(count).some((decision) => this.isNew(decision))) this.lagging.delete(node)
      else this.lagging.set(node, node.decided.length)
    }
  }

  /** Describes what the node has yet to do. */
  status(node: Node): string {
    if (!this.parts.mustDecide()) return 'has responded to no new request'
    if (!this.lagging.has(node)) return `has decided a new request${this.isServed ? '' : ' but responded to none'}`

    const last = node.decided.at(-1)
    const lastText = last === undefined ? '' : ` (its last decision has index ${last.index})`
    return `has decided no new request${lastText}`
  }

  /**
   * Whether a decision is that of a request made during the check. A no-op is not, and neither is an old index or an
   * old input. A command that equals no input, such as a batch, counts as new.
   */
  private isNew({ index, command }: Node['decided'][number]): boolean {
    if (command === undefined || this.oldIndexes.has(index)) return false
    return !this.oldInputs.has(JSON.stringify(jsonOf(command)))
  }

  /**
   * Sends a request to each node of the core, and schedules the next round. `elapsed` is the time since the check
   * began. The interval grows with it, so that the requests do not outrun a node that is catching up.
   */
  private askAll(elapsed: Milliseconds): void {
    const { core, submitRequest, schedule, pace } = this.parts
    const onServed = (): void => {
      this.isServed = true
    }
    for (const { id } of core) submitRequest(id, onServed)

    const interval = Math.max(pace, elapsed / 20)
    schedule.after(interval, () => this.askAll(elapsed + interval))
  }
}

/** The indexes that at least one of the nodes has decided. */
export function decidedIndexes(nodes: readonly Node[]): ReadonlySet<Index> {
  return new Set(nodes.flatMap(({ decided }) => decided.map(({ index }) => index)))
}
