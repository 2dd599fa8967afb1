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

/** The block fields specific to this protocol. */
interface Fields extends Pick<ProducedBlock, 'confirmsFrom'> {
  /** Stakeholder votes that the branch does not contain yet. */
  readonly choices: readonly Choice[]
  /** Evidence of equivocation, which bars the producer. */
  readonly equivocations: readonly Equivocation[]
}

/** The content that a producer signs. */
export interface BlockContent extends SlotContent, Fields {}

export interface Block extends SignedBlock, Fields {}

/** Signs, encodes and decodes delegated proof-of-stake blocks. */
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
  // `confirmsFrom` and two list lengths.
  leastBytes: 16,
})
