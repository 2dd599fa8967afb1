import {
  leastEquivocationBytes,
  readEquivocation,
  signedBlocks,
  writeEquivocation,
  type Equivocation,
  type SignedBlock,
  type SignedBlocks,
} from '../../chain/index.ts'
import { readList, writeList, type Reader, type Writer } from '../../core/index.ts'
import { leastVoteBytes, readVote, writeVote, type Proof, type Vote } from './vote.ts'

/** The block fields specific to this protocol. */
interface Fields {
  /** Validators' votes that no ancestor of this block contains. */
  readonly votes: readonly Vote[]
  /** Pairs of conflicting votes. The validator that cast such a pair loses its whole stake ("slashing"). */
  readonly proofs: readonly Proof[]
  /** Evidence that a validator has signed two blocks for one slot. It too loses its whole stake. */
  readonly equivocations: readonly Equivocation[]
}

export interface Block extends SignedBlock, Fields {}

/** Signs, encodes and decodes proof-of-stake blocks. */
export const proofOfStakeBlocks: SignedBlocks<Fields> = signedBlocks<Fields>({
  write: ({ votes, proofs, equivocations }, out) => {
    writeList(votes, writeVote, out)
    writeList(proofs, writeProof, out)
    writeList(equivocations, writeEquivocation, out)
  },
  // `readList` takes the minimum size of an item, with which it rejects a length that the input cannot hold.
  read: (input) => ({
    votes: readList(input, leastVoteBytes, readVote),
    proofs: readList(input, 2 * leastVoteBytes, readProof),
    equivocations: readList(input, leastEquivocationBytes, readEquivocation),
  }),
  // The minimum size of these fields: three empty lists, each of which is just its length in four bytes.
  leastBytes: 12,
})

function writeProof([first, second]: Proof, out: Writer): void {
  writeVote(first, out)
  writeVote(second, out)
}

function readProof(input: Reader): Proof {
  return [readVote(input), readVote(input)]
}
