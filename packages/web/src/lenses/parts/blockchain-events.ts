import type { ChainBlock, TreeEntry } from 'synod/internal/chain'
import type { NodeId } from 'synod/internal/core'
import type { Event, Past } from '../../recording/lens.ts'
import { phrase, type Phrase } from '../../recording/phrase.ts'
import { paymentText, shownBlock, type ChainLook, type ShownBlock } from './blockchain.ts'

// The sentences about new blocks and switches of branch, for the playground's three blockchains. They compare two
// successive _looks_ of a member. A look is the member's visible state at one moment:
//
// - `blocks` has the newest blocks of its chain, oldest first, in the short form that the page shows. The last is the
//   _tip_. A block's `key` identifies it.
// - `entries()` has the same blocks with their full contents, and `find(id)` looks up an older one.
// - `rivals` has recent blocks that the member knows, but that are not in its chain.

/** The blocks that the member has removed from its chain since the earlier look, oldest first. */
export function lostBlocks(now: ChainLook, before: ChainLook): readonly ShownBlock[] {
  const lost: ShownBlock[] = []

  // Walk back along the old chain, and keep a second cursor on the current chain, at no greater height. The chains are
  // identical from the block at which the cursors meet. Every old block after that one is lost.
  let current = now.entries().at(-1)
  for (let old = before.entries().at(-1); old !== undefined; old = parentOf(old, before)) {
    while (current !== undefined && current.height > old.height) current = parentOf(current, now)
    if (current?.block.id === old.block.id) break

    lost.push(shownBlock(old))
  }

  return lost.toReversed()
}

function parentOf({ block: { parent } }: TreeEntry<ChainBlock>, look: ChainLook): TreeEntry<ChainBlock> | undefined {
  return look.entries().find(({ block }) => block.id === parent) ?? look.find(parent)
}

/**
 * Reports that a member has switched to another branch, and has `lost` blocks that way. Returns no event if it has lost
 * none. `branch` describes the new branch, as in "a chain with more work", and `why` explains the protocol's rule. A
 * `Phrase` is text in which the names of members, written as `${[id]}`, are highlighted.
 */
export function switched(id: NodeId, lost: readonly ShownBlock[], branch: string, why: Phrase): readonly Event[] {
  if (lost.length === 0) return []

  const heightsText =
    lost.length === 1 ? `block ${lost[0]?.height}` : `blocks ${lost[0]?.height} to ${lost.at(-1)?.height}`
  const payments = lost.flatMap((block) => block.payments.map((payment) => `“${paymentText(payment)}”`)).join(', ')
  const including = payments === '' ? '' : `, including ${payments}`
  const text = phrase`${[id]} switches to ${branch} and discards ${heightsText}${including}`
  return [{ phrase: text, why, tone: 'broken', isKeyEvent: true }]
}

/**
 * If the member has just produced its tip, describes that block: `block 3: a pays b 10`. Otherwise undefined. Each
 * block is described only once in a run: `past.isNew(text)` is true only the first time that it gets that text.
 */
export function newTip(id: NodeId, { blocks }: ChainLook, before: ChainLook, past: Past): string | undefined {
  const tip = blocks.at(-1)
  if (tip?.producer !== id) return undefined

  // The member may only have switched to a branch that ends in an older block of its own.
  const wasOnOtherBranch = before.rivals?.some(({ key }) => key === tip.key) === true
  if (wasOnOtherBranch || !past.isNew(`produced ${tip.key}`)) return undefined

  const payments = tip.payments.length === 0 ? '' : `: ${tip.payments.map(paymentText).join(', ')}`
  return `block ${tip.height}${payments}`
}
