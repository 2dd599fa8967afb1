import type { Block, Branch } from 'synod/internal/protocols/proof-of-stake'
import type { JSX } from 'preact'
import { chainAt, percentOf, StakeBar } from '../blocks/panel.tsx'
import type { PictureProps } from '../picture.ts'
import { Epochs, heightOf, linksIn, type ChainProps, type Link } from './epochs.tsx'

// The panels about votes in the playground's picture for proof of stake. Each epoch has one block as its checkpoint.
// A vote names a link, which leads from a source checkpoint to a later target, and needs two thirds of the stake.
//
// The panels draw the longest chain that a member has, which `chainAt` returns. `part(...names)` names an element, and
// returns a CSS class if a lesson highlights it.

/** At most this many of the latest links get a tally. */
const linksMax = 2

const twoThirdsPercent = 200 / 3

/** The epochs, and a tally for each of the latest links. */
export function Votes(props: PictureProps): JSX.Element {
  const chain = chainAt<Block, Branch>(props)
  return (
    <>
      <Epochs {...props} chain={chain} />
      {linksIn(chain)
        .slice(-linksMax)
        .map((link) => (
          <Tally {...props} chain={chain} link={link} />
        ))}
    </>
  )
}

/** A bar with the stake that has voted for a link. */
function Tally({ chain, link: { source, target, voters }, part }: ChainProps & { readonly link: Link }): JSX.Element {
  const { stakes = {} } = chain.at(-1) ?? {}
  const from = heightOf(source, chain)
  const to = heightOf(target, chain)
  const percent = Math.round(percentOf(stakes, voters))

  return (
    <div class={`stake-tally ${part(`link-${from}-${to}`, `${percent}%`)}`}>
      <p>
        <span>
          Votes “block {from} → block {to}”
        </span>
        <b>{percent}%</b>
      </p>
      <StakeBar stakes={stakes} holders={voters} />
      <Threshold />
    </div>
  )
}

export function Threshold(): JSX.Element {
  return <small class="stake-threshold">2/3 of the stake</small>
}

/**
 * Shows why a conflicting checkpoint cannot get two thirds of the stake honestly. Suppose that 80% has voted for the
 * latest link. A rival can get the other 20% for free, but the remaining 47% must come from validators that have voted
 * already. They lose their stake for that second vote, because it either has the same target epoch as their first, or
 * is a _surround vote_: its link begins before the first one's, and ends after it.
 */
export function Rival(props: PictureProps): JSX.Element {
  const chain = chainAt<Block, Branch>(props)
  const link = linksIn(chain).at(-1)
  if (link === undefined) return <p>The chain has no votes yet.</p>

  const notVotedPercent = 100 - percentOf(chain.at(-1)?.stakes ?? {}, link.voters)
  const overlapPercent = Math.max(0, twoThirdsPercent - notVotedPercent)
  const isSurround = props.scene?.view === 'surround'

  return (
    <>
      <Epochs {...props} chain={chain} surrounded={isSurround ? link : undefined} />
      <Tally {...props} chain={chain} link={link} />
      <div class={`stake-tally is-rival ${props.part('overlap', `${Math.round(overlapPercent)}%`)}`}>
        <div class="stake-bar">
          <span style={{ '--hue': 'var(--broken)', width: `${overlapPercent}%` }}>
            {Math.round(overlapPercent)}% must {isSurround ? 'cast a surround vote' : 'vote twice'}
          </span>
          {notVotedPercent > 0 && (
            <span style={{ '--hue': 'var(--soft)', width: `${twoThirdsPercent - overlapPercent}%` }}>the rest</span>
          )}
        </div>
        <p>The 2/3 that a rival checkpoint needs</p>
      </div>
    </>
  )
}
