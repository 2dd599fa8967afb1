import {
  ChainReader,
  headerBytes,
  headerHash,
  InvalidBlock,
  InvalidHeader,
  networks,
} from 'synod/internal/chain/bitcoin'
import { openQuestions, parseTransaction, readProof } from 'synod/internal/chain/bitcoin'
import type {
  AcceptedHeader,
  BlockLocation,
  HeaderTree,
  MerkleProof,
  OpenQuestion,
  Transaction,
} from 'synod/internal/chain/bitcoin'
import { Malformed } from 'synod/internal/core'
import { counted } from 'synod/internal/simulator'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { freeHeapBytes, largerHeapAdvice } from '../../terminal/heap.ts'
import { hasMagic, nameOf, readChainFile } from './files.ts'

// `synod chain verify` checks files of Bitcoin headers or blocks, and can report which block contains a transaction.
//
// A `ChainReader` does the validation. The files may have gaps, so it sorts the headers into "segments", each of which
// holds headers that are linked to each other. A segment is a `HeaderTree`, because it may contain forks. Its first
// header is `start`, and `best` is the tip with the most work. The report is about the main segment, `reader.tree`.

export interface VerifyOptions {
  /** The ID of a transaction, or a file with the raw transaction. */
  readonly transaction?: string
  /** A file with a Merkle proof, which shows that a block contains a transaction without the full block. */
  readonly proof?: string
  /** The height of the first header, if the files do not start at genesis. */
  readonly height?: number
  readonly network?: string
  readonly json?: boolean
}

/** Where a transaction was found. */
interface Inclusion {
  readonly id: string
  /** The segment that has the block. */
  readonly segment: HeaderTree
  readonly block: AcceptedHeader
  /** What a Merkle proof has left unproven. It is empty if the transaction was found in a full block. */
  readonly notProven: readonly OpenQuestion[]
}

/** Runs the command, and returns its exit code. Throws if the chain is invalid, or lacks the transaction. */
export async function verify(files: readonly string[], options: VerifyOptions): Promise<number> {
  const transaction = await wantedTransaction(options.transaction)
  const proof = options.proof === undefined ? undefined : await parseFile(options.proof, readProof)

  const { height, network } = options
  // Without a Merkle proof, the reader must look for the transaction in the full blocks.
  const searchesBlocks = transaction !== undefined && proof === undefined
  const reader = new ChainReader({
    now: Date.now() / 1000,
    network: networks.find(({ name }) => name === network),
    height,
    transactions: searchesBlocks ? [transaction.id] : [],
  })
  await readInto(reader, files)

  const main = reader.tree
  if (main === undefined) throw new UsageError(`${files.map(nameOf).join(', ')}: no headers found`)
  const inclusions = proof === undefined ? findInBlocks(reader, transaction) : findInProof(reader, proof, transaction)

  if (options.json === true) printJson(asJson(reader, main, inclusions))
  else printReport(reader, main, inclusions)
  return exitCodes.ok
}

/** The transaction to look for: its ID, and its contents if they were given in a file. */
type Wanted = Pick<Transaction, 'id'> & Partial<Transaction>

async function wantedTransaction(text: string | undefined): Promise<Wanted | undefined> {
  if (text === undefined) return undefined
  if (/^[0-9a-f]{64}$/i.test(text)) return { id: text.toLowerCase() }
  return parseFile(text, parseTransaction)
}

async function parseFile<T>(file: string, parse: (bytes: Uint8Array) => T): Promise<T> {
  const bytes = await readChainFile(file)
  try {
    return parse(bytes)
  } catch (error) {
    if (error instanceof Malformed) throw new UsageError(`${file}: ${error.message}`, { cause: error })
    throw error
  }
}

async function readInto(reader: ChainReader, files: readonly string[]): Promise<void> {
  try {
    for (const file of files) {
      const bytes = await readChainFile(file)
      checkHeap(bytes, nameOf(file))
      reader.add(bytes, nameOf(file))
    }
    reader.finish()
  } catch (cause) {
    if (cause instanceof Malformed) throw new UsageError(cause.message, { cause })
    if (!(cause instanceof InvalidHeader || cause instanceof InvalidBlock)) throw cause

    // If nothing names the network, the reader assumes mainnet. Another network's headers then seem to have the wrong
    // "target", which is the difficulty of their proof of work.
    const mayBeOtherNetwork = reader.network === undefined && cause.detail.code === 'wrong-target'
    const hint = mayBeOtherNetwork ? '. The files do not name their network: add --network if it is not mainnet' : ''
    throw new CommandError(`not valid: ${cause.message}${hint}`, exitCodes.failed, { cause })
  }
}

/** The heap that the reader uses for each header. */
const heapBytesPerHeader = 120

