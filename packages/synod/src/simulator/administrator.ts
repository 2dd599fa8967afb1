import type { Milliseconds, NodeId } from '../core/index.ts'
import type { OutcomeCounts } from './clients.ts'
import type { AdminOperation, Plan } from './plan/plan.ts'
import type { Answer, SubjectRun } from './subject-run.ts'
import type { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

/** An operation that awaits its response. */
interface PendingOperation {
  readonly node: NodeId
  /** Which start of the node received the operation. After a restart, no response can come. */
  readonly life: number
}

/**
 * Submits a plan's admin operations, such as membership changes, during a simulated run. Each goes once to the first of
 * its nodes that is up, and is never retried. Also adds and starts the new machines that an operation needs.
 */
export class Administrator<Simulated extends SimulatedNode, Node> {
  readonly outcomes: OutcomeCounts = { ok: 0, rejected: 0, unknown: 0, unsent: 0 }
  /** How often an operation of each type succeeded. */
  readonly successesByType: Map<string, number> = new Map()
  private readonly world: World<Simulated>
  /** The system under test. */
  private readonly subjectRun: SubjectRun<Simulated, Node>
  /** The plan's faults for single messages, such as "message 7 from a to b is lost". */
  private readonly deviations: Plan['deviations']
  /** When the faults and operations end. */
  private readonly end: Milliseconds
  private readonly pending = new Set<PendingOperation>()
  /** The operations whose time has come, and for which no strike has asked yet. The oldest is first. */
  private readonly ready: AdminOperation[] = []

  constructor(world: World<Simulated>, subjectRun: SubjectRun<Simulated, Node>, { duration, deviations }: Plan) {
    this.world = world
    this.subjectRun = subjectRun
    this.deviations = deviations
    this.end = duration
  }

  /** Schedules an operation for its planned time. */
  schedule(operation: AdminOperation): void {
    if (operation.at < this.end) this.world.schedule.at(operation.at, () => this.begin(operation))
  }

  /** Submits the oldest operation that waits for a strike, if there is one. It goes to `recipient` if that is up. */
  submitReady(recipient: NodeId): void {
    const operation = this.ready.shift()
    if (operation !== undefined) this.submit({ ...operation, nodes: [recipient, ...operation.nodes] })
  }

  /** Whether any operation may still get a response, because the incarnation that received it is still running. */
  get isWaiting(): boolean {
    for (const { node, life } of this.pending) if (this.world.node(node).lives(life)) return true
    return false
  }

  private begin(operation: AdminOperation): void {
    // The plan's faults and clients count on these machines, so they do not wait for a strike.
    for (const { id, after } of operation.newcomers) this.addNode(id, after)

    if (operation.awaitsStrike === true) this.ready.push(operation)
    else this.submit(operation)
  }

  private submit(operation: AdminOperation): void {
    const { world, subjectRun } = this
    const id = operation.nodes.find((candidate) => world.isUp(candidate))
    if (id === undefined || subjectRun.administer === undefined) {
      this.outcomes.unsent++
      return
    }

    const request = { node: id, life: world.node(id).life }
    this.pending.add(request)
    // Counts as unknown until the response arrives.
    this.outcomes.unknown++

    const onResponse = (outcome: Answer): void => this.recordOutcome(operation, request, outcome)
    world.act(id, () => subjectRun.administer?.(id, operation.operation, onResponse))
  }

  /** Counts the first response to an operation, in place of the `unknown` that `submit` has counted. */
  private recordOutcome({ type }: AdminOperation, request: PendingOperation, outcome: Answer): void {
    const wasPending = this.pending.delete(request)
    if (!wasPending) return

    this.outcomes.unknown--
    this.outcomes[outcome]++
    if (outcome === 'ok') this.successesByType.set(type, (this.successesByType.get(type) ?? 0) + 1)
  }

  /** Adds a machine, and starts it after `startDelay`. If that is null, the machine is never started. */
  private addNode(id: NodeId, startDelay: Milliseconds | null): void {
    const { world } = this
    if (world.nodes.has(id)) return

    const node = world.add(id)
    this.installDeviations(id)

    if (startDelay === null || world.now + startDelay >= this.end) return
    world.schedule.after(startDelay, () => {
      const hasNeverStarted = node.life === 0
      if (hasNeverStarted) world.start(id)
    })
  }

  /** Tells a new machine's links about their deviations. The links did not exist yet when the run began. */
  private installDeviations(id: NodeId): void {
    const { world } = this
    for (const deviation of this.deviations) {
      const { link } = deviation
      // A link is named `from>to`.
      const involvesNode = link.split('>').includes(id)
      if (involvesNode && world.hasLink(link)) world.link(link).plan(deviation)
    }
  }
}
