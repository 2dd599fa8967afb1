import { ownSigner, tellOthers } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Block } from './block.ts'
import { entryOf, type Entry, type Node } from './node.ts'
import { isSignedReadiness, newcomersOf, signReadiness, type Readiness } from './readiness.ts'

// How a newcomer's readiness proof (`readiness.ts`) reaches the chain. The newcomer signs its head in every slot, for
// as long as it is nominated. Each node keeps the latest proof of each newcomer in `state.readiness`, and a producer
// puts them into its block. The next slot brings new proofs, so they are not stored.

/** A proof expires one round and this many slots after the block that it names. */
const graceSlots = 8

/** Sends a new proof if this node is a newcomer on its own chain. */
export function announceReadiness(node: Node): void {
  const { state, env, chain } = node
  if (!newcomersOf(entryOf(node, chain.head)).includes(env.self)) return

  const readiness = signReadiness(state.ledger.chain, env.self, chain.head, ownSigner(env))
  tellOthers(node, { type: 'ready', readiness })
}

/** Keeps and relays a valid proof, unless a proof that is at least as recent is known. */
export function onReadiness(node: Node, readiness: Readiness, from: NodeId): void {
  const { state, env, chain } = node
  const head = entryOf(node, chain.head)
  const slotOf = (proof: Readiness): number | undefined => provenSlot(node, proof, head, head.block.slot)

  const slot = slotOf(readiness)
  if (slot === undefined) return

  // Most proofs arrive from several peers, so drop duplicates before the expensive signature check.
  const kept = state.readiness ?? []
  const known = kept.find(({ producer }) => producer === readiness.producer)
  const knownSlot = known && slotOf(known)
  if (knownSlot !== undefined && knownSlot >= slot) return
  if (!isSignedReadiness(state.ledger.chain, readiness, env)) return

  const others = kept.filter((proof) => proof !== known && slotOf(proof) !== undefined)
  state.readiness = [...others, readiness]
  tellOthers(node, { type: 'ready', readiness }, from)
}

/** The proofs that a block on top of `parent` should include. */
export function readinessForNextBlock(node: Node, parent: Entry, slot: number): readonly Readiness[] {
  // While an elected schedule waits to take over, no election is held.
  if (parent.next !== undefined) return []

  const kept = node.state.readiness ?? []
  return kept.filter((proof) => provenSlot(node, proof, parent, slot) !== undefined)
}

/** Whether the block's proofs are recent, and come from different newcomers. Signatures are verified elsewhere. */
export function hasValidReadiness(node: Node, parent: Entry, { readiness = [], slot }: Block): boolean {
  if (readiness.length === 0) return true

  const signers = new Set(readiness.map(({ producer }) => producer))
  if (signers.size < readiness.length) return false
  return readiness.every((proof) => provenSlot(node, proof, parent, slot) !== undefined)
}

/**
 * Returns the slot of the block that the proof names, or undefined if the proof is not valid in `slot` on the branch
 * that ends in `tip`. It must name a recent block of that very branch, as of which its signer was a newcomer. So a
 * proof cannot be signed in advance, replayed later, or made by a node that is far behind or on another branch.
 */
function provenSlot({ chain }: Node, proof: Readiness, tip: Entry, slot: number): number | undefined {
  const oldestSlot = slot - tip.schedule.length - graceSlots

  for (const entry of chain.tree.ancestry(tip.block.id)) {
    if (entry.block.slot < oldestSlot) break
    if (entry.block.id === proof.head) return newcomersOf(entry).includes(proof.producer) ? entry.block.slot : undefined
  }
  return undefined
}
