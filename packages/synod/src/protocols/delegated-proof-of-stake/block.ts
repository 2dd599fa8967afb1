import {
  leastEquivocationBytes,
  readEquivocation,
  signedBlocks,
  writeEquivocation,
  type Equivocation,
  type ProducedBlock,
  type SignedBlock,
  type SignedBlocks,
} from '../../chain/index.ts'
import { readList, writeList, type Reader, type Writer } from '../../core/index.ts'
import { leastChoiceBytes, readChoice, writeChoice, type Choice } from './choice.ts'
import { leastReadinessBytes, readReadiness, writeReadiness, type Readiness } from './readiness.ts'

/**
 * The block fields specific to this protocol. A block also serves as its producer's confirmation of earlier blocks, and
 * `confirmsFrom` is the lowest height that it confirms.
 */
interface Fields extends Pick<ProducedBlock, 'confirmsFrom'> {
  /** Stakeholders' votes for producers that no ancestor of this block contains. */
  readonly choices: readonly Choice[]
  /** Evidence that a producer has signed two blocks for one slot. It bars that producer from being elected. */
  readonly equivocations: readonly Equivocation[]
  /** Proofs that nominated newcomers run. Default: none. */
  readonly readiness?: readonly Readiness[]
}

export interface Block extends SignedBlock, Fields {}

/**
 * Signs, encodes and decodes delegated proof-of-stake blocks. `signedBlocks` handles the fields that all signed blocks
 * have, so only this protocol's own appear here.
 *
 * Each `least…Bytes` is a minimum encoded size. With it, a reader rejects a list that claims more items than can fit.
 */
export const delegatedProofOfStakeBlocks: SignedBlocks<Fields> = signedBlocks<Fields>({
  write: writeFields,
  read: readFields,
  // `confirmsFrom` takes eight bytes, and the length of each list takes four.
  leastBytes: 16,
})

/**
 * Announces readiness proofs, in the place where other blocks have their number of votes. No block can hold this many
 * votes, so a block without proofs has the same bytes and the same ID as in release 0.2.0.
 */
const readinessMarker = 0xffff_ffff

function writeFields({ confirmsFrom, readiness = [], choices, equivocations }: Fields, out: Writer): void {
  out.u53(confirmsFrom)
  if (readiness.length > 0) {
    out.u32(readinessMarker)
    writeList(readiness, writeReadiness, out)
  }
  writeList(choices, writeChoice, out)
  writeList(equivocations, writeEquivocation, out)
}

function readFields(input: Reader): Fields {
  const confirmsFrom = input.u53()

  const countOrMarker = input.u32()
  const hasReadiness = countOrMarker === readinessMarker
  const readiness = hasReadiness ? readList(input, leastReadinessBytes, readReadiness) : []

  // A forged count allocates nothing, because `readChoice` throws at the end of the input.
  const choiceCount = hasReadiness ? input.count(leastChoiceBytes) : countOrMarker
  const choices: Choice[] = []
  while (choices.length < choiceCount) choices.push(readChoice(input))

  const equivocations = readList(input, leastEquivocationBytes, readEquivocation)
  return { confirmsFrom, choices, equivocations, ...(readiness.length > 0 && { readiness }) }
}
