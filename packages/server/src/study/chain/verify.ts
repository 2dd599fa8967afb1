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

export interface VerifyOptions {
  readonly transaction?: string
  readonly proof?: string
  readonly height?: number
  readonly network?: string
  readonly json?: boolean
}

/** A transaction of the chain. */
interface Inclusion {
  readonly id: string
  /** The segment of the chain that has the block. */
  readonly tree: HeaderTree
  readonly block: AcceptedHeader
  /** What a Merkle proof has left unproven. */
  readonly open: readonly OpenQuestion[]
}

/**
 * `synod chain verify`: verifies files of Bitcoin headers or blocks, and reports which block contains the transaction.
 * If the files have gaps, the reader splits them into segments of linked headers, and `reader.tree` is the main one.
 */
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

  const { tree } = reader
  if (tree === undefined) throw new UsageError(`${files.map(nameOf).join(', ')}: no headers found`)
  const inclusions = proof === undefined ? findInBlocks(reader, transaction) : findInProof(reader, proof, transaction)

  if (options.json === true) printJson(asJson(reader, tree, inclusions))
  else print(reader, tree, inclusions)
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

    // The reader assumes mainnet, where another network's targets are wrong.
    const mayBeOtherNetwork = reader.network === undefined && cause.detail.code === 'wrong-target'
    const hint = mayBeOtherNetwork ? '. The files do not name their network: add --network if it is not mainnet' : ''
    throw new CommandError(`not valid: ${cause.message}${hint}`, exitCodes.failed, { cause })
  }
}

/** The heap that the reader uses for each header. */
const heapBytesPerHeader = 120

/** Throws `UsageError` if a file of headers would exhaust the heap. Files of blocks have too few headers to matter. */
function checkHeap(bytes: Uint8Array, file: string): void {
  const headers = hasMagic(bytes) ? 0 : Math.floor(bytes.length / headerBytes)
  const missing = headers * heapBytesPerHeader - freeHeapBytes()
  if (missing > 0)
    throw new UsageError(`${file}: not enough memory for ${headers} headers: ${largerHeapAdvice(missing)}`)
}

/** Finds the transaction in the full blocks. Throws `CommandError` if it is in none. */
function findInBlocks(reader: ChainReader, transaction: Wanted | undefined): Inclusion[] {
  if (transaction === undefined) return []

  const { id } = transaction
  const location = reader.locate(reader.blocksWith(id))
  if (location !== undefined) return [{ id, ...checkConfirmed(reader, location, `${id} is in`), open: [] }]

  const advice = `headers do not contain transactions: add --proof FILE with the output of \`bitcoin-cli gettxoutproof '["${id}"]'\``
  if (!reader.hasBlocks) throw new CommandError(advice)
  throw new CommandError(
    reader.hasHeaders ? `${id} is in none of the full blocks, and ${advice}` : `${id} is in none of these blocks`,
  )
}

/** Returns the transactions that a Merkle proof places in the chain, or only the wanted one. */
function findInProof(reader: ChainReader, proof: MerkleProof, transaction: Wanted | undefined): Inclusion[] {
  const hash = headerHash(proof.header)
  const location = reader.locate([hash])
  if (location === undefined) {
    const gaps = gapsOf(reader)
    const hint = gaps.length === 0 ? '' : `. It may be in a gap: the files lack heights ${gapsText(gaps)}`
    throw new CommandError(`the proof is for block ${hash}, which is not in these files${hint}`)
  }

  const { tree, block } = checkConfirmed(reader, location, 'the proof is for')
  const proven = proof.proven.filter(({ id }) => transaction === undefined || id === transaction.id)
  if (proven.length === 0) throw new CommandError(`the proof does not cover ${transaction?.id ?? 'any transaction'}`)

  const known = transaction?.size === undefined ? undefined : { id: transaction.id, size: transaction.size }
  return proven.map(({ id }) => ({ id, tree, block, open: openQuestions(proof, known) }))
}

/**
 * Throws unless the block is on the best chain. If the files have a chain from genesis, the block must also be linked
 * to it, because it proves nothing otherwise. `subject` begins the error message.
 */
function checkConfirmed(
  reader: ChainReader,
  location: BlockLocation,
  subject: string,
): Pick<Inclusion, 'tree' | 'block'> {
  const { tree, header, isOnBestChain } = location
  const found = `${subject} block ${tree.hashOf(header)}`
  if (!isOnBestChain) throw new CommandError(`${found}, which is not part of the chain with the most work`)

  if (tree === reader.tree || reader.tree?.fromGenesis !== true) return { tree, block: header }
  throw new UsageError(
    `${found}, which is not linked to the chain from genesis: add the file with the parent of block ${tree.hashOf(tree.start)}`,
  )
}

