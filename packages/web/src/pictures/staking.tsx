import { leaderOf, ticketOf, type Checkpoint, type TreeEntry } from 'synod/internal/chain'
import type { NodeId } from 'synod/internal/core'
import type { Block, Branch } from 'synod/internal/protocols/proof-of-stake'
import type { JSX } from 'preact'
import { sides } from '../recording/faults.ts'
import { phrase } from '../recording/phrase.ts'
import { latest } from '../recording/sorted.ts'
import { Words } from '../view/words.tsx'
import { Chain } from './blocks/chain.tsx'
import { chainAt, percentOf, StakeBar, stakeOf } from './blocks/panel.tsx'
import type { PictureProps } from './picture.ts'
import './staking.css'

// Time is divided into slots, each with at most one block, and several slots make an epoch. Each epoch has one block as
// its checkpoint, whose ID is the checkpoint's `root`. Votes first make a checkpoint justified, and then final.

/** A block, with the state of the chain that ends in it: the stakes, and the justified and finalized checkpoints. */
type Entry = TreeEntry<Block, Branch>

/** A vote names two checkpoints, a source and a later target. A link is such a pair, with those that voted for it. */
interface Link {
  readonly source: Checkpoint
  readonly target: Checkpoint
  readonly voters: NodeId[]
}

// The panels show at most this many of the latest draws, epochs and links.
const drawsMax = 7
const epochsMax = 4
const linksMax = 2

const twoThirdsPercent = 200 / 3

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
 * A lesson highlights elements by name. The calls of `part(...names)` below give an element its names, and return a CSS
 * class if it is highlighted. For example, `link-4-8 75%` is the tally of the votes from block 4 to block 8.
 */
export function Picture(props: PictureProps): JSX.Element {
  return <Chain {...props} panels={{ lottery: Lottery, votes: Votes, rival: Rival, surround: Rival, stakes: Sides }} />
}

/**
 * Shows the draws of the latest slots, in which each coin of stake is one ticket. The protocol always draws from the
 * genesis block's ID and stakes, so the picture can compute the same draws again.
 */
function Lottery(props: PictureProps): JSX.Element {
  const { record, part } = props

  // A chain holds only its newest blocks. So take the genesis block from the moment at which the first member started.
  const firstState = record.samples(record.members[0] ?? '').find(({ look }) => look !== undefined)
  const [genesis] = chainAt<Block, Branch>({ record, at: firstState?.at ?? 0 })
  if (genesis === undefined) return <p>No validator is running.</p>

  const { stakes, block } = genesis
  const holders = Object.keys(stakes).toSorted()
  const total = stakeOf(stakes)
  const tipSlot = chainAt<Block, Branch>(props).at(-1)?.block.slot ?? 0

  // The tickets are numbered from 0, and each holder has a consecutive range of them.
  const ticketRange = (id: NodeId): string => {
    const first = stakeOf(stakes, holders.slice(0, holders.indexOf(id)))
    return `${first}–${first + stakeOf(stakes, [id]) - 1}`
  }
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
      {Array.from({ length: tipSlot }, (_, i) => i + 1)
        .slice(-drawsMax)
        .map(renderDraw)}
    </>
  )
}

/** Groups the votes in a chain by their source and target epochs. */
function linksIn(chain: readonly Entry[]): readonly Link[] {
  const links = new Map<string, Link>()
  for (const { source, target, validator } of chain.flatMap(({ block }) => block.votes)) {
    const name = `${source.epoch} ${target.epoch}`
    const link = links.get(name) ?? { source, target, voters: [] }
    link.voters.push(validator)
    links.set(name, link)
  }
  return [...links.values()]
}

/** The epochs, and a tally for each of the latest links. */
function Votes(props: PictureProps): JSX.Element {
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

interface ChainProps extends PictureProps {
  readonly chain: readonly Entry[]
}

function heightOf({ root }: Checkpoint, chain: readonly Entry[]): number | undefined {
  return chain.find(({ block }) => block.id === root)?.height
}

/** How far a checkpoint has come, according to the tip. A plain `checkpoint` is not justified yet. */
function statusOf({ epoch }: Checkpoint, tip: Branch | undefined): string {
  if (epoch <= (tip?.finalized.epoch ?? 0)) return 'final'
  return tip?.justified.some((candidate) => candidate.epoch === epoch) === true ? 'justified' : 'checkpoint'
}

/** The checkpoint of the epoch that a block belongs to. An entry has two: the previous epoch's, and then its own. */
function ownCheckpoint({ checkpoints: [, own] }: Entry): Checkpoint {
  return own
}

/**
 * A grid with a column of blocks for each epoch, and an arrow for each link that has votes. If `surrounded` is given,
 * one more arrow shows a forbidden "surround vote", which begins one epoch before that link and ends one epoch after
 * it.
 */
function Epochs({ chain, part, surrounded }: ChainProps & { readonly surrounded?: Link | undefined }): JSX.Element {
  const checkpointByEpoch = new Map(chain.map(ownCheckpoint).map((checkpoint) => [checkpoint.epoch, checkpoint]))
  const checkpoints = [...checkpointByEpoch.values()].slice(-epochsMax)

  // Grid columns count from 1. The result is 0 for an epoch that is not shown.
  const column = ({ epoch }: Checkpoint): number => checkpoints.findIndex((candidate) => candidate.epoch === epoch) + 1

  const tip = chain.at(-1)
  const finalHeight = (tip && heightOf(tip.finalized, chain)) ?? 0

  const renderBlock = ({ block, height }: Entry, checkpoint: Checkpoint): JSX.Element => (
    <span class={`${block.id === checkpoint.root ? 'checkpoint' : ''} ${height <= finalHeight ? 'is-final' : ''}`}>
      {height}
    </span>
  )

  return (
    <div class="epochs">
      {surrounded && (
        <b
          class="epoch-link is-surround"
          style={{ gridColumn: `${column(surrounded.source) - 1} / ${column(surrounded.target) + 1}` }}
        >
          ✗ to a rival of block {tip && heightOf(ownCheckpoint(tip), chain)}
        </b>
      )}
      {linksIn(chain).map(
        ({ source, target, voters }) =>
          column(source) > 0 && (
            <b class="epoch-link" style={{ gridColumn: `${column(source)} / ${column(target)}` }}>
              {Math.round(percentOf(tip?.stakes ?? {}, voters))}%
            </b>
          ),
      )}
      {checkpoints.map((checkpoint) => {
        const status = statusOf(checkpoint, tip)
        return (
          <div class={`epoch is-${status} ${part(`checkpoint-${heightOf(checkpoint, chain)}`, status)}`}>
            <p>
              {chain.map((entry) => ownCheckpoint(entry).epoch === checkpoint.epoch && renderBlock(entry, checkpoint))}
            </p>
            <b>↑{status}</b>
            <small>epoch {checkpoint.epoch}</small>
          </div>
        )
      })}
    </div>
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

function Threshold(): JSX.Element {
  return <small class="stake-threshold">2/3 of the stake</small>
}

/**
 * Shows why a conflicting checkpoint cannot get two thirds of the stake honestly. Suppose that 80% has voted for the
 * latest link. A rival can get the other 20% for free, but the remaining 47% must come from validators that have voted
 * already. Their second vote breaks a rule, for which they lose their stake.
 */
function Rival(props: PictureProps): JSX.Element {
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
