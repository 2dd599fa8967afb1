import type { Checkpoint, TreeEntry } from 'synod/internal/chain'
import type { NodeId } from 'synod/internal/core'
import type { Block, Branch } from 'synod/internal/protocols/proof-of-stake'
import type { JSX } from 'preact'
import { percentOf } from '../blocks/panel.tsx'
import type { PictureProps } from '../picture.ts'

// Draws the epochs of a chain, for the playground's picture for proof of stake. Time is divided into slots, each with
// at most one block, and several slots make an epoch. Each epoch has one block as its checkpoint, whose ID is the
// checkpoint's `root`. Votes first make a checkpoint justified, and then final. The tip is the chain's last block.
//
// `part(...names)` names an element, and returns a CSS class if a lesson highlights it.

/** A block, with the state of the chain that ends in it: the stakes, and the justified and finalized checkpoints. */
type Entry = TreeEntry<Block, Branch>

/** A vote names two checkpoints, a source and a later target. A link is such a pair, with those that voted for it. */
export interface Link {
  readonly source: Checkpoint
  readonly target: Checkpoint
  readonly voters: NodeId[]
}

/** At most this many of the latest epochs are shown. */
const epochsMax = 4

/** Groups the votes in a chain by their source and target epochs. */
export function linksIn(chain: readonly Entry[]): readonly Link[] {
  const links = new Map<string, Link>()
  for (const { source, target, validator } of chain.flatMap(({ block }) => block.votes)) {
    const name = `${source.epoch} ${target.epoch}`
    const link = links.get(name) ?? { source, target, voters: [] }
    link.voters.push(validator)
    links.set(name, link)
  }
  return [...links.values()]
}

export interface ChainProps extends PictureProps {
  readonly chain: readonly Entry[]
}

export function heightOf({ root }: Checkpoint, chain: readonly Entry[]): number | undefined {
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
 * one more arrow shows a forbidden "surround vote", which begins one epoch before that link and ends one epoch after:
 *
 *   epoch           1     2     3     4
 *   surrounded            o --> o
 *   surround vote   o --------------> o
 */
export function Epochs({
  chain,
  part,
  surrounded,
}: ChainProps & { readonly surrounded?: Link | undefined }): JSX.Element {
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

  // The arrow of a link is labeled with the share of the tip's stake that has voted for it.
  const renderLink = ({ source, target, voters }: Link): JSX.Element => (
    <b class="epoch-link" style={{ gridColumn: `${column(source)} / ${column(target)}` }}>
      {Math.round(percentOf(tip?.stakes ?? {}, voters))}%
    </b>
  )
  const isShown = (checkpoint: Checkpoint): boolean => column(checkpoint) > 0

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
      {linksIn(chain).map((link) => isShown(link.source) && renderLink(link))}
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
