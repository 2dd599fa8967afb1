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

type Entry = TreeEntry<Block, Branch>

/** A link from one checkpoint to a later one, and the validators whose votes for it the chain contains. */
interface Link {
  readonly source: Checkpoint
  readonly target: Checkpoint
  readonly voters: NodeId[]
}

const drawsMax = 7
const epochsMax = 4
const linksMax = 2
/** As a percentage. */
const twoThirds = 200 / 3

/**
 * The picture for proof of stake: the block tree, and a panel that a lesson's step can choose. `lottery` shows each
 * slot's draw, `votes` the epochs and the votes between their checkpoints, `rival` what a conflicting checkpoint would
 * need, `surround` what one in a later epoch would need, and `stakes` the stake on each side of a partition.
 *
 * A lesson can highlight the chain's parts, and `tickets`, `draw-SLOT ticket-N ID`, `checkpoint-HEIGHT STATUS`,
 * `link-SOURCE-TARGET PERCENT%`, `overlap PERCENT%` and `side IDS PERCENT%`.
 */
export function Picture(props: PictureProps): JSX.Element {
  return <Chain {...props} panels={{ lottery: Lottery, votes: Votes, rival: Rival, surround: Rival, stakes: Sides }} />
}

/**
 * Each coin of stake is one ticket. This repeats the draws of the latest slots, with the stakes of the genesis block.
 */
function Lottery(props: PictureProps): JSX.Element {
  const { record, part } = props
  const started = record.samples(record.members[0] ?? '').find(({ look }) => look !== undefined)
  const [genesis] = chainAt<Block, Branch>({ record, at: started?.at ?? 0 })
  if (genesis === undefined) return <p>No validator is running.</p>

  const { stakes, block } = genesis
  const holders = Object.keys(stakes).toSorted()
  const total = stakeOf(stakes)
  const last = chainAt<Block, Branch>(props).at(-1)?.block.slot ?? 0

  const tickets = (id: NodeId): string => {
    const first = stakeOf(stakes, holders.slice(0, holders.indexOf(id)))
    return `${first}–${first + stakeOf(stakes, [id]) - 1}`
  }
  const renderDraw = (slot: number): JSX.Element => {
    const ticket = ticketOf(block.id, slot, total)
    const winner = leaderOf(block.id, slot, stakes) ?? ''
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
        <StakeBar stakes={stakes} holders={holders} label={tickets} />
      </div>
      {Array.from({ length: last }, (_, i) => i + 1)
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

function statusOf({ epoch }: Checkpoint, tip: Branch | undefined): string {
  if (epoch <= (tip?.finalized.epoch ?? 0)) return 'final'
  return tip?.justified.some((candidate) => candidate.epoch === epoch) === true ? 'justified' : 'checkpoint'
}

/**
 * The blocks by epoch, with an arrow for each link that has votes. If `surrounded` is given, one more arrow shows a
 * forbidden vote that begins before that link and ends after it.
 */
function Epochs({ chain, part, surrounded }: ChainProps & { readonly surrounded?: Link | undefined }): JSX.Element {
  // The second of an entry's checkpoints is that of its own epoch.
  const byEpoch = new Map(chain.map(({ checkpoints: [, epochCheckpoint] }) => [epochCheckpoint.epoch, epochCheckpoint]))
  const checkpoints = [...byEpoch.values()].slice(-epochsMax)
  const column = ({ epoch }: Checkpoint): number => checkpoints.findIndex((candidate) => candidate.epoch === epoch) + 1
  const tip = chain.at(-1)
  const final = (tip && heightOf(tip.finalized, chain)) ?? 0

  return (
    <div class="epochs">
      {surrounded && (
        <b
          class="epoch-link is-surround"
          style={{ gridColumn: `${column(surrounded.source) - 1} / ${column(surrounded.target) + 1}` }}
        >
          ✗ to a rival of block {tip && heightOf(tip.checkpoints[1], chain)}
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
              {chain.map(
                ({ checkpoints: [, epochCheckpoint], block, height }) =>
                  epochCheckpoint.epoch === checkpoint.epoch && (
                    <span
                      class={`${block.id === checkpoint.root ? 'checkpoint' : ''} ${height <= final ? 'is-final' : ''}`}
                    >
                      {height}
                    </span>
                  ),
              )}
            </p>
            <b>↑{status}</b>
            <small>epoch {checkpoint.epoch}</small>
          </div>
        )
      })}
    </div>
  )
}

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
 * Shows why a conflicting checkpoint cannot get two thirds of the stake honestly. Even with all the stake that has not
 * voted for the latest link, it needs some that has. Those validators would break a slashing rule.
 */
function Rival(props: PictureProps): JSX.Element {
  const chain = chainAt<Block, Branch>(props)
  const link = linksIn(chain).at(-1)
  if (link === undefined) return <p>The chain has no votes yet.</p>

  const notVotedPercent = 100 - percentOf(chain.at(-1)?.stakes ?? {}, link.voters)
  const overlapPercent = Math.max(0, twoThirds - notVotedPercent)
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
            <span style={{ '--hue': 'var(--soft)', width: `${twoThirds - overlapPercent}%` }}>the rest</span>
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
