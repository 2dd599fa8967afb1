import type { TreeEntry } from 'synod/internal/chain'
import type { NodeId } from 'synod/internal/core'
import type { ComponentChildren, JSX } from 'preact'
import type { ChainLook } from '../../lenses/parts/blockchain.ts'
import { looksAt } from '../../recording/recording.ts'
import type { PictureProps } from '../picture.ts'

// The playground draws a blockchain as a tree of blocks, with a panel below it that explains one of its rules. These
// are the parts that those panels share.

/** The number of coins that each holder has staked. */
type Stakes = Readonly<Record<NodeId, number>>

/**
 * The newest blocks of the longest chain that one of these members has at the moment `at`, oldest first. The caller
 * supplies its protocol's types: `Block`, and `Branch` for the state that the protocol keeps with each block.
 */
export function chainAt<Block, Branch = unknown>(
  { record, at }: Pick<PictureProps, 'record' | 'at'>,
  members: readonly NodeId[] = record.members,
): readonly TreeEntry<Block, Branch>[] {
  // `looksAt` returns the visible state of each member that is up.
  const looks = looksAt(record, at).flatMap(({ id, look }) => (members.includes(id) ? [look as ChainLook] : []))
  const [highest] = looks.toSorted((a, b) => b.height - a.height)
  return (highest?.entries() ?? []) as readonly TreeEntry<Block, Branch>[]
}

/** The total stake of some holders, by default of all. */
export function stakeOf(stakes: Stakes, holders: readonly NodeId[] = Object.keys(stakes)): number {
  return holders.reduce((sum, id) => sum + (stakes[id] ?? 0), 0)
}

export function percentOf(stakes: Stakes, holders: readonly NodeId[]): number {
  return (100 * stakeOf(stakes, holders)) / Math.max(1, stakeOf(stakes))
}

/** Gives the nth of several things one of the style sheet's hues 2 to 6. Hue 1 is reserved for final blocks. */
export function colored(nth: number): { readonly '--hue': string } {
  return { '--hue': `var(--hue-${2 + (nth % 5)})` }
}

interface StakeBarProps {
  readonly stakes: Stakes
  readonly holders: readonly NodeId[]
  /** The text beside a holder's name. Default: its share. */
  readonly label?: (id: NodeId) => string
  readonly children?: ComponentChildren
}

/** The stakes of some holders, end to end. The full width is all stake. */
export function StakeBar({ stakes, holders, label, children }: StakeBarProps): JSX.Element {
  // A holder's color depends on its place among all holders, so that it is the same in every bar.
  const allHolders = Object.keys(stakes).toSorted()
  const segment = (id: NodeId): JSX.Element | false => {
    const percent = percentOf(stakes, [id])
    return (
      percent > 0 && (
        <span style={{ ...colored(allHolders.indexOf(id)), width: `${percent}%` }}>
          <b>{id}</b> {label?.(id) ?? `${Math.round(percent)}%`}
        </span>
      )
    )
  }

  return (
    <div class="stake-bar">
      {holders.map(segment)}
      {children}
    </div>
  )
}