interface Gap {
  readonly from: number
  readonly to: number
}

/** The heights that are missing before and between the segments whose heights are known. */
function gapsOf({ segments }: ChainReader): Gap[] {
  // `from` is the lowest height above the segments so far.
  const gaps: Gap[] = []
  let from = 0
  const known = segments.filter(({ heightsKnown }) => heightsKnown)

  for (const { start, best } of known.toSorted((a, b) => a.start.height - b.start.height)) {
    if (start.height > from) gaps.push({ from, to: start.height - 1 })
    from = Math.max(from, best.height + 1)
  }
  return gaps
}

function gapsText(gaps: readonly Gap[]): string {
  return gaps.map(({ from, to }) => (from === to ? `${from}` : `${from} to ${to}`)).join(', ')
}

/** The number of confirmations: the transaction's block and those above it in its segment. */
function depth({ tree, block }: Inclusion): number {
  return tree.best.height - block.height + 1
}

/** The total work of the confirming blocks. */
function workAbove({ tree, block }: Inclusion): bigint {
  return tree.best.work - (block.parent?.work ?? 0n)
}

/** How many headers and blocks are in other segments than the main one. */
function countUnlinked({ segments, tree }: ChainReader): number {
  return segments.reduce((sum, segment) => sum + (segment === tree ? 0 : segment.size), 0)
}

function print(reader: ChainReader, tree: HeaderTree, inclusions: readonly Inclusion[]): void {
  printLine(`${extent(tree)}, to ${time(tree.best)}: valid`)

  if (!tree.fromGenesis)
    printLine(`Not linked to ${chainName(tree)} genesis block: only their own proof of work supports these blocks.`)
  if (!tree.heightsKnown)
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
  if (inclusions.some((inclusion) => inclusion.tree !== tree))
    printLine('That block is among those checked separately: its depth and work count only the blocks linked to it.')

  const questions = new Set(inclusions.flatMap(({ open }) => open))
  for (const question of questions) printLine(openTexts[question])
}

function inclusionText(inclusion: Inclusion): string {
  const { id, tree, block } = inclusion
  const place = tree.heightsKnown ? block.height : tree.hashOf(block)
  const confirmations = counted(depth(inclusion), 'confirmation')
  const bits = Math.log2(Number(workAbove(inclusion))).toFixed(1)
  return `${short(id)} is in block ${place}, with ${confirmations} and 2^${bits} hashes of work`
}

const openTexts: Readonly<Record<OpenQuestion, string>> = {
  'inner-node':
    'Not proven: that this is a transaction rather than an inner node of the Merkle tree. Pass the raw transaction with --transaction FILE.',
  depth: "Not proven: the depth of the Merkle tree. Include the block's first transaction in gettxoutproof.",
}

/** Says which blocks the segment covers. */
function extent(tree: HeaderTree): string {
  const blocks = tree.best.height - tree.start.height
  if (tree.fromGenesis) return `${blocks} blocks after ${chainName(tree)} genesis`
  if (blocks === 0) return '1 block'
  return tree.heightsKnown ? `blocks ${tree.start.height} to ${tree.best.height}` : `${blocks + 1} blocks`
}

function chainName({ network }: HeaderTree): string {
  return network.name === 'mainnet' ? "Bitcoin's" : `${network.name}'s`
}

function time(header: AcceptedHeader): string {
  return new Date(header.time * 1000).toISOString().replace('T', ' ').replace('.000Z', ' UTC')
}

function short(id: string): string {
  return `${id.slice(0, 8)}…${id.slice(-4)}`
}

function asJson(reader: ChainReader, tree: HeaderTree, inclusions: readonly Inclusion[]): object {
  const { best, network, fromGenesis, heightsKnown } = tree
  return {
    network: network.name,
    fromGenesis,
    targetsChecked: heightsKnown,
    blocks: best.height - tree.start.height + (fromGenesis ? 0 : 1),
    leftOut: countUnlinked(reader),
    gaps: gapsOf(reader),
    tip: blockJson(tree, best),
    work: String(best.work),
    transactions: inclusions.map((inclusion) => ({
      id: inclusion.id,
      block: blockJson(inclusion.tree, inclusion.block),
      linkedToTip: inclusion.tree === tree,
      depth: depth(inclusion),
      work: String(workAbove(inclusion)),
      notProven: inclusion.open,
    })),
  }
}

function blockJson(tree: HeaderTree, header: AcceptedHeader): object {
  const hash = tree.hashOf(header)
  return tree.heightsKnown ? { hash, height: header.height, time: header.time } : { hash, time: header.time }
}
