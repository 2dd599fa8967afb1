import type { Branch } from './branch-state.ts'
import { compareLocks } from '../../chain/index.ts'
import { checkSpelling, present } from '../../core/index.ts'
import { branchAfter } from './branch.ts'
import type { Block } from './block.ts'
import { entryOf, type Entry, type Node } from './node.ts'
import { hasValidReadiness } from './nominees.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'

// Which election rules apply to a time slot. The rules have changed twice. A chain that began before a change keeps its
// rules until an "activation slot", which its operators choose. For a new chain, both slots are 0.
//
// - `safeElectionsFrom` ends the unsafe rules of the releases before 0.2.0 (`earlier-rules.ts`).
// - `readyProducersFrom` adds to the safe rules that producers must show that they run (`readiness.ts`).
//
// Each slot appears twice, under the same name:
// - In `options`, it is what the operator asks for, if anything.
// - In `state`, it is the slot in force. The blocks do not show it, so the journal stores it in a `rules` or
//   `readyRules` record. It is undefined if the journal has neither, as when a release before 0.2.0 wrote the journal.
//
// A node keeps all known blocks in `chain.tree`. Each `Entry` there has a block and its `Branch`, the state that
// follows from the blocks up to it, such as the elected producers. A block is "decided" once it is irreversible.

/** The activation slot of a chain that keeps its rules. Unlike `Infinity`, it fits in a record. */
export const noActivation: number = Number.MAX_SAFE_INTEGER

const slotNames = ['safeElectionsFrom', 'readyProducersFrom'] as const

export type SlotName = (typeof slotNames)[number]

type ActivationSlots = Readonly<Record<SlotName, number>>

/** Returns the state of the branch after this block, or undefined if the block is invalid under the rules in force. */
export function extendBranch(node: Node, parent: Entry, block: Block): Branch | undefined {
  // Nobody is nominated before `readyProducersFrom`, so this also rejects a proof that release 0.2.0 could not read.
  if (!hasValidReadiness(node, parent, block)) return undefined

  const { safeElectionsFrom, readyProducersFrom } = slotsInForce(node)
  return branchAfter(parent, block, node.options, safeElectionsFrom, readyProducersFrom)
}

/** The activation slots that apply now. A journal that records none has only known the earliest rules. */
export function slotsInForce({ state }: Node): ActivationSlots {
  const { safeElectionsFrom = noActivation, readyProducersFrom = noActivation } = state
  return { safeElectionsFrom, readyProducersFrom }
}

/** Whether the operators have yet to choose a slot. Until then, the journal must stay readable for earlier releases. */
export function keepsEarlierRules({ state }: Node): boolean {
  return state.safeElectionsFrom === noActivation
}

/** No activation is planned this far ahead, so a later slot must be a timestamp that was passed by mistake. */
const centuryMs = 100 * 365 * 24 * 60 * 60 * 1000

/** Throws if the option for an activation slot is misspelled, or is not a plausible slot number. */
export function checkActivationSlots(options: DelegatedProofOfStakeOptions): void {
  checkSpelling('DelegatedProofOfStake', options, slotNames)

  for (const name of slotNames) {
    const slot = options[name]
    if (slot === undefined || slot === Infinity) continue
    // A slot lasts for `blockInterval` milliseconds.
    if (Number.isSafeInteger(slot) && slot >= 0 && slot * options.blockInterval < centuryMs) continue

    const given = typeof slot === 'number' ? slot : JSON.stringify(slot)
    throw new RangeError(`${name} must be a slot number, counted from the genesis, or Infinity, not ${given}`)
  }
}

/** Settles the activation slots, once the journal has been read. Throws if an option contradicts decided blocks. */
export function activate(node: Node): void {
  const { env } = node
  const stored = slotsInForce(node)
  const wanted = wantedSlots(node, stored)

  changeRules(node, wanted)

  // Release 0.2.0 cannot read a `readyRules` record, so write one only if it is needed.
  const { safeElectionsFrom, readyProducersFrom } = wanted
  if (readyProducersFrom !== stored.readyProducersFrom) env.persist({ type: 'readyRules', ...wanted })
  else if (safeElectionsFrom !== stored.safeElectionsFrom) env.persist({ type: 'rules', safeElectionsFrom })
}

