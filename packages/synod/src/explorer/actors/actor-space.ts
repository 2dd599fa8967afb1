import type { NodeId } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import type { Happening, Scene, Shows } from '../scene.ts'
import type { Independence, Property, Space } from '../space.ts'
import { checkSystem } from './check-system.ts'
import { commutation } from './commutation.ts'
import { dueEvents } from './due-events.ts'
import { eventKind, kindOf, subjectOf } from './event-ids.ts'
import { describeEvent, fateOfMessage } from './event-texts.ts'
import { Histories } from './histories.ts'
import { IrrelevanceCheck } from './irrelevance-check.ts'
import { IrrelevantEnvelopes } from './irrelevant-envelopes.ts'
import { describeLeftOut } from './left-out.ts'
import { createNetwork, slotsOfNetwork } from './create-network.ts'
import type { Network } from './network.ts'
import { PropertyChecker } from './property-checker.ts'
import { StateGenerator } from './state-generator.ts'
import { createSymmetry } from './system-symmetry.ts'
import type { Envelope, EnvironmentOf, MessageOf, Participant, System } from './system.ts'
import { Transitions } from './transitions.ts'

/**
 * The state space of a `System`: nodes that run a protocol class, and the messages between them. Pass it to `search`,
 * `searchWithSleepSets` or `randomWalk`.
 *
 * A search keeps millions of states, so a state is only a short array of integers, called _slots_. Large values are
 * _interned_: each distinct value is stored once, and states refer to it by an ID.
 *
 * ```text
 * node 0 | … | node n - 1 | history | used budget | the network's slots | a bit for each envelope in flight
 * ```
 *
 * - A node's slot holds a _component_, which is the ID of that node's memory, timers and disk.
 * - The _history_ is what `System.history` has recorded of the nodes' outputs, such as their decisions.
 * - The _budget_ has a counter for each kind of event that the bounds limit, such as crashes.
 * - An _envelope_ is the ID of a message with its sender and recipient.
 *
 * An event is the delivery, loss or duplication of a message, or a _local event_ of one node, such as a timeout. Its ID
 * packs two numbers: its kind, and its _subject_, which is the ID of the envelope or of the local event.
 *
 * This class assembles the parts, and decodes states and events for reports. `StateGenerator` computes the states.
 */
export class ActorSpace<P extends Participant, Env extends EnvironmentOf<P>, History> implements Space, Shows {
  readonly properties: readonly Property[]
  /** Tells which events lead to the same state in either order. Undefined if that is not known. */
  readonly independence: Independence | undefined
  /** With `System.symmetric`, maps all states that differ only in node names to one of them. */
  readonly representative: ((state: Int32Array) => Int32Array) | undefined
  private readonly system: System<P, Env, History>
  /** Runs the nodes' handlers, and caches the transitions. It also assigns the IDs of components and envelopes. */
  private readonly transitions: Transitions<P, Env, History>
  private readonly network: Network
  private readonly checker: PropertyChecker<P, Env, History>
  private readonly generator: StateGenerator<P, Env, History>
  /** With `System.prove`, checks that the messages which `System.dead` selects really have no effect. */
  private readonly irrelevanceCheck: IrrelevanceCheck<P, Env, History> | undefined
  private readonly histories: Histories<History>
  private readonly historySlot: number
  private readonly budgetSlot: number

  constructor(system: System<P, Env, History>) {
    checkSystem(system)

    const nodeCount = system.nodes.length
    this.system = system
    this.transitions = new Transitions(system)
    // `envelopes` and `outputs` intern those values. `renamings` has the permutations of node names, for symmetry.
    const { envelopes, outputs, renamings } = this.transitions
    this.histories = new Histories(system.history, outputs, renamings)

    // Lay out the slots as in the diagram above. An ordered network needs one for each pair of sender and recipient.
    this.historySlot = nodeCount
    this.budgetSlot = this.historySlot + 1
    const firstNetworkSlot = this.budgetSlot + 1
    const pairCount = nodeCount * nodeCount
    const bitsStart = firstNetworkSlot + slotsOfNetwork(system.network, pairCount)
    const layout = { firstSlot: firstNetworkSlot, bitsStart }
    this.network = createNetwork(system.network, layout, envelopes, pairCount)

    this.checker = new PropertyChecker(system, this.transitions, this.histories.ids)
    this.properties = this.checker.properties

    // `System.dead` selects the messages that can no longer affect their recipient. Normally they are dropped. With
    // `System.prove` they stay in flight, and are checked.
    let envelopesToDrop: IrrelevantEnvelopes<P, Env, History> | undefined
    if (system.dead !== undefined) {
      const irrelevantEnvelopes = new IrrelevantEnvelopes(system, this.transitions, bitsStart)
      if (system.prove === true) this.irrelevanceCheck = new IrrelevanceCheck(this.transitions, irrelevantEnvelopes)
      else envelopesToDrop = irrelevantEnvelopes
    }

    const { transitions, network, histories, historySlot, budgetSlot } = this
    this.generator = new StateGenerator({
      system,
      transitions,
      network,
      histories,
      envelopesToDrop,
      historySlot,
      budgetSlot,
      bitsStart,
      eventText: (event) => this.eventText(event),
    })

    if (system.symmetric === true) {
      const symmetry = createSymmetry(system, this.transitions, this.histories.ids, bitsStart)
      this.representative = (state) => symmetry.canonical(state)
    }
    this.independence = commutation(system, this.transitions)
    this.histories.addInitial()
  }

