import { readList, sha256, writeList, Writer, type NodeId, type Reader, type Signs } from '../core/index.ts'
import type { BlockId } from './block-tree.ts'
import type { ChainBlock } from './chain.ts'
import { readId, writeId, type BlockCodec } from './chain-codec.ts'
import { readPayment, writePayment } from './payment.ts'

// In a slot-based chain, time is divided into slots, and one producer may sign a block in each. This file has what the
// blocks of all such chains share. A parameter named `chain` is the ID of the genesis block, which names the chain.

/** The content that a producer signs in a slot-based chain. Protocols add their own fields. */
export interface SlotContent extends Omit<ChainBlock, 'id'> {
  /** The node that produced the block and receives its reward. */
  readonly producer: NodeId
  /** The block's time slot. A producer creates at most one block per slot. */
  readonly slot: number
}

/** A block's content hash and its producer's signature. */
export interface Seal {
  readonly id: BlockId
  readonly signature: Uint8Array
}

export interface SignedBlock extends SlotContent, Seal {}

/** The encoding of a protocol's additional block fields. */
export interface FieldsCodec<Fields> {
  readonly write: (fields: Fields, out: Writer) => void
  readonly read: (input: Reader) => Fields
  /** The minimum encoded size of the fields. */
  readonly leastBytes: number
}

/** Hashes, signs, encodes and decodes a protocol's blocks. */
export interface SignedBlocks<Fields> extends BlockCodec<SignedBlock & Fields> {
  /** Computes a block's ID, which is the hash of its encoded content. */
  readonly idOf: (content: SlotContent & Fields) => BlockId
  /** Completes a block with its ID and the producer's signature. */
  readonly sign: (chain: BlockId, content: SlotContent & Fields, signer: Pick<Signs, 'sign'>) => SignedBlock & Fields
}

/**
 * The minimum size of the fields that all blocks have: the parent's ID (32 bytes), the slot (8), and the lengths of the
 * producer's name, the list of payments and the signature (4 each).
 */
const leastCommonBytes = 52
/** A lower bound on the size of an encoded payment. */
const leastPaymentBytes = 40

/** Builds the block functions of a slot-based protocol, given the encoding of the fields that it adds. */
export function signedBlocks<Fields>(fields: FieldsCodec<Fields>): SignedBlocks<Fields> {
  const writeContent = (content: SlotContent & Fields, out: Writer): void => {
    writeId(content.parent, out)
    out.text(content.producer)
    out.u53(content.slot)
    writeList(content.payments, writePayment, out)
    fields.write(content, out)
  }

  const idOf = (content: SlotContent & Fields): BlockId => {
    const out = new Writer(1024)
    writeContent(content, out)
    return sha256(out.written)
  }

  return {
    leastBytes: leastCommonBytes + fields.leastBytes,
    idOf,
    sign: (chain, content, signer) => {
      const id = idOf(content)
      return { ...content, id, signature: signer.sign(statementOf(chain, content.slot, id)) }
    },
    write: (block, out) => {
      writeContent(block, out)
      out.bytes(block.signature)
    },
    // The ID is not sent but computed from the content, so that a block cannot claim another block's ID.
    read: (input) => {
      const common = { parent: readId(input), producer: input.text(), slot: input.u53() }
      const content = { ...common, payments: readList(input, leastPaymentBytes, readPayment), ...fields.read(input) }
      return { ...content, id: idOf(content), signature: input.bytes().slice() }
    },
  }
}

/** Verifies the producer's signature. The protocol must also check that the slot belongs to this producer. */
export function isMadeByProducer(
  chain: BlockId,
  { producer, slot, id, signature }: Omit<SignedBlock, 'parent' | 'payments'>,
  verifier: Pick<Signs, 'verify'>,
): boolean {
  return verifier.verify(producer, statementOf(chain, slot, id), signature)
}

/**
 * The bytes that a producer signs. They name the chain and the slot beside the block's ID. So two signatures for one
 * slot prove that the producer has cheated, even to a node that has neither block.
 */
function statementOf(chain: BlockId, slot: number, id: BlockId): Uint8Array {
  const out = new Writer(128)
  out.text('synod block')
  writeId(chain, out)
  out.u53(slot)
  writeId(id, out)
  return out.written
}
