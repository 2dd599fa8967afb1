// Protects a validator from its own wall clock.
//
// Time is divided into slots, and slots are grouped into epochs. A vote links an earlier epoch (the source) to the
// current one (the target). A validator loses its stake if one of its links surrounds another, as 5→900 surrounds 6→7.
// So if its clock jumped to epoch 900 and it voted there, it could not vote again until that epoch really came.
//
// A validator therefore votes only close to the "confirmed" slot, one that has certainly begun. The evidence is either
// the signatures of two thirds of the stake, or the time that has passed on its timers. `state.slot`, in contrast, is
// simply the slot that the wall clock shows.
import { isSupermajority } from '../../chain/index.ts'
import type { Block } from './block.ts'
import { totalOf } from './branch.ts'
import { epochOf } from './duties.ts'
import type { TimeEvidence } from './state.ts'
import { lastDecided, type Validator } from './validator.ts'

/** How many epochs after the confirmed slot a validator may vote. */
const epochsAheadMax = 2

/**
 * How many slots the confirmed slot advances each time the timer of one slot runs out. The wall clock advances by one
 * slot in that time, so the confirmed slot gains one on it. If the clock jumps 100 slots ahead and is not corrected,
 * the confirmed slot catches up 100 slots later.
 *
 * That lets validators resume voting after an outage, even if they have too little stake to confirm the time with
 * their signatures.
 */
const slotsPerTick = 2

function evidenceOf({ state }: Validator): TimeEvidence {
  return (state.time ??= { confirmed: 0, blockSlots: {} })
}

/** Records that the block's producer believed its slot to have begun. The signature must have been verified. */
export function noteBlockTime(node: Validator, { producer, slot }: Block): void {
  const { blockSlots } = evidenceOf(node)
  blockSlots[producer] = Math.max(blockSlots[producer] ?? 0, slot)
}

/** Advances the confirmed slot, because the timer of one slot has run out. */
export function confirmByTimer(node: Validator): void {
  const evidence = evidenceOf(node)
  const reached = Math.min(node.state.slot, evidence.confirmed + slotsPerTick)
  evidence.confirmed = Math.max(evidence.confirmed, reached)
}

/**
 * Advances the confirmed slot to the node's own last vote, and to the slot that two thirds of the stake have reached.
 */
export function confirmBySignatures(node: Validator): void {
  const evidence = evidenceOf(node)
  const ownEpoch = node.state.signed.at(-1)?.target.epoch ?? 0
  evidence.confirmed = Math.max(evidence.confirmed, ownEpoch * node.options.slotsPerEpoch, supermajoritySlot(node))
}

/** The latest slot in or after which two thirds of the stake have signed a block or a vote. */
function supermajoritySlot(node: Validator): number {
  const { state, options } = node
  const { blockSlots } = evidenceOf(node)
  // Use the stakes at the last decided block, and not those at the head of the chain. The head may be a block from
  // epoch 900. On its branch, all validators seem to have missed hundreds of epochs, and have lost stake as a penalty.
  const { stakes } = lastDecided(node)
  // The total is at least 1, so that no slot is confirmed when no stake is left.
  const total = Math.max(1, totalOf(stakes))

  // The latest slot that each validator has signed something for. A vote shows that its target epoch has begun.
  const signers = Object.entries(stakes).map(([id, stake]) => {
    const voteSlot = (state.latest[id]?.targetEpoch ?? 0) * options.slotsPerEpoch
    return { stake, slot: Math.max(blockSlots[id] ?? 0, voteSlot) }
  })

  // Add up the stake from the latest slot backward, until it reaches two thirds.
  let support = 0
  for (const { stake, slot } of signers.toSorted((a, b) => b.slot - a.slot)) {
    support += stake
    if (isSupermajority(support, total)) return slot
  }
  return 0
}

/** Whether the slot is close enough to the confirmed one for a vote. */
export function isPlausible(node: Validator, slot: number): boolean {
  const { options } = node
  return epochOf(slot, options) <= epochOf(evidenceOf(node).confirmed, options) + epochsAheadMax
}

/**
 * Whether a block that the node has accepted now lies in the future: its slot is ahead of both the wall clock and the
 * confirmed slot. That happens when the clock was ahead, and has since been corrected.
 */
export function isInFuture(node: Validator, slot: number): boolean {
  // A block may arrive slightly before its slot, so the next slot does not count as the future.
  return slot > node.state.slot + 1 && !isPlausible(node, slot)
}

/** Discards the evidence from blocks that are in the future. Returns false if there are no such blocks. */
export function forgetFutureTimes(node: Validator): boolean {
  const { blockSlots } = evidenceOf(node)
  const futureSlots = Object.entries(blockSlots).filter(([, slot]) => isInFuture(node, slot))
  for (const [producer] of futureSlots) delete blockSlots[producer]
  return futureSlots.length > 0
}
