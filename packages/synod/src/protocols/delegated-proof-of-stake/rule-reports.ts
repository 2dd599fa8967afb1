import { tellOthers } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import { noActivation, slotsInForce, type SlotName } from './activation.ts'
import type { ReadyRules, Rules } from './messages.ts'
import { entryOf, type Node } from './node.ts'

// A chain that an earlier release began switches to newer election rules at its _activation slots_ (`activation.ts`).
// Each is 0 for a new chain, and `noActivation` if no switch is planned.
//
// `options` has the slots that the operator has asked for, if any, and `state` has those in force. The blocks do not
// show these slots, so the nodes report them to each other.

/** Tells the peers our activation slots, unless they are 0, which a peer with an empty journal assumes anyway. */
export function reportRules(node: Node): void {
  const { safeElectionsFrom, readyProducersFrom } = slotsInForce(node)
  if (safeElectionsFrom > 0) tellOthers(node, { type: 'rules', safeElectionsFrom })
  if (safeElectionsFrom > 0 || readyProducersFrom > 0) tellOthers(node, { type: 'readyRules', readyProducersFrom })
}

/**
 * Handles a peer's report of its `safeElectionsFrom`. A node that joins an old chain with an empty journal takes it for
 * a new chain, and would stop following it at some election. The reports reveal that mistake, and this then throws.
 */
export function onRules(node: Node, { safeElectionsFrom }: Rules, from: NodeId): void {
  if (!wronglyAssumesNewChain(node, 'safeElectionsFrom', safeElectionsFrom)) return
  countDissenter(node, 'safeElectionsFrom', safeElectionsFrom, from)
}

/** Like `onRules`, for `readyProducersFrom`. It also reveals that the others have switched without this node. */
export function onReadyRules(node: Node, { readyProducersFrom }: ReadyRules, from: NodeId): void {
  // Before the reported slot, the nodes may differ, because they are restarted with the option one by one.
  const hasBegun = readyProducersFrom <= entryOf(node, node.chain.head).block.slot
  const hasMissedSwitch = hasBegun && node.state.readyProducersFrom === noActivation

  if (!hasMissedSwitch && !wronglyAssumesNewChain(node, 'readyProducersFrom', readyProducersFrom)) return
  countDissenter(node, 'readyProducersFrom', readyProducersFrom, from)
}

function wronglyAssumesNewChain({ state, options }: Node, name: SlotName, reported: number): boolean {
  const usesDefault = options[name] === undefined && state[name] === 0
  return usesDefault && reported > 0
}

/**
 * Counts a peer whose report shows that this node has the wrong slot. Throws once more than a third of the initial
 * producers have done so. If fewer were enough, Byzantine ones could stop any node.
 */
function countDissenter({ state, options }: Node, name: SlotName, reported: number, from: NodeId): void {
  const { schedule } = options.genesis
  if (!schedule.includes(from)) return

  const field = name === 'safeElectionsFrom' ? 'dissenters' : 'readyDissenters'
  const dissenters = [...new Set(state[field]).add(from)]
  state[field] = dissenters
  if (3 * dissenters.length <= schedule.length) return

  const value = reported === noActivation ? 'Infinity' : reported
  throw new Error(
    `${dissenters.join(', ')} report that this chain began with the election rules of an earlier release. ` +
      `Restart this node with the same ${name} as the others (${from} has ${value}).`,
  )
}
