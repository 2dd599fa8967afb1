import type { Branch } from './branch-state.ts'
import { compareLocks } from '../../chain/index.ts'
import { checkSpelling } from '../../core/index.ts'
import { branchAfter } from './branch.ts'
import type { Block } from './block.ts'
import { entryOf, type Entry, type Node } from './node.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'

// Which election rules apply to a time slot. Releases before 0.2.0 had unsafe rules (`earlier-rules.ts`). A chain that
// began with them keeps them until the "activation slot", which its operators choose. A new chain uses the safe rules
// from slot 0.
//
// The activation slot appears twice, under the same name:
// - `options.safeElectionsFrom` is what the operator asks for, if anything.
// - `state.safeElectionsFrom` is the slot in force. The blocks do not show it, so the journal stores it in a `rules`
//   record. It is undefined if the journal has no such record, as when an earlier release wrote the journal.
//
// A node keeps all known blocks in `chain.tree`. Each `Entry` there has a block and its `Branch`, the state that
// follows from the blocks up to it, such as the elected producers. A block is "decided" once it is irreversible.

/** The activation slot of a chain that keeps the earlier rules. Unlike `Infinity`, it fits in a record. */
export const noActivation: number = Number.MAX_SAFE_INTEGER

/** Returns the state of the branch after this block, or undefined if the block is invalid under the rules in force. */
export function extendBranch(node: Node, parent: Entry, block: Block): Branch | undefined {
  return branchAfter(parent, block, node.options, slotInForce(node))
}

/** The activation slot that applies now. A journal without a `rules` record has only known the earlier rules. */
function slotInForce({ state }: Node): number {
  return state.safeElectionsFrom ?? noActivation
}

/** Whether the operators have yet to choose a slot. Until then, the journal must stay readable for earlier releases. */
export function keepsEarlierRules({ state }: Node): boolean {
  return state.safeElectionsFrom === noActivation
}

/** No activation is planned this far ahead, so a later slot must be a timestamp that was passed by mistake. */
const centuryMs = 100 * 365 * 24 * 60 * 60 * 1000

/** Throws if the option `safeElectionsFrom` is misspelled, or is not a plausible slot number. */
export function checkActivationSlot(options: DelegatedProofOfStakeOptions): void {
  checkSpelling('DelegatedProofOfStake', options, ['safeElectionsFrom'])

  const slot = options.safeElectionsFrom
  if (slot === undefined || slot === Infinity) return
  // A slot lasts for `blockInterval` milliseconds.
  if (Number.isSafeInteger(slot) && slot >= 0 && slot * options.blockInterval < centuryMs) return

  const given = typeof slot === 'number' ? slot : JSON.stringify(slot)
  throw new RangeError(`safeElectionsFrom must be a slot number, counted from the genesis, or Infinity, not ${given}`)
}

/** Settles the activation slot, once the journal has been read. Throws if the option contradicts decided blocks. */
export function activate(node: Node): void {
  const stored = slotInForce(node)
  const wanted = wantedSlot(node, stored)

  changeRules(node, wanted)
  if (wanted !== stored) node.env.persist({ type: 'rules', safeElectionsFrom: wanted })
}

/** The option takes precedence. Without it, a new chain is safe from slot 0, and a stored one keeps its slot. */
function wantedSlot({ state, options }: Node, stored: number): number {
  // `state.open` lists the blocks that the journal has restored. Without blocks or a `rules` record, the chain is new.
  const isNewChain = state.safeElectionsFrom === undefined && state.open.length === 0
  const slot = options.safeElectionsFrom ?? (isNewChain ? 0 : stored)

  // This turns `Infinity` into a number that can be stored.
  return Math.min(slot, noActivation)
}

/**
 * Moves the activation slot of a node that has not started, and checks its blocks against the new rules. If the other
 * nodes changed their rules before this one did, it may hold blocks that are now invalid. Those are dropped, but if the
 * node has already decided one of them, this throws.
 */
export function changeRules(node: Node, wanted: number): void {
  const { state, chain } = node
  const stored = slotInForce(node)
  state.safeElectionsFrom = wanted
  if (wanted === stored) return

  // The rules differ only from the earlier of the two slots on. The genesis block, at height 0, is never affected.
  const affected = chain.tree
    .byArrival()
    .filter(({ block, height }) => height > 0 && block.slot >= Math.min(stored, wanted))
  for (const { block, height, arrival } of affected) {
    // Compute the block's branch again, under the new rules. The result is undefined if the block is now invalid, or if
    // its parent is gone. Parents arrive before their children, so this loop has already dropped an invalid parent.
    const parent = chain.tree.get(block.parent)
    const branch = parent && extendBranch(node, parent, block)

    // The list of decided blocks begins at height 1.
    const isDecided = state.decided[height - 1] === block.id

    if (branch !== undefined) state.tree.entries[block.id] = { ...branch, block, height, arrival }
    else if (isDecided) throw contradictionError(node, block.slot, stored)
    else chain.tree.forget([block.id])
  }
  // Remove the dropped blocks from the list of blocks that are not known to be final.
  state.open = state.open.filter((id) => chain.tree.get(id) !== undefined)

  renewLock(node)
}

/**
 * By signing a block, a producer promises never to build on a branch that ranks lower than that block. Branches are
 * ranked by their `term`, which rises when new producers take office, and then by the height up to which their blocks
 * are `proposed` (confirmed by a quorum). The producer's "lock" is the highest rank that it has promised.
 *
 * If the lock came from a block that has just been dropped, no branch might ever reach it, and the producer would stop
 * for good. So this computes the lock again, from the node's own blocks that remain.
 */
function renewLock({ state, env, chain }: Node): void {
  const ownBlocks = chain.tree.byArrival().filter(({ block }) => block.producer === env.self)
  const highest = ownBlocks.toSorted(compareLocks).at(-1)

  state.lockedTerm = highest?.term ?? 0
  state.locked = highest?.proposed ?? 0
}

function contradictionError(node: Node, slot: number, stored: number): RangeError {
  const lastDecidedSlot = entryOf(node, node.state.irreversible).block.slot
  const advice =
    stored <= lastDecidedSlot
      ? `This node has used the safe rules since slot ${stored}. If the others have too, omit the option.`
      : `If the others have not changed their rules yet, give all nodes a slot in the future.`

  return new RangeError(
    `safeElectionsFrom: ${node.options.safeElectionsFrom} would make the irreversible block of slot ${slot} invalid. ` +
      `${advice} Otherwise this node has left their chain, and must join it again with an empty directory.`,
  )
}
