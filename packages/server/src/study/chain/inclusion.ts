import { headerHash, type ChainReader } from 'synod/internal/chain/bitcoin'
import { openQuestions } from 'synod/internal/chain/bitcoin'
import type {
  AcceptedHeader,
  BlockLocation,
  HeaderTree,
  MerkleProof,
  OpenQuestion,
  Transaction,
} from 'synod/internal/chain/bitcoin'
import { CommandError, UsageError } from '../../base/exit.ts'
import { gapsOf, gapsText } from './gaps.ts'

// Finds the block that contains a transaction, for `synod chain verify`: among full blocks, or from a Merkle proof.
//
// The files may have gaps, so the `ChainReader` has sorted the headers into "segments" of linked headers. A segment is a
// `HeaderTree`, whose first header is `start`, and whose tip with the most work is `best`. `reader.tree` is the main one.

/** Where a transaction was found. */
export interface Inclusion {
  readonly id: string
  /** The segment that has the block. */
  readonly segment: HeaderTree
  readonly block: AcceptedHeader
  /** What a Merkle proof has left unproven. It is empty if the transaction was found in a full block. */
  readonly notProven: readonly OpenQuestion[]
}

/** The transaction to look for: its ID, and its contents if they were given in a file. */
export type Wanted = Pick<Transaction, 'id'> & Partial<Transaction>

/** Finds the transaction in the full blocks. Throws `CommandError` if it is in none. */
export function findInBlocks(reader: ChainReader, transaction: Wanted | undefined): Inclusion[] {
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
export function findInProof(reader: ChainReader, proof: MerkleProof, transaction: Wanted | undefined): Inclusion[] {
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
