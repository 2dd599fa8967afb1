import type { NodeId, Reader, Signs, Writer } from '../core/index.ts'
import type { BlockId } from './block-tree.ts'
import { readId, writeId } from './chain-codec.ts'
import { isMadeByProducer, type Seal } from './signed-block.ts'

/**
 * Evidence that a producer signed two blocks for one slot, which an honest producer never does, even after a crash.
 * Ethereum calls this a proposer slashing. It can be verified without the blocks.
 */
export interface Equivocation {
  readonly producer: NodeId
  readonly slot: number
  /** The ID and signature of each of the two blocks. */
  readonly blocks: readonly [Seal, Seal]
}

/** A journal record with evidence that a producer equivocated. */
export interface Caught {
  readonly type: 'caught'
  readonly equivocation: Equivocation
}

/**
 * Verifies the evidence: the two block IDs differ, and the producer has signed both for the slot. `chain` is the ID of
 * the genesis block, which every signature covers.
 */
export function isEquivocation(
  chain: BlockId,
  { producer, slot, blocks }: Equivocation,
  verifier: Pick<Signs, 'verify'>,
): boolean {
  const [one, other] = blocks
  return one.id !== other.id && blocks.every((seal) => isMadeByProducer(chain, { ...seal, producer, slot }, verifier))
}

/**
 * The minimum encoded size: the length of the producer's name (4 bytes), the slot (8), and for each of the two blocks
 * its ID (32) and the length of its signature (4).
 */
export const leastEquivocationBytes = 84

export function writeEquivocation({ producer, slot, blocks }: Equivocation, out: Writer): void {
  out.text(producer)
  out.u53(slot)
  for (const { id, signature } of blocks) {
    writeId(id, out)
    out.bytes(signature)
  }
}

export function readEquivocation(input: Reader): Equivocation {
  const producer = input.text()
  const slot = input.u53()
  return { producer, slot, blocks: [readSeal(input), readSeal(input)] }
}

function readSeal(input: Reader): Seal {
  return { id: readId(input), signature: input.bytes().slice() }
}
