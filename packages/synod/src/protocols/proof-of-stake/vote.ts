import {
  isSame,
  offenceOf,
  readId,
  writeId,
  type BlockId,
  type Checkpoint,
  type Link,
  type Span,
} from '../../chain/index.ts'
import { Writer, type NodeId, type Reader, type Signs } from '../../core/index.ts'

/**
 * A validator's vote (attestation). Time is divided into epochs, and a _checkpoint_ is an `epoch` together with the ID
 * of the block at which it begins (`root`).
 *
 * A vote is a `Link` from an earlier checkpoint, `source`, to the current epoch's, `target`. The links of all
 * validators decide which blocks become final. Their `head` fields decide which branch the nodes follow.
 */
export interface Vote extends Link {
  readonly validator: NodeId
  /** The head that the validator saw. */
  readonly head: BlockId
  readonly signature: Uint8Array
}

/** Two conflicting votes by one validator. This is evidence for "slashing" it: taking its stake. */
export type Proof = readonly [Vote, Vote]

export function signVote(chain: BlockId, content: Omit<Vote, 'signature'>, signer: Pick<Signs, 'sign'>): Vote {
  return { ...content, signature: signer.sign(statementOf(chain, content)) }
}

export function isSigned(chain: BlockId, vote: Vote, verifier: Pick<Signs, 'verify'>): boolean {
  return verifier.verify(vote.validator, statementOf(chain, vote), vote.signature)
}

/** The bytes that a validator signs. They include `chain`, the ID of the genesis block, to prevent replay elsewhere. */
function statementOf(chain: BlockId, { source, target, head }: Omit<Vote, 'signature'>): Uint8Array {
  const out = new Writer(256)
  out.text('synod vote')
  writeId(chain, out)
  writeCheckpoint(source, out)
  writeCheckpoint(target, out)
  writeId(head, out)
  return out.written
}

/**
 * Reduces a vote to what `offenceOf` compares: its two epochs, and a string, `root`, that tells votes apart. The string
 * names all three blocks, so two votes for the same epochs are distinct if any block differs.
 */
export function spanOf({ source, target, head }: Omit<Vote, 'signature' | 'validator'>): Span {
  return { source: source.epoch, target: target.epoch, root: `${source.root} ${target.root} ${head}` }
}

/**
 * Whether two votes by one validator conflict. They do if they differ but have the same target epoch, or if one link
 * surrounds the other, as epochs 1→4 surround 2→3.
 */
export function isOffence([first, second]: Proof): boolean {
  return first.validator === second.validator && offenceOf(spanOf(first), spanOf(second)) !== undefined
}

export function isSameVote(first: Vote, second: Vote): boolean {
  const isSameLink = isSame(first.source, second.source) && isSame(first.target, second.target)
  return isSameLink && first.head === second.head && first.validator === second.validator
}

/** The minimum encoded size: two checkpoints (40 bytes each), the head (32), and two length prefixes (4 each). */
export const leastVoteBytes = 120

export function writeVote({ validator, source, target, head, signature }: Vote, out: Writer): void {
  out.text(validator)
  writeCheckpoint(source, out)
  writeCheckpoint(target, out)
  writeId(head, out)
  out.bytes(signature)
}

export function readVote(input: Reader): Vote {
  return {
    validator: input.text(),
    source: readCheckpoint(input),
    target: readCheckpoint(input),
    head: readId(input),
    signature: input.bytes().slice(),
  }
}

export function writeCheckpoint({ epoch, root }: Checkpoint, out: Writer): void {
  out.u53(epoch)
  writeId(root, out)
}

export function readCheckpoint(input: Reader): Checkpoint {
  return { epoch: input.u53(), root: readId(input) }
}
