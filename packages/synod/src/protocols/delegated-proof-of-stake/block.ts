import {
  leastEquivocationBytes,
  readEquivocation,
  signedBlocks,
  writeEquivocation,
  type Equivocation,
  type ProducedBlock,
  type SignedBlock,
  type SignedBlocks,
  type SlotContent,
} from '../../chain/index.ts'
import { readList, writeList } from '../../core/index.ts'
import { leastChoiceBytes, readChoice, writeChoice, type Choice } from './choice.ts'

/**
 * The block fields specific to this protocol. A block also serves as its producer's confirmation of earlier blocks, and
 * `confirmsFrom` is the lowest height that it confirms.
 */
interface Fields extends Pick<ProducedBlock, 'confirmsFrom'> {
  /** Stakeholders' votes for producers that no ancestor of this block contains. */
  readonly choices: readonly Choice[]
  /** Evidence that a producer has signed two blocks for one slot. It bars that producer from being elected. */
  readonly equivocations: readonly Equivocation[]
}

/** The content that a producer signs. */
export interface BlockContent extends SlotContent, Fields {}

export interface Block extends SignedBlock, Fields {}

/**
 * Signs, encodes and decodes delegated proof-of-stake blocks. `signedBlocks` handles the fields that all signed blocks
 * have, so only this protocol's own appear here.
 *
 * Each `least…Bytes` is a minimum encoded size. With it, a reader rejects a list that claims more items than can fit.
 */
export const delegatedProofOfStakeBlocks: SignedBlocks<Fields> = signedBlocks<Fields>({
  write: ({ confirmsFrom, choices, equivocations }, out) => {
    out.u53(confirmsFrom)
    writeList(choices, writeChoice, out)
    writeList(equivocations, writeEquivocation, out)
  },
  read: (input) => ({
    confirmsFrom: input.u53(),
    choices: readList(input, leastChoiceBytes, readChoice),
    equivocations: readList(input, leastEquivocationBytes, readEquivocation),
  }),
  // `confirmsFrom` takes eight bytes, and the length of each list takes four.
  leastBytes: 16,
})
