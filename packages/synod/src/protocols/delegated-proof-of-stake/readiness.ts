import { producersNeeded, readId, writeId, type BlockId } from '../../chain/index.ts'
import { Writer, type NodeId, type Reader, type Signs } from '../../core/index.ts'
import type { Branch } from './branch-state.ts'

// The winners of a vote are only _nominated_. They are elected once a block shows that they run. Otherwise absent or
// misspelled names could take a third of the seats, and no block would become irreversible again.
//
// - A current producer shows that it runs by making blocks.
// - A _newcomer_, which is a nominee without a seat, signs a recent block. That signature is its _readiness proof_.
//
// This file has the proofs and the rule. `nominees.ts` creates, relays and checks them.

/** A newcomer's signed statement that it runs, and has followed the chain up to a block. */
export interface Readiness {
  readonly producer: NodeId
  /** The newcomer's head when it signed. The proof is valid only in the blocks that soon follow this one. */
  readonly head: BlockId
  readonly signature: Uint8Array
}

/** The nominees that have no seat yet. */
export function newcomersOf({ schedule, nominated = [] }: Pick<Branch, 'schedule' | 'nominated'>): readonly NodeId[] {
  return nominated.filter((id) => !schedule.includes(id))
}

/**
 * Whether the nominees can take over: every newcomer has a proof in the branch's last block, and more than two thirds
 * of all nominees run. Proofs in earlier blocks do not count, because their signers may have stopped since.
 *
 * The nominees take over together or not at all. If those without a proof were left out, a Byzantine producer could
 * choose the schedule by omitting proofs.
 */
export function areNomineesReady(branch: Branch, proofs: readonly Readiness[]): boolean {
  const { schedule, nominated = [], last, height } = branch

  const newcomers = newcomersOf(branch)
  const haveAllSigned = newcomers.every((id) => proofs.some(({ producer }) => producer === id))
  if (!haveAllSigned) return false

  // A producer that misses no turn has made one of the last `schedule.length` blocks.
  const isProducing = (id: NodeId): boolean => (last[id]?.height ?? -Infinity) > height - schedule.length
  const running = nominated.filter((id) => newcomers.includes(id) || isProducing(id))
  return running.length >= producersNeeded(nominated.length)
}

export function signReadiness(chain: BlockId, producer: NodeId, head: BlockId, signer: Pick<Signs, 'sign'>): Readiness {
  return { producer, head, signature: signer.sign(statementOf(chain, head)) }
}

/** Whether the newcomer has signed this proof for this chain, which is named by the ID of its genesis block. */
export function isSignedReadiness(chain: BlockId, proof: Readiness, verifier: Pick<Signs, 'verify'>): boolean {
  return verifier.verify(proof.producer, statementOf(chain, proof.head), proof.signature)
}

function statementOf(chain: BlockId, head: BlockId): Uint8Array {
  const out = new Writer(128)
  out.text('synod ready')
  writeId(chain, out)
  writeId(head, out)
  return out.written
}

/** A block's ID takes 32 bytes, and the lengths of the name and of the signature take 4 each. */
export const leastReadinessBytes = 40

export function writeReadiness({ producer, head, signature }: Readiness, out: Writer): void {
  out.text(producer)
  writeId(head, out)
  out.bytes(signature)
}

export function readReadiness(input: Reader): Readiness {
  // `bytes` returns a view into the reader's buffer, so take a copy.
  return { producer: input.text(), head: readId(input), signature: input.bytes().slice() }
}
