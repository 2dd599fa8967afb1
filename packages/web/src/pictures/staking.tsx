import type { NodeId } from 'synod/internal/core'
import type { Block, Branch } from 'synod/internal/protocols/proof-of-stake'
import type { JSX } from 'preact'
import { sides } from '../recording/faults.ts'
import { phrase } from '../recording/phrase.ts'
import { latest } from '../recording/sorted.ts'
import { Words } from '../view/words.tsx'
import { Chain } from './blocks/chain.tsx'
import { chainAt, percentOf, StakeBar } from './blocks/panel.tsx'
import type { PictureProps } from './picture.ts'
import { Lottery } from './staking/lottery.tsx'
import { Rival, Threshold, Votes } from './staking/votes.tsx'
import './staking.css'

/**
 * The playground's picture for proof of stake: the tree of blocks, and below it a panel that a lesson's step can
 * choose.
 * - `lottery` shows how each slot's proposer is drawn.
 * - `votes` shows the epochs, and the votes between their checkpoints.
 * - `rival` shows what a conflicting checkpoint in the same epoch would need.
 * - `surround` shows what one in a later epoch would need.
 * - `stakes` shows the stake on each side of a partition.
 *
 * Each panel draws the longest chain that a member has, which `chainAt` returns. Its last block is called the tip.
 *
 * A lesson highlights elements by name. The panels' calls of `part(...names)` name an element, and return a CSS
 * class if it is highlighted. For example, `side ab 40%` is the stake of a and b on their side of a partition.
 */
export function Picture(props: PictureProps): JSX.Element {
  return <Chain {...props} panels={{ lottery: Lottery, votes: Votes, rival: Rival, surround: Rival, stakes: Sides }} />
}

/** For each side of a partition, its share of the stake according to its own branch. */
function Sides(props: PictureProps): JSX.Element {
  const { record, at, part } = props
  const groups = sides(record.members, latest(record.cuts, at)?.links ?? new Set())
  const renderSide = (ids: readonly NodeId[]): JSX.Element => {
    const { stakes = {} } = chainAt<Block, Branch>(props, ids).at(-1) ?? {}
    const percent = `${Math.round(percentOf(stakes, ids))}%`
    return (
      <div class={`stake-tally ${part('side', ids.join(''), percent)}`}>
        <p>
          {groups.length === 1 ? (
            'Share of the stake'
          ) : (
            <>
              <span>
                <Words of={phrase`Stake of ${ids} on their own branch`} />
              </span>
              <b>{percent}</b>
            </>
          )}
        </p>
        <StakeBar stakes={stakes} holders={ids} />
        <Threshold />
      </div>
    )
  }

  return <>{groups.map(renderSide)}</>
}
