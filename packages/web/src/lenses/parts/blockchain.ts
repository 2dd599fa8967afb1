// What the playground's three blockchains share: a member's visible state (its look), the labels of blocks and
// payments, and the sentences about new blocks and switches of branch.
//
// A member's real state (`ChainNodeState`) has a `tree` of all blocks that it knows, by ID. `applied` lists the blocks
// of its current chain, from height 1 on, and the last of them is called its tip. `decided` lists those that it has
// reported as confirmed or final.
//
// A block's ID is its hash, which is too long to use. So there are two short forms: the page tells blocks apart by
// their _key_ (`keyOf`), and the student reads their _name_ (`nameOf`).

import type { ChainBlock, ChainNodeState, ExchangeMessage, Payment, TreeEntry } from 'synod/internal/chain'
import type { NodeId } from 'synod/internal/core'
import type { Event, Look, Past, Table } from '../../recording/lens.ts'
import type { Meaning } from '../../recording/message.ts'
import { phrase, type Phrase } from '../../recording/phrase.ts'

export type ShownPayment = Pick<Payment, 'from' | 'to' | 'amount' | 'sequence'>

export interface ShownBlock {
  /** Identifies the block: the end of its ID. */
  readonly key: string
  /** The key of the previous block. */
  readonly parent: string
  readonly height: number
  readonly producer: NodeId
  /** `hash 0a3f` or `slot 7`. */
  readonly detail: string
  readonly payments: readonly ShownPayment[]
}

/** A member's state, as all blockchain lenses show it. */
export interface ChainLook extends Look {
  readonly height: number
  /** The newest blocks of its chain, oldest first. */
  readonly blocks: readonly ShownBlock[]
  /**
   * The same blocks with all their contents. This is a function to save time: the page compares successive looks as
   * JSON, which skips functions. The blocks are large and never change, so they need no comparison.
   */
  readonly entries: () => readonly TreeEntry<ChainBlock>[]
  /** Looks up an older block, unless the member has deleted it. */
  readonly find: (id: string) => TreeEntry<ChainBlock> | undefined
  /** The height up to which its current chain is confirmed or final. */
  readonly decided: number
  /** One value for each member, such as its balance, according to this member's chain. */
  readonly perMember: { readonly title: string; readonly values: readonly string[] }
  /** Recent blocks that it knows but that are not in its chain. */
  readonly rivals?: readonly ShownBlock[]
  /** Short remarks on blocks, such as `justified`, by key. */
  readonly marks?: Readonly<Record<string, string>>
  /** The number of blocks at the end of its chain that it keeps secret. */
  readonly withheld?: number
}

/** A look holds at most this many blocks of the member's chain. */
const blocksMax = 16
/** It holds at most this many blocks of other branches. */
const rivalsMax = 4

/** The labels for the picture. `firm` labels a decided block, as in `confirmed`, and `open` any other block. */
export function chainTable(firm: string): Table {
  return { title: 'Height', columns: undefined, firm, open: `not ${firm} yet`, note: 'hash or slot' }
}

/** The part of a look that is the same in all blockchains. `words` is the member's status, such as `mining`. */
export function lookAtChain<Block extends ChainBlock>(
  { applied, tree, decided, ledger }: ChainNodeState<Block, unknown>,
  words: string,
): Omit<ChainLook, 'perMember'> {
  const ids = applied.slice(-blocksMax).map(({ id }) => id)

  // A short chain is shown with its genesis block, whose ID is `ledger.chain`.
  const shownIds = applied.length < blocksMax ? [ledger.chain, ...ids] : ids
  const entries = shownIds.flatMap((id) => tree.entries[id] ?? [])

  return {
    role: 'follows',
    words,
    number: `height ${applied.length}`,
    // These two describe a row of log entries, which the picture of a blockchain does not have.
    cells: [],
    firstCell: 0,
    height: applied.length,
    blocks: entries.map(shownBlock),
    entries: () => entries,
    find: (id) => tree.entries[id],
    // After a switch of branch, the chain may be shorter than the list of blocks that were once reported as decided.
    decided: Math.min(decided.length, applied.length),
  }
}

/** The newest blocks of other branches. `undecidedIds` lists all known blocks after the last final one. */
export function rivalsOf<Block extends ChainBlock>(
  { applied, tree }: ChainNodeState<Block, unknown>,
  undecidedIds: readonly string[],
): readonly ShownBlock[] {
  return undecidedIds
    .slice(-blocksMax)
    .flatMap((id) => tree.entries[id] ?? [])
    .filter(({ block, height }) => applied[height - 1]?.id !== block.id)
    .slice(-rivalsMax)
    .map(shownBlock)
}

function shownBlock({ block, height }: TreeEntry<ChainBlock>): ShownBlock {
  return {
    key: keyOf(block.id),
    parent: keyOf(block.parent),
    height,
    producer: block.producer ?? '',
    detail: detailOf(block),
    payments: block.payments.map(({ from, to, amount, sequence }) => ({ from, to, amount, sequence })),
  }
}

/** A block of a protocol with time slots is known by its slot, and a mined block by its hash. */
function detailOf(block: ChainBlock): string {
  return 'slot' in block ? `slot ${String(block.slot)}` : `hash ${nameOf(block.id)}`
}

function blocksText(blocks: readonly ChainBlock[]): string {
  const [first] = blocks
  if (first === undefined || blocks.length > 1) return `${blocks.length} blocks`
  return `block by ${first.producer ?? 'nobody'}, ${detailOf(first)}`
}

/** The last ten digits of a block's hash, which identify it within a run. */
export function keyOf(id: string): string {
  return id.slice(-10)
}

/** The first digits of a hash, for the student to read. They show the leading zero of a proof of work. */
export function nameOf(id: string): string {
  return id.slice(0, 4)
}

export function paymentText({ from, to, amount }: ShownPayment): string {
  return `${from} pays ${to} ${amount}`
}

/** Labels one of the messages with which all blockchains exchange blocks and payments. */
export function meaningOfExchange(message: ExchangeMessage<ChainBlock>): Meaning {
  switch (message.type) {
    case 'blocks':
      return { kind: 'gives', text: blocksText(message.blocks) }
    case 'pay': {
      const { from, to, amount, sequence } = message.payment
      return {
        kind: 'client',
        text: paymentText(message.payment),
        isOnce: true,
        fields: { from, to, amount, sequence },
      }
    }
    case 'head':
      return { kind: 'beat', text: 'my tip', fields: { tip: nameOf(message.id) } }
    case 'ask':
      return { kind: 'other', text: 'request for missing blocks' }
    case 'recorded':
      return { kind: 'other', text: 'saved to disk' }
  }
}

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
 * none. `branch` describes the new branch, as in "a chain with more work", and `why` explains the protocol's rule.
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
 * block is described only once in a run, because `past.isNew` remembers the names that it is given.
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

/** Labels a client's payment, which has the form that `writePayment` returns. */
export function describePayment(operation: unknown): string {
  return `pay ${(operation as { readonly give: { readonly amount: number } }).give.amount}`
}

/** The operation for the student's `count`th write: a payment of 10 coins. The number `to` selects the recipient. */
export function writePayment(count: number): unknown {
  return { give: { to: count, amount: 10 } }
}
