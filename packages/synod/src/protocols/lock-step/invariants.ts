import type { Invariant, NodeId } from '../../core/index.ts'
import type { LockStepState } from './state.ts'
import type { Value } from './synchronous.ts'

// Invariants of algorithms that run in synchronous rounds. An invariant's `watch` returns its check, which is called
// after each event with the node that handled it and with all nodes. It returns a description of the violation, or
// undefined.

/** The view of a node that invariants check. */
export interface LockStepNode<State, Message> {
  readonly id: NodeId
  readonly state: LockStepState<State, Message>
  /** The state that would survive a power failure. */
  readonly durable: LockStepState<State, Message>
}

/** An honest node after the last round. */
export interface Finished<State> {
  readonly id: NodeId
  readonly state: State
  /** The decided value, or undefined for the default. */
  readonly decision: Value | undefined
}

/** A property that must hold across all honest nodes after the last round. */
export interface FinalProperty<State> {
  readonly name: string
  /** Returns a description of the violation, or undefined if the property holds. */
  readonly broken: (finished: readonly Finished<State>[]) => string | undefined
}

/** Lamport, Shostak and Pease's interactive consistency (§1). `sender` is the node that proposes the value. */
export function interactiveConsistency(sender: NodeId): readonly FinalProperty<unknown>[] {
  return [
    {
      name: 'IC1: all honest nodes decide the same',
      broken: (finished) => {
        // The paper states IC1 only for the nodes that receive the value. IC2 compares them with the sender.
        const [first, ...rest] = finished.filter(({ id }) => id !== sender)
        const other = rest.find(({ decision }) => decision !== first?.decision)
        if (first === undefined || other === undefined) return undefined
        return `${first.id} decides ${describeDecision(first)}, and ${other.id} decides ${describeDecision(other)}`
      },
    },
    {
      name: 'IC2: if the sender is honest, all honest nodes decide its value',
      broken: (finished) => {
        // Only honest nodes are listed, so a faulty sender is not found. An honest one decides its own proposal.
        const honestSender = finished.find(({ id }) => id === sender)
        if (honestSender === undefined) return undefined

        const other = finished.find(({ decision }) => decision !== honestSender.decision)
        if (other === undefined) return undefined
        return `${honestSender.id} proposes ${describeDecision(honestSender)}, and ${other.id} decides ${describeDecision(other)}`
      },
    },
  ]
}

function describeDecision({ decision }: Finished<unknown>): string {
  return decision ?? 'the default'
}

/**
 * The invariants for a timer-driven run of an algorithm with `rounds` rounds. `properties` are checked only on nodes
 * for which `isHonest` returns true.
 */
export function lockStepInvariants<State, Message>(
  properties: readonly FinalProperty<State>[],
  rounds: number,
  isHonest: (id: NodeId) => boolean,
): readonly Invariant<LockStepNode<State, Message>>[] {
  function finishedAmong(nodes: readonly LockStepNode<State, Message>[]): Finished<State>[] {
    const finished: Finished<State>[] = []
    for (const { id, state } of nodes) {
      // `place` is the algorithm's own state. A node that has restarted no longer has it, and is left out.
      const { round, place, decision } = state
      if (round > rounds && place !== undefined && isHonest(id)) finished.push({ id, state: place, decision })
    }
    return finished
  }

  const finalProperties = properties.map(({ name, broken }): Invariant<LockStepNode<State, Message>> => ({
    name,
    watch: () => (_, nodes) => broken(finishedAmong(nodes)),
  }))

  const noLateMessages: Invariant<LockStepNode<State, Message>> = {
    name: 'no message outlives its round',
    watch: () => (node) => {
      // `heard` buffers the received messages until their round ends.
      const late = node.state.heard.find(({ round }) => round < node.state.round)
      if (late === undefined) return undefined
      return `${node.id} is in round ${node.state.round}, but still holds a message from round ${late.round}`
    },
  }

  // A node must store that it has joined the run before it sends. Otherwise it could take part again after a crash.
  const durableBeforeSent: Invariant<LockStepNode<State, Message>> = {
    name: 'durable before sent',
    watch: () => (node, nodes) => {
      const hasJoinedDurably = (sender: NodeId): boolean =>
        nodes.some(({ id, durable }) => id === sender && durable.joined)
      const early = node.state.heard.find(({ from }) => !hasJoinedDurably(from))
      if (early === undefined) return undefined
      return `${node.id} has heard from ${early.from}, whose participation is not durable`
    },
  }

  return [...finalProperties, noLateMessages, durableBeforeSent]
}
