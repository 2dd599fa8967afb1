import type { ChainBlock, ChainNodeState, ExchangeMessage, Payment, TreeEntry } from 'synod/internal/chain'
import type { NodeId } from 'synod/internal/core'
import type { Look, Table } from '../../recording/lens.ts'
import type { Meaning } from '../../recording/message.ts'

// What the playground's three blockchains share: a member's visible state (its look), and the labels of blocks and
// payments.
//
// A member's real state (`ChainNodeState`) has a `tree` of all blocks that it knows, by ID. `applied` lists the blocks
// of its current chain, from height 1 on. `decided` lists those that it has reported as confirmed or final.
//
// A block's ID is its hash, which is too long to use. So there are two short forms: the page tells blocks apart by
// their _key_ (`keyOf`), and the student reads their _name_ (`nameOf`).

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

/** A member's state, as all blockchain lenses show it. A _lens_ translates one protocol for the page. */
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
    // The role only chooses a drawing style, and this is the neutral one. A lens may override it.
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

export function shownBlock({ block, height }: TreeEntry<ChainBlock>): ShownBlock {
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

/**
 * Labels one of the messages with which all blockchains exchange blocks and payments.
 *
 * `kind` decides how it is drawn: as data (`gives`), a client's request, a heartbeat (`beat`), or housekeeping
 * (`other`). With `isOnce`, repetitions on the same link look like heartbeats. The student sees `fields` on inspection.
 */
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

/** Labels a client's payment, which has the form that `writePayment` returns. */
export function describePayment(operation: unknown): string {
  return `pay ${(operation as { readonly give: { readonly amount: number } }).give.amount}`
}

/** The operation for the student's `count`th write: a payment of 10 coins. The number `to` selects the recipient. */
export function writePayment(count: number): unknown {
  return { give: { to: count, amount: 10 } }
}