  get nodes(): readonly NodeId[] {
    return this.system.nodes
  }

  /** The number of integers in a state. It grows as the search discovers envelopes, each of which needs a bit. */
  get width(): number {
    return this.generator.width
  }

  /** Visits the initial states: all nodes have started, and the opening steps of `System.before` have happened. */
  starts(visit: (state: Int32Array) => void): void {
    this.generator.starts(visit)
  }

  /** Visits each state that one event leads to. `next` is a reused array, so a caller that keeps it must copy it. */
  successors(state: Int32Array, visit: (next: Int32Array, event: number) => void): void {
    const { irrelevanceCheck } = this
    if (irrelevanceCheck === undefined) {
      this.generator.expand(state, visit)
      return
    }

    irrelevanceCheck.checkState(state, this.generator.deliverableIn(state))
    this.generator.expand(state, (next, event) => {
      irrelevanceCheck.checkSuccessor(next)
      visit(next, event)
    })
  }

  /**
   * Returns the properties among `open` that this state decides, by violating an invariant or satisfying a goal. Both
   * sets are bit masks, in which bit i stands for `properties[i]`.
   */
  judge(state: Int32Array, open: number): number {
    const sent = this.checker.readsNetwork(open) ? this.inFlight(state) : []
    return this.checker.check(state, open, sent)
  }

  /** Returns the events that a fair run cannot postpone forever, for liveness checks. */
  due(state: Int32Array): readonly number[] {
    return dueEvents(this.transitions, {
      components: this.system.nodes.map((_, slot) => state[slot] ?? 0),
      deliverable: this.generator.deliverableIn(state),
      spent: state[this.budgetSlot] ?? 0,
    })
  }

  /** Describes how the state decides the property with this index. */
  finding(state: Int32Array, property: number): string {
    return this.checker.text(state, property)
  }

  eventText(event: number): string {
    return describeEvent(event, this.transitions, this.system.bounds?.inputs)
  }

  /** Describes an event for display, together with its message, if it has one. */
  happening(event: number): Happening {
    const text = this.eventText(event)
    if (kindOf(event) === eventKind.local) return { text }

    const envelope = this.transitions.envelopes.value(subjectOf(event))
    return { text, delivery: { envelope, fate: fateOfMessage(event) } }
  }

  /** Decodes a state for display. */
  scene(state: Int32Array): Scene {
    const nodes = this.system.nodes.map((_, slot) => this.transitions.view(state[slot] ?? 0))
    const messages = this.inFlight(state)
    if (this.system.history === undefined) return { nodes, messages }

    return { nodes, messages, history: this.histories.ids.value(state[this.historySlot] ?? 0) }
  }

  /** Returns the node on which an event happens, or undefined for the loss of a message. */
  actor(event: number): NodeId | undefined {
    const { transitions, system } = this
    const kind = kindOf(event)
    if (kind === eventKind.loss) return undefined

    const subject = subjectOf(event)
    const slot = kind === eventKind.local ? transitions.localEvent(subject).slot : transitions.envelopes.to(subject)
    return system.nodes[slot]
  }

  stateText(state: Int32Array): string {
    // A node's _image_ is the value that its component stands for: its memory, timers and disk.
    const images = this.system.nodes.map((id, slot) => `${id} ${encode(this.transitions.image(state[slot] ?? 0))}`)
    const sent = this.inFlight(state).map(({ from, to, message }) => `${from} to ${to} ${encode(message)}`)
    return [...images, ...sent].join('\n')
  }

  /** Lists, for the search's report, the behavior that the search has not explored. */
  leftOut(): readonly string[] {
    return describeLeftOut(this.system, this.transitions.budget, this.generator.skippedTransitions)
  }

  statistics(): Readonly<Record<string, number>> {
    const { runs, lookups, size, envelopes } = this.transitions
    return {
      'handler runs': runs,
      transitions: lookups,
      'node states': size,
      messages: envelopes.size,
      histories: this.histories.ids.size,
      // A situation is a state's nodes and history, without the messages in flight.
      situations: this.checker.situations,
    }
  }

  private inFlight(state: Int32Array): Envelope<MessageOf<P>>[] {
    // `listDeliverable` fills the array, and returns how many IDs it has written.
    const envelopeIds: number[] = []
    const count = this.network.listDeliverable(state, envelopeIds)
    return envelopeIds.slice(0, count).map((envelope) => this.transitions.envelopes.value(envelope))
  }
}
