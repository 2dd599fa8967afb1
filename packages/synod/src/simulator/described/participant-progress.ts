import { notPromise, type Milliseconds, type NodeId, type Protocol } from '../../core/index.ts'
import { decidedIndexes, LogProgress } from './log-progress.ts'
import type { ParticipantNode } from './participant-node.ts'
import type { Json } from '../plan/plan.ts'
import { drawInput, inputsOf, paceOf, type ProtocolDescription } from './protocol-description.ts'
import type { SimulatedParticipant } from './simulated-participant.ts'
import type { Answer } from '../subject-run.ts'
import type { World } from '../world.ts'

/** What `ParticipantProgress` needs from its run. */
interface ProgressParts<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  readonly description: ProtocolDescription<P, Message, Durable>
  /** The simulated machines. `world.act` runs a function as an event of a node. */
  readonly world: World<SimulatedParticipant<P, Message, Durable>>
  /** Finds out whether the protocol decides more than one index, by simulating a separate trial run. */
  readonly decidesRepeatedlyInTrial: () => boolean
  /** Returns the state and the decisions of a node that has been started. */
  readonly node: (id: NodeId) => ParticipantNode<P['state']>
  readonly honestNodes: () => readonly ParticipantNode<P['state']>[]
  /** Passes a client's operation to a node, and calls `answer` with the outcome. */
  readonly submit: (id: NodeId, client: string, operation: Json, answer: (outcome: Answer) => void) => void
}

/** A longer state is cut off in the message of a violation. */
const stateTextLengthMax = 300

/**
 * Defines progress for a protocol that a user has passed to `describeProtocol`.
 *
 * When a run's faults have ended, the liveness check chooses a quorum of nodes, the _core_, which must make progress:
 *
 * - If the protocol is a _log_, which makes a sequence of decisions, the core must decide a new request.
 * - If it has `requests` but never decides anything, as a register does, a client must get the result of a new request.
 * - Otherwise each core node gets one more input, and must then decide. The user can replace that condition with a
 *   function of their own, `description.settled`.
 */
export class ParticipantProgress<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  private readonly parts: ProgressParts<P, Message, Durable>
  /** Caches the answer of `isLog`, if the description does not give it. */
  private cachedIsLog: boolean | undefined
  /** The liveness check of a log, once it has begun. */
  private logProgress: LogProgress | undefined
  /** The nodes of the core that got one more input. */
  private readonly askedOnceMore = new Set<NodeId>()

  constructor(parts: ProgressParts<P, Message, Durable>) {
    this.parts = parts
  }

  /**
   * Whether the liveness check keeps sending requests, as it does to a log. It never does if the user has defined
   * progress.
   */
  isLog(): boolean {
    const { settled, decidesOnce, requests } = this.parts.description
    if (settled !== undefined) return false
    if (decidesOnce !== undefined) return !decidesOnce

    this.cachedIsLog ??= requests !== undefined || this.decidesManyInputs()
    return this.cachedIsLog
  }

  /** Whether the protocol takes inputs, and decides more than one index in this run or in a trial run. */
  private decidesManyInputs(): boolean {
    const { description, honestNodes, decidesRepeatedlyInTrial } = this.parts
    if (inputsOf(description).size === 0) return false
    return decidedIndexes(honestNodes()).size > 1 || decidesRepeatedlyInTrial()
  }

  /** Whether the protocol reports decisions: it is declared to, or has done so in this run or in a trial run. */
  private makesDecisions(): boolean {
    const { description, honestNodes, decidesRepeatedlyInTrial } = this.parts
    if (description.decidesOnce !== undefined) return true
    return honestNodes().some(({ decided }) => decided.length > 0) || decidesRepeatedlyInTrial()
  }

  /**
   * The extra time that the core gets. A simple log repairs only one entry per heartbeat. So for each of the run's
   * `acceptedInputs` that the slowest node may lack, this allows one `pace`, which is the protocol's time scale.
   */
  catchUpTime(core: readonly NodeId[], acceptedInputs: number): Milliseconds {
    if (!this.isLog() || !this.makesDecisions()) return 0

    const { description, node } = this.parts
    const fewestDecided = Math.min(...core.map((id) => decidedIndexes([node(id)]).size))
    return Math.max(0, acceptedInputs - fewestDecided) * paceOf(description)
  }

  /** Returns whether the core has made progress. The first call also submits the inputs that the core must act on. */
  update(core: readonly NodeId[]): boolean {
    if (this.isLog()) {
      this.logProgress ??= this.beginLogProgress(core)
      return this.logProgress.update()
    }

    for (const id of core) if (!this.askedOnceMore.has(id)) this.askOnceMore(id)
    return this.haveFinished(core.map((id) => this.parts.node(id)))
  }

  private beginLogProgress(core: readonly NodeId[]): LogProgress {
    const { description, world, node, honestNodes, submit } = this.parts
    const stream = world.draws.for('new requests')
    return new LogProgress({
      schedule: world.schedule,
      pace: paceOf(description),
      nodes: honestNodes(),
      core: core.map((id) => node(id)),
      mustDecide: () => this.makesDecisions(),
      submitRequest: (id, served) => {
        const { requests } = description
        const operation = requests ? { request: requests.operation(stream) } : drawInput(description, stream)
        const onResponse = (outcome: Answer): void => {
          if (outcome === 'ok') served()
        }
        world.act(id, () => submit(id, 'new client', operation, onResponse))
      },
    })
  }

  private askOnceMore(id: NodeId): void {
    const { description, world, submit } = this.parts
    this.askedOnceMore.add(id)

    const operation = drawInput(description, world.draws.for(`once more: ${id}`))
    const submitIgnoringOutcome = (): void => submit(id, 'once more', operation, () => undefined)
    world.schedule.after(0, () => world.act(id, submitIgnoringOutcome))
  }

  /** Whether these nodes satisfy the description's `settled`, or by default, whether each has decided. */
  haveFinished(nodes: readonly ParticipantNode<P['state']>[]): boolean {
    // `notPromise` throws if the user's function is async.
    const settled = notPromise(this.parts.description.settled?.(nodes), 'the function', 'settled')
    return settled ?? nodes.every(({ decided }) => decided.length > 0)
  }

  /** Describes a node for the message of a failed liveness check. */
  statusText(id: NodeId): string {
    const node = this.parts.node(id)
    const { state, decided } = node
    const text = JSON.stringify(state) ?? 'unknown'
    const shown = text.length > stateTextLengthMax ? `${text.slice(0, stateTextLengthMax)}…` : text
    const status = this.logProgress?.status(node) ?? (decided.length === 0 ? 'has not decided' : 'has decided')
    return `${status}, its state is ${shown}`
  }
}
