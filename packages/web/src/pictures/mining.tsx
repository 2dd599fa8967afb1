import { targetOf, type TreeEntry } from 'synod/internal/chain'
import { blockOf, isSolved, type Block } from 'synod/internal/protocols/proof-of-work'
import type { JSX } from 'preact'
import { nameOf, paymentText } from '../lenses/parts/blockchain.ts'
import { Chain } from './blocks/chain.tsx'
import { chainAt, colored } from './blocks/panel.tsx'
import type { PictureProps } from './picture.ts'
import './mining.css'

/** A block with its height. A block's `id` is its hash, and `parent` is the hash of the previous block. */
type Entry = TreeEntry<Block>

/** The panel `nonces` lists at most this many tries, including the successful one. */
const triesMax = 7
/** The panels `headers` and `forgery` show this many of the newest blocks. */
const headersMax = 3

/**
 * The playground's picture for proof of work: the tree of blocks, and below it a panel that a lesson's step can choose.
 * - `nonces` repeats the search for the newest block's nonce.
 * - `headers` shows how the newest blocks are linked by their hashes.
 * - `forgery` shows how those links break if the payments are changed.
 *
 * Each panel draws the longest chain that a member has, which `chainAt` returns. `part(...names)` names an element, and
 * returns a CSS class if the lesson highlights it. The names are `nonce-N`, `hash-HEIGHT` and `previous-HEIGHT`, each
 * with `valid` or `invalid`.
 */
export function Picture(props: PictureProps): JSX.Element {
  return <Chain {...props} panels={{ nonces: Nonces, headers: Headers, forgery: Forgery }} />
}

/** Whether a block's hash (`id`) meets the difficulty target that `bits` encodes. */
function hasWork({ id, bits }: Block): boolean {
  return isSolved(id, targetOf(bits) ?? 0n)
}

function validity(isValid: boolean): string {
  return isValid ? 'valid' : 'invalid'
}

/**
 * The first nonces that the newest block's miner tried, and the one that worked. A simulated miner counts up from 0.
 */
function Nonces(props: PictureProps): JSX.Element {
  const entry = chainAt<Block>(props).at(-1)
  if (entry === undefined) return <p>No miner is running.</p>

  const { block } = entry
  // `blockOf` hashes the same block again with another nonce.
  const firstTries = Array.from({ length: Math.min(block.nonce, triesMax - 1) }, (_, nonce) => blockOf(block, nonce))
  const renderTry = (tried: Block): JSX.Element => (
    <p class={`${validity(hasWork(tried))} ${props.part(`nonce-${tried.nonce}`, validity(hasWork(tried)))}`}>
      <span>{tried.nonce}</span>
      <span class="hash">{nameOf(tried.id)}…</span>
      <b>{hasWork(tried) ? '✓ valid' : '✗ too big'}</b>
    </p>
  )

  return (
    <div class="nonce-search">
      <Header {...props} entry={entry} parent={undefined} />
      <div class="nonce-tries">
        <p>
          <b>nonce</b>
          <b>hash</b>
        </p>
        {firstTries.map(renderTry)}
        {block.nonce > firstTries.length && <small>{block.nonce - firstTries.length} more are too big</small>}
        {renderTry(block)}
      </div>
    </div>
  )
}

/** The headers of the newest blocks, side by side. If `edit` is given, it alters each block before it is drawn. */
function Headers({ edit, ...props }: PictureProps & { readonly edit?: (entry: Entry) => Entry }): JSX.Element {
  const entries = chainAt<Block>(props)
    .slice(-headersMax)
    .map((entry) => edit?.(entry) ?? entry)
  return (
    <div class="block-headers">
      {entries.map((entry, i) => (
        <Header {...props} entry={entry} parent={entries[i - 1]?.block} />
      ))}
    </div>
  )
}

function Forgery(props: PictureProps): JSX.Element {
  return (
    <>
      <b>A forged copy of the chain</b>
      <Headers {...props} edit={forged} />
    </>
  )
}

/** The block with each payment reduced to one coin. It keeps its nonce, but gets a new hash. */
function forged(entry: Entry): Entry {
  const { block } = entry
  const payments = block.payments.map((payment) => ({ ...payment, amount: 1 }))
  return { ...entry, block: blockOf({ ...block, payments }, block.nonce) }
}

interface HeaderProps extends PictureProps {
  readonly entry: Entry
  /** The block that is drawn before it. Undefined for the first one, whose link is not checked. */
  readonly parent: Block | undefined
}

/**
 * One block's header. Its hash gets the color `height + 1`, and its "previous hash" the color `height`, so that a hash
 * has the same color in both places where it appears.
 */
function Header({ entry: { block, height }, parent, part }: HeaderProps): JSX.Element {
  const isLinked = parent === undefined || parent.id === block.parent
  // The genesis block, at height 0, needs no proof of work.
  const isValid = height === 0 || hasWork(block)
  return (
    <div class={`block-header ${isLinked ? '' : 'is-unlinked'}`}>
      <b>{height === 0 ? 'genesis' : `block ${height}, by ${block.producer}`}</b>
      <small>{isLinked ? 'previous hash' : 'previous hash ✗'}</small>
      {height === 0 ? (
        <span>none</span>
      ) : (
        <span class={`hash ${part(`previous-${height}`, validity(isLinked))}`} style={colored(height)}>
          {nameOf(block.parent)}…
        </span>
      )}
      <small>payments</small>
      <span>{block.payments.map(paymentText).join(', ') || 'none'}</span>
      <small>nonce</small>
      <span>{block.nonce}</span>
      <small class="header-sum">{isValid ? 'hash of all this' : 'hash too big ✗'}</small>
      <span
        class={`hash ${part(`hash-${height}`, validity(isValid))}`}
        style={isValid ? colored(height + 1) : { '--hue': 'var(--broken)' }}
      >
        {nameOf(block.id)}…
      </span>
      {/* The line from the previous block's hash to this block's "previous hash". */}
      {parent !== undefined && (
        <svg viewBox="0 0 2 2" preserveAspectRatio="none" aria-hidden="true">
          <path d="M0 2H1V0H2" />
        </svg>
      )}
    </div>
  )
}
