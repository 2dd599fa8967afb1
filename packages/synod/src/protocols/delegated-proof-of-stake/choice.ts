import { writeId, type BlockId } from '../../chain/index.ts'
import { isNodeId, Writer, type NodeId, type Reader, type Signs } from '../../core/index.ts'

/** A stakeholder's signed vote for block producers is called a choice. It replaces the holder's previous one. */
export interface Choice {
  readonly holder: NodeId
  readonly producers: readonly NodeId[]
  /** The vote's number. A holder's votes are numbered from 1 without gaps, which prevents replay. */
  readonly sequence: number
  readonly signature: Uint8Array
}

/** Whether the vote names only valid node IDs, and at most as many as there are seats for producers. */
export function isPossible({ producers }: Pick<Choice, 'producers'>, producersMax: number): boolean {
  return producers.length <= producersMax && producers.every(isNodeId)
}

/** Signs a stakeholder's vote for block producers. */
export function signChoice(chain: BlockId, content: Omit<Choice, 'signature'>, signer: Pick<Signs, 'sign'>): Choice {
  return { ...content, signature: signer.sign(statementOf(chain, content)) }
}

/** Whether the holder has signed this vote for this chain, which is named by the ID of its genesis block. */
export function isSigned(chain: BlockId, choice: Choice, verifier: Pick<Signs, 'verify'>): boolean {
  return verifier.verify(choice.holder, statementOf(chain, choice), choice.signature)
}

/** The bytes that a holder signs. They name the chain, so that the vote cannot be replayed in another. */
function statementOf(chain: BlockId, { producers, sequence }: Omit<Choice, 'signature'>): Uint8Array {
  const out = new Writer(256)
  out.text('synod choice')
  writeId(chain, out)
  out.nodes(producers)
  out.u53(sequence)
  return out.written
}

/**
 * The size of an encoded choice whose strings and lists are empty: 4 bytes each for the holder's length, the number of
 * producers and the signature's length, and 8 for the sequence number (`u53`, an integer of up to 53 bits).
 */
export const leastChoiceBytes = 20

export function writeChoice({ holder, producers, sequence, signature }: Choice, out: Writer): void {
  out.text(holder)
  out.nodes(producers)
  out.u53(sequence)
  out.bytes(signature)
}

export function readChoice(input: Reader): Choice {
  return {
    holder: input.text(),
    producers: input.nodes(),
    sequence: input.u53(),
    // `bytes` returns a view into the reader's buffer, so take a copy.
    signature: input.bytes().slice(),
  }
}
