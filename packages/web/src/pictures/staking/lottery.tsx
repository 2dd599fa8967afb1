import { leaderOf, ticketOf } from 'synod/internal/chain'
import type { NodeId } from 'synod/internal/core'
import type { Block, Branch } from 'synod/internal/protocols/proof-of-stake'
import type { JSX } from 'preact'
import { chainAt, StakeBar, stakeOf } from '../blocks/panel.tsx'
import type { PictureProps } from '../picture.ts'

// A panel in the playground's picture for proof of stake. Time is divided into slots, and a lottery chooses each slot's
// proposer. `part(...names)` names an element, and returns a CSS class if a lesson highlights it.

/** At most this many of the latest draws are shown. */
const drawsMax = 7

/**
 * Shows the draws of the latest slots, in which each coin of stake is one ticket. The protocol always draws from the
 * genesis block's ID and stakes, so the picture can compute the same draws again.
 */
export function Lottery(props: PictureProps): JSX.Element {
  const { record, part } = props

  // `chainAt` returns only the newest blocks as of a given moment, oldest first. To get the genesis block, ask
  // for the moment when the first member started: its first recorded state (sample) with anything to show (`look`).
  const samplesOfFirstMember = record.samples(record.members[0] ?? '')
  const startedAt = samplesOfFirstMember.find(({ look }) => look !== undefined)?.at ?? 0
  const [genesis] = chainAt<Block, Branch>({ record, at: startedAt })
  if (genesis === undefined) return <p>No validator is running.</p>

  const { stakes, block } = genesis
  const holders = Object.keys(stakes).toSorted()
  const total = stakeOf(stakes)

  // Show the last few slots up to that of the newest block, at the moment that the page displays.
  const newestSlot = chainAt<Block, Branch>(props).at(-1)?.block.slot ?? 0
  const shownSlots = Array.from({ length: newestSlot }, (_, i) => i + 1).slice(-drawsMax)

  // The tickets are numbered from 0, and each holder has a consecutive range of them.
  const ticketRange = (id: NodeId): string => {
    const earlierHolders = holders.slice(0, holders.indexOf(id))
    const first = stakeOf(stakes, earlierHolders)
    const count = stakeOf(stakes, [id])
    return `${first}–${first + count - 1}`
  }

  // A draw is a bar of all tickets, with a marker at the one that was drawn. That ticket's holder wins the slot.
  const renderDraw = (slot: number): JSX.Element => {
    const ticket = ticketOf(block.id, slot, total)
    const winner = leaderOf(block.id, slot, stakes) ?? ''
    // A ticket in the upper half (`is-high`) has its label on the left, so that the label stays inside the bar.
    return (
      <div class={`lottery-row lottery-draw ${part(`draw-${slot}`, `ticket-${ticket}`, winner)}`}>
        <span>slot {slot}</span>
        <StakeBar stakes={stakes} holders={holders} label={() => ''}>
          <i class={2 * ticket < total ? 'ticket' : 'ticket is-high'} style={{ left: `${(100 * ticket) / total}%` }}>
            {ticket}: {winner} wins
          </i>
        </StakeBar>
      </div>
    )
  }

  return (
    <>
      <div class={`lottery-row ${part('tickets')}`}>
        <b>tickets</b>
        <StakeBar stakes={stakes} holders={holders} label={ticketRange} />
      </div>
      {shownSlots.map(renderDraw)}
    </>
  )
}