/** Throws `UsageError` if a file of headers would exhaust the heap. Files of blocks have too few headers to matter. */
function checkHeap(bytes: Uint8Array, file: string): void {
  const isBlockFile = hasMagic(bytes)
  const headers = isBlockFile ? 0 : Math.floor(bytes.length / headerBytes)
  const missingBytes = headers * heapBytesPerHeader - freeHeapBytes()
  if (missingBytes > 0)
    throw new UsageError(`${file}: not enough memory for ${headers} headers: ${largerHeapAdvice(missingBytes)}`)
}

/** Finds the transaction in the full blocks. Throws `CommandError` if it is in none. */
function findInBlocks(reader: ChainReader, transaction: Wanted | undefined): Inclusion[] {
  if (transaction === undefined) return []

  const { id } = transaction
  const location = reader.locate(reader.blocksWith(id))
  if (location !== undefined) {
    const { segment, block } = requireConfirmed(reader, location, `${id} is in`)
    return [{ id, segment, block, notProven: [] }]
  }

  // It was not found. If some blocks were given only as headers, it may be in one of those.
  const advice = `headers do not contain transactions: add --proof FILE with the output of \`bitcoin-cli gettxoutproof '["${id}"]'\``
  if (!reader.hasBlocks) throw new CommandError(advice)
  throw new CommandError(
    reader.hasHeaders ? `${id} is in none of the full blocks, and ${advice}` : `${id} is in none of these blocks`,
  )
}

/**
 * Returns the wanted transaction if the Merkle proof covers it. If none is wanted, returns all that the proof covers.
 */
function findInProof(reader: ChainReader, proof: MerkleProof, transaction: Wanted | undefined): Inclusion[] {
  const hash = headerHash(proof.header)
  const location = reader.locate([hash])
  if (location === undefined) {
    const gaps = gapsOf(reader)
    const hint = gaps.length === 0 ? '' : `. It may be in a gap: the files lack heights ${gapsText(gaps)}`
    throw new CommandError(`the proof is for block ${hash}, which is not in these files${hint}`)
  }

  const { segment, block } = requireConfirmed(reader, location, 'the proof is for')
  const proven = proof.proven.filter(({ id }) => transaction === undefined || id === transaction.id)
  if (proven.length === 0) throw new CommandError(`the proof does not cover ${transaction?.id ?? 'any transaction'}`)

  // A proof alone cannot tell a transaction from an inner node of the Merkle tree. The size of the transaction settles
  // that, and is known if the user has passed the raw transaction.
  const sized = transaction?.size === undefined ? undefined : { id: transaction.id, size: transaction.size }
  return proven.map(({ id }) => ({ id, segment, block, notProven: openQuestions(proof, sized) }))
}

/** Returns the block and its segment, or throws if the block confirms nothing. `subject` begins the error message. */
function requireConfirmed(
  reader: ChainReader,
  location: BlockLocation,
  subject: string,
): Pick<Inclusion, 'segment' | 'block'> {
  const { tree: segment, header, isOnBestChain } = location
  const found = `${subject} block ${segment.hashOf(header)}`
  if (!isOnBestChain) throw new CommandError(`${found}, which is not part of the chain with the most work`)

  // If the files have a chain from genesis, a block that is not linked to that chain proves nothing.
  const main = reader.tree
  const isDetachedFromGenesis = main?.fromGenesis === true && segment !== main
  if (isDetachedFromGenesis)
    throw new UsageError(
      `${found}, which is not linked to the chain from genesis: add the file with the parent of block ${segment.hashOf(segment.start)}`,
    )

  return { segment, block: header }
}

/** A range of heights, including both ends. */
interface Gap {
  readonly from: number
  readonly to: number
}

/** The heights that are missing before and between the segments whose heights are known. */
function gapsOf({ segments }: ChainReader): Gap[] {
  const gaps: Gap[] = []
  const known = segments.filter(({ heightsKnown }) => heightsKnown)

  let firstUncovered = 0
  for (const { start, best } of known.toSorted((a, b) => a.start.height - b.start.height)) {
    if (start.height > firstUncovered) gaps.push({ from: firstUncovered, to: start.height - 1 })
    firstUncovered = Math.max(firstUncovered, best.height + 1)
  }
  return gaps
}

function gapsText(gaps: readonly Gap[]): string {
  return gaps.map(({ from, to }) => (from === to ? `${from}` : `${from} to ${to}`)).join(', ')
}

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

function printReport(reader: ChainReader, main: HeaderTree, inclusions: readonly Inclusion[]): void {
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

function asJson(reader: ChainReader, main: HeaderTree, inclusions: readonly Inclusion[]): object {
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
