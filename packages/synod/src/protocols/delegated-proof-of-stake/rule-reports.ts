import { tellOthers } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import { noActivation } from './activation.ts'
import type { Rules } from './messages.ts'
import type { Node } from './node.ts'

// Releases before 0.2.0 had unsafe rules for electing block producers. A chain that began with those rules switches to
// the safe ones at its _activation slot_. That slot is 0 for a new chain, and `noActivation` if no switch is planned.
//
// `options.safeElectionsFrom` is the slot that the operator has asked for, if any, and `state.safeElectionsFrom` is the
// one in force. The blocks do not show that slot, so the nodes report it to each other.

/**
 * Tells the peers our activation slot, unless it is 0. A peer with an empty journal assumes 0, which would be wrong.
 */
export function reportRules(node: Node): void {
  const { safeElectionsFrom = 0 } = node.state
  if (safeElectionsFrom > 0) tellOthers(node, { type: 'rules', safeElectionsFrom })
}

/**
 * Handles a peer's report of its activation slot. A node that joins an old chain with an empty journal takes it for a
 * new chain, and would stop following it at some election. The reports reveal that mistake, and this then throws.
 *
 * More than a third of the initial producers must have reported it, because Byzantine ones could otherwise stop any
 * node. `state.dissenters` lists those that have.
 */
export function onRules({ state, options }: Node, { safeElectionsFrom }: Rules, from: NodeId): void {
  // Only a report that contradicts this node's assumption of a new chain counts, and only from an initial producer.
  const { schedule } = options.genesis
  const usesDefault = options.safeElectionsFrom === undefined && state.safeElectionsFrom === 0
  const peerAgrees = safeElectionsFrom === 0
  const isInitialProducer = schedule.includes(from)
  if (!usesDefault || peerAgrees || !isInitialProducer) return

  const reporters = new Set(state.dissenters).add(from)
  state.dissenters = [...reporters]
  if (3 * state.dissenters.length <= schedule.length) return

  const value = safeElectionsFrom === noActivation ? 'Infinity' : safeElectionsFrom
  throw new Error(
    `${state.dissenters.join(', ')} report that this chain began with the election rules of an earlier release. ` +
      `Restart this node with the same safeElectionsFrom as the others (${from} has ${value}).`,
  )
}