/** The options take precedence. Otherwise a new chain has all rules from slot 0, and a stored one keeps its slots. */
function wantedSlots({ state, options }: Node, stored: ActivationSlots): ActivationSlots {
  // `state.open` lists the blocks that the journal has restored. Without blocks or a stored slot, the chain is new.
  const isNewChain = state.safeElectionsFrom === undefined && state.open.length === 0
  const safeElectionsFrom = options.safeElectionsFrom ?? (isNewChain ? 0 : stored.safeElectionsFrom)

  // A joiner takes its chain for a new one, at this start or at an earlier one. If it is told that the chain began
  // before 0.2.0, the chain cannot have had the later rule from slot 0 either.
  const assumesNewChain = isNewChain || (stored.safeElectionsFrom === 0 && stored.readyProducersFrom === 0)
  const assumedSlot = safeElectionsFrom === 0 ? 0 : noActivation
  const readyProducersFrom = options.readyProducersFrom ?? (assumesNewChain ? assumedSlot : stored.readyProducersFrom)

  // This turns `Infinity` into a number that can be stored.
  return {
    safeElectionsFrom: Math.min(safeElectionsFrom, noActivation),
    readyProducersFrom: Math.min(readyProducersFrom, noActivation),
  }
}

/**
 * Moves the activation slots of a node that has not started, and checks its blocks against the new rules. If the other
 * nodes changed their rules before this one did, it may hold blocks that are now invalid. Those are dropped, but if the
 * node has already decided one of them, this throws.
 */
export function changeRules(node: Node, wanted: ActivationSlots): void {
  const { state, chain } = node
  const stored = slotsInForce(node)
  state.safeElectionsFrom = wanted.safeElectionsFrom
  state.readyProducersFrom = wanted.readyProducersFrom

  const moved = slotNames.filter((name) => wanted[name] !== stored[name])
  if (moved.length === 0) return

  // A rule differs only from the earlier of its two slots on. The genesis block, at height 0, is never affected.
  const movedBy = (slot: number): SlotName[] => moved.filter((name) => slot >= Math.min(stored[name], wanted[name]))
  const affected = chain.tree.byArrival().filter(({ block, height }) => height > 0 && movedBy(block.slot).length > 0)
  for (const { block, height, arrival } of affected) {
    // Compute the block's branch again, under the new rules. The result is undefined if the block is now invalid, or if
    // its parent is gone. Parents arrive before their children, so this loop has already dropped an invalid parent.
    const parent = chain.tree.get(block.parent)
    const branch = parent && extendBranch(node, parent, block)

    // The list of decided blocks begins at height 1.
    const isDecided = state.decided[height - 1] === block.id

    if (branch !== undefined) state.tree.entries[block.id] = { ...branch, block, height, arrival }
    else if (isDecided) throw contradictionError(node, block.slot, movedBy(block.slot), stored)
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

/** The rules that each activation slot begins, as an error message names them. */
const ruleNames: Readonly<Record<SlotName, string>> = {
  safeElectionsFrom: 'the safe rules',
  readyProducersFrom: 'readiness proofs',
}

/** `moved` lists the activation slots whose change affects the block in `slot`. */
function contradictionError(node: Node, slot: number, moved: readonly SlotName[], stored: ActivationSlots): RangeError {
  const { state, options } = node
  const given = moved.filter((name) => options[name] !== undefined)
  const settings = given.map((name) => `${name}: ${options[name]}`).join(' with ')

  const name = present(moved[0], 'a changed rule affects the block')
  const lastDecidedSlot = entryOf(node, state.irreversible).block.slot
  const advice =
    stored[name] <= lastDecidedSlot
      ? `This node has used ${ruleNames[name]} since slot ${stored[name]}. If the others have too, omit the option.`
      : `If the others have not changed their rules yet, give all nodes a slot in the future.`

  return new RangeError(
    `${settings} would make the irreversible block of slot ${slot} invalid. ` +
      `${advice} Otherwise this node has left their chain, and must join it again with an empty directory.`,
  )
}
