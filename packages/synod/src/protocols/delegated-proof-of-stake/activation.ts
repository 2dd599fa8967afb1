import type { Branch } from './branch-state.ts'
import type { NodeId } from '../../core/index.ts'
import { branchAfter, rankOf } from './branch.ts'
import type { Block } from './block.ts'
import type { Rules } from './messages.ts'
import { entryOf, type Entry, type Node } from './node.ts'

// Which election rules apply to a slot. The journal records this, because blocks do not show it.

/** The activation slot of a chain that keeps the earlier rules. Unlike `Infinity`, it fits in a record. */
const never = Number.MAX_SAFE_INTEGER

/** Extends a branch by the rules that this node follows. A journal without a `rules` record has the earlier ones. */
export function extend({ state, options }: Node, parent: Entry, block: Block): Branch | undefined {
  return branchAfter(parent, block, options, state.safeElectionsFrom ?? never)
}

/** Whether the operators have yet to choose a slot. Until then, the journal must stay readable for earlier releases. */
export function keepsEarlierRules({ state }: Node): boolean {
  return state.safeElectionsFrom === never
}

export function checkActivationSlot(slot: number | undefined): void {
  if (slot === undefined || slot === Infinity || (Number.isSafeInteger(slot) && slot >= 0)) return
  const given = typeof slot === 'number' ? slot : JSON.stringify(slot)
  throw new RangeError(`safeElectionsFrom must be a slot number, 0 or more, or Infinity, not ${given}`)
}

/** Settles the activation slot, once the journal has been read. Throws if the option contradicts stored blocks. */
export function activate(node: Node): void {
  const { state, env, options } = node
  const stored = state.safeElectionsFrom ?? never
  const isNewChain = state.safeElectionsFrom === undefined && state.open.length === 0
  const wanted = Math.min(options.safeElectionsFrom ?? (isNewChain ? 0 : stored), never)

  if (wanted !== stored) {
    checkStoredBlocks(node, stored, wanted)
    env.persist({ type: 'rules', safeElectionsFrom: wanted })
  }
  state.safeElectionsFrom = wanted
}

/** The slot may move only across blocks for which both sets of rules give the same result. */
function checkStoredBlocks(node: Node, stored: number, wanted: number): void {
  const { chain, options } = node
  const entries = chain.tree.byArrival()

  const changed = entries.find((entry) => {
    const { block, height } = entry
    if (height === 0 || block.slot < Math.min(stored, wanted)) return false
    const branch = branchAfter(entryOf(node, block.parent), block, options, wanted)
    return branch === undefined || outcomeOf(branch) !== outcomeOf(entry)
  })
  if (changed === undefined) return

  const lastSlot = entries.reduce((last, { block }) => Math.max(last, block.slot), 0)
  const isActive = stored <= lastSlot
  const advice = isActive
    ? `The safe rules have applied since slot ${stored} on this node. If the others use that value, omit the option. ` +
      'Otherwise this node has left their chain, and must fetch it again with an empty directory.'
    : `Give all nodes a slot after ${lastSlot}. If the others already use ${options.safeElectionsFrom}, this node has ` +
      'missed the change, and must fetch the chain again with an empty directory.'
  throw new RangeError(
    `safeElectionsFrom: ${options.safeElectionsFrom} would change the election in the stored block of slot ` +
      `${changed.block.slot}. ${advice}`,
  )
}

/** A peer with an empty journal assumes a new chain, so it must learn if that is wrong. */
export function reportRules({ state, env }: Node, peer: NodeId): void {
  const { safeElectionsFrom = 0 } = state
  if (safeElectionsFrom > 0) env.sendAhead(peer, { type: 'rules', safeElectionsFrom })
}

/**
 * Throws if this node has wrongly taken the chain for a new one. It would stop following the chain at some election.
 * More than a third of the initial producers must say so, because Byzantine ones could otherwise stop any node.
 */
export function onRules({ state, options }: Node, { safeElectionsFrom }: Rules, from: NodeId): void {
  const { schedule } = options.genesis
  const usesDefault = options.safeElectionsFrom === undefined && state.safeElectionsFrom === 0
  if (!usesDefault || safeElectionsFrom === 0 || !schedule.includes(from)) return

  state.dissenters = [...new Set([...(state.dissenters ?? []), from])]
  if (3 * state.dissenters.length <= schedule.length) return

  const value = safeElectionsFrom === never ? 'Infinity' : safeElectionsFrom
  throw new Error(
    `${state.dissenters.join(', ')} report that this chain began with the election rules of an earlier release. ` +
      `Restart this node with the same safeElectionsFrom as the others (${from} has ${value}).`,
  )
}

function outcomeOf(branch: Branch): string {
  return JSON.stringify([rankOf(branch), branch.schedule, branch.next])
}
