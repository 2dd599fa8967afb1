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
 * The playground's picture for proof of stake. `Chain` draws the tree of blocks, and below it the panel that the
 * lesson's current step has chosen:
 *
 * - `lottery` shows how the proposer of each block is drawn.
 * - `votes` shows the validators' votes for _checkpoints_, the blocks at which the epochs (voting periods) begin.
 * - `rival` shows how much stake would have to vote twice to support a conflicting checkpoint in the same epoch.
 * - `surround` shows the same for a conflicting checkpoint in a later epoch, so it uses the same component.
 * - `stakes` shows the stake on each side of a network partition.
 */
export function Picture(props: PictureProps): JSX.Element {
  return <Chain {...props} panels={{ lottery: Lottery, votes: Votes, rival: Rival, surround: Rival, stakes: Sides }} />
}

/**
 * For each side of a partition, draws its share of the stake according to its own branch, with a mark at the threshold
 * of two thirds. Without a partition, all members form one side. `at` is the moment of the recorded run that is drawn.
 */
function Sides(props: PictureProps): JSX.Element {
  const { record, at, part } = props
  // `cuts` records which network links are cut, over time.
  const groups = sides(record.members, latest(record.cuts, at)?.links ?? new Set())
  const renderSide = (ids: readonly NodeId[]): JSX.Element => {
    // The stakes after the last block of the longest chain that a member of this side has.
    const { stakes = {} } = chainAt<Block, Branch>(props, ids).at(-1) ?? {}
    const percent = `${Math.round(percentOf(stakes, ids))}%`
    // `part` gives the element a name such as `side ab 40%`, and returns a CSS class if the lesson highlights it.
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
