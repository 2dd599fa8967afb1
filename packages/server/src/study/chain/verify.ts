import { ChainReader, headerBytes, InvalidBlock, InvalidHeader, networks } from 'synod/internal/chain/bitcoin'
import { parseTransaction, readProof } from 'synod/internal/chain/bitcoin'
import { Malformed } from 'synod/internal/core'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { printJson } from '../../terminal/output.ts'
import { freeHeapBytes, largerHeapAdvice } from '../../terminal/heap.ts'
import { hasMagic, nameOf, readChainFile } from './files.ts'
import { findInBlocks, findInProof, type Wanted } from './inclusion.ts'
import { asJson, printReport } from './verify-report.ts'

// `synod chain verify` checks files of Bitcoin headers or blocks, and can report which block contains a transaction.
//
// A `ChainReader` does the validation. The files may have gaps, so it sorts the headers into "segments", each of which
// holds headers that are linked to each other. The report is about the main segment, `reader.tree`.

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

async function wantedTransaction(text: string | undefined): Promise<Wanted | undefined> {
  if (text === undefined) return undefined
  const isId = /^[0-9a-f]{64}$/i.test(text)
  if (isId) return { id: text.toLowerCase() }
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
