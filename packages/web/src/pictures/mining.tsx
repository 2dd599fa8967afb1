import { targetOf, type TreeEntry } from 'synod/internal/chain'
import { blockOf, isSolved, type Block } from 'synod/internal/protocols/proof-of-work'
import type { JSX } from 'preact'
import { nameOf, paymentText } from '../lenses/parts/blockchain.ts'
import { Chain } from './blocks/chain.tsx'
import { chainAt, colored } from './blocks/panel.tsx'
import type { PictureProps } from './picture.ts'

type Entry = TreeEntry<Block>

const triesMax = 7
const headersMax = 3

/**
 * The picture for proof of work: the block tree, and a panel that a lesson's step can choose. `nonces` repeats the
 * search for the newest block, `headers` shows how the newest blocks are linked, and `forgery` hashes them again with
 * their payments reduced to one coin.
 *
 * A lesson can highlight the chain's parts, and `nonce-N`, `hash-HEIGHT` and `previous-HEIGHT`, each `valid` or
 * `invalid`.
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
  /** The block that is drawn before it. */
  readonly parent: Block | undefined
}

/** One block's header. A hash has the same color here and in the next block's "previous hash". */
function Header({ entry: { block, height }, parent, part }: HeaderProps): JSX.Element {
  const isLinked = parent === undefined || parent.id === block.parent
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
      {parent !== undefined && (
        <svg viewBox="0 0 2 2" preserveAspectRatio="none" aria-hidden="true">
          <path d="M0 2H1V0H2" />
        </svg>
      )}
    </div>
  )
}
