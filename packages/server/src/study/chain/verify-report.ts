import type { ChainReader } from 'synod/internal/chain/bitcoin'
import type { AcceptedHeader, HeaderTree, OpenQuestion } from 'synod/internal/chain/bitcoin'
import { counted } from 'synod/internal/simulator'
import { printLine } from '../../terminal/output.ts'
import { gapsOf, gapsText } from './gaps.ts'
import type { Inclusion } from './inclusion.ts'

// The result of `synod chain verify`, as text or JSON.
//
// The files may have gaps, so the `ChainReader` has sorted the headers into "segments" of linked headers. A segment is a
// `HeaderTree`, whose first header is `start`, and whose tip with the most work is `best`. The report is about the
// `main` segment. An `Inclusion` says in which block a transaction was found.

/** The number of confirmations: the transaction's block and those above it in its segment. */
function confirmationsOf({ segment, block }: Inclusion): number {
  return segment.best.height - block.height + 1
}

/** The work of the transaction's block and those above it. A header's `work` is cumulative, so this is a difference. */
function confirmingWork({ segment, block }: Inclusion): bigint {
  return segment.best.work - (block.parent?.work ?? 0n)
}

/** How many headers and blocks are in other segments than the main one. */
function countUnlinked({ segments, tree: main }: ChainReader): number {
  return segments.reduce((sum, segment) => sum + (segment === main ? 0 : segment.size), 0)
}

export function printReport(reader: ChainReader, main: HeaderTree, inclusions: readonly Inclusion[]): void {
  printLine(`${extentText(main)}, to ${timeText(main.best)}: valid`)

  if (!main.fromGenesis)
    printLine(`Not linked to ${chainName(main)} genesis block: only their own proof of work supports these blocks.`)
  if (!main.heightsKnown)
    printLine("Their targets were not checked. To check them, pass the first block's height with --height.")

  const others = countUnlinked(reader)
  const gaps = gapsOf(reader)
  if (others > 0) {
    const missing = gaps.length === 0 ? 'blocks between them are missing' : `the files lack heights ${gapsText(gaps)}`
    printLine(
      `${others} more ${others === 1 ? 'block is' : 'blocks are'} checked separately, and not linked to these: ${missing}.`,
    )
  }

  for (const inclusion of inclusions) printLine(inclusionText(inclusion))
  if (inclusions.some(({ segment }) => segment !== main))
    printLine('That block is among those checked separately: its depth and work count only the blocks linked to it.')

  const questions = new Set(inclusions.flatMap(({ notProven }) => notProven))
  for (const question of questions) printLine(notProvenTexts[question])
}

function inclusionText(inclusion: Inclusion): string {
  const { id, segment, block } = inclusion
  const place = segment.heightsKnown ? block.height : segment.hashOf(block)
  const confirmations = counted(confirmationsOf(inclusion), 'confirmation')
  const bits = Math.log2(Number(confirmingWork(inclusion))).toFixed(1)
  return `${shortId(id)} is in block ${place}, with ${confirmations} and 2^${bits} hashes of work`
}

const notProvenTexts: Readonly<Record<OpenQuestion, string>> = {
  'inner-node':
    'Not proven: that this is a transaction rather than an inner node of the Merkle tree. Pass the raw transaction with --transaction FILE.',
  depth: "Not proven: the depth of the Merkle tree. Include the block's first transaction in gettxoutproof.",
}

/** Says which blocks the segment covers. The genesis block is not counted, but any other first block is. */
function extentText(segment: HeaderTree): string {
  const { start, best } = segment
  const afterFirst = best.height - start.height
  if (segment.fromGenesis) return `${afterFirst} blocks after ${chainName(segment)} genesis`
  if (afterFirst === 0) return '1 block'
  return segment.heightsKnown ? `blocks ${start.height} to ${best.height}` : `${afterFirst + 1} blocks`
}

function chainName({ network }: HeaderTree): string {
  return network.name === 'mainnet' ? "Bitcoin's" : `${network.name}'s`
}

function timeText(header: AcceptedHeader): string {
  return new Date(header.time * 1000).toISOString().replace('T', ' ').replace('.000Z', ' UTC')
}

function shortId(id: string): string {
  return `${id.slice(0, 8)}…${id.slice(-4)}`
}

export function asJson(reader: ChainReader, main: HeaderTree, inclusions: readonly Inclusion[]): object {
  const { best, network, fromGenesis, heightsKnown } = main
  return {
    network: network.name,
    fromGenesis,
    // The target changes at certain heights, so it can be checked only if the heights are known.
    targetsChecked: heightsKnown,
    // As in `extentText`, the genesis block is not counted.
    blocks: best.height - main.start.height + (fromGenesis ? 0 : 1),
    leftOut: countUnlinked(reader),
    gaps: gapsOf(reader),
    tip: blockJson(main, best),
    work: String(best.work),
    transactions: inclusions.map((inclusion) => ({
      id: inclusion.id,
      block: blockJson(inclusion.segment, inclusion.block),
      linkedToTip: inclusion.segment === main,
      depth: confirmationsOf(inclusion),
      work: String(confirmingWork(inclusion)),
      notProven: inclusion.notProven,
    })),
  }
}

function blockJson(segment: HeaderTree, header: AcceptedHeader): object {
  const hash = segment.hashOf(header)
  return segment.heightsKnown ? { hash, height: header.height, time: header.time } : { hash, time: header.time }
}
