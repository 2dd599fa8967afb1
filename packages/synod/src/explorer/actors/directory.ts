import type { NodeId } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import { Interner } from '../interner.ts'
import type { Names } from './names.ts'
import type { Envelopes } from './network.ts'
import type { Envelope } from './system.ts'

const none: readonly number[] = []

/**
 * Assigns an ID to each _envelope_ (a message with its sender and recipient) that is sent during a search. A state then
 * needs only one bit for each envelope, which tells whether it is in flight.
 *
 * One bit cannot say that the same message is in flight twice. For that, the envelope gets a _copy_: the same message
 * under another ID, and therefore with another bit. A third message needs a copy of the copy, so the IDs form a chain:
 * original → first copy → second copy. For example, the tables for a message with the ID 4 may be:
 *
 * ```text
 *              ID   previousInChain   nextInChain   its bit is set if the message is in flight
 * original      4   none               9            at least once
 * first copy    9   4                 12            at least twice
 * second copy  12   9                 -1            three times
 * ```
 */
export class Directory<Message> implements Envelopes {
  private readonly nodes: readonly NodeId[]
  private readonly ids = new Interner<Envelope<Message>>()
  /** For each envelope, the index in `nodes` of its recipient. */
  private readonly recipients: number[] = []
  /** For each envelope, the index in `nodes` of its sender. */
  private readonly senders: number[] = []
  /** For each envelope, the next ID in its chain, or -1. */
  private readonly nextInChain: number[] = []
  /** For each copy, the previous ID in its chain. An original has no entry. */
  private readonly previousInChain: number[] = []
  private readonly isCopyById: boolean[] = []
  /** For each pair of sender and recipient, a bit set of their envelopes. */
  private readonly envelopesByPair: number[][] = []

  constructor(nodes: readonly NodeId[]) {
    this.nodes = nodes
  }

  get size(): number {
    return this.ids.size
  }

  /** Returns the envelope's ID, which is assigned on first use. */
  number(envelope: Envelope<Message>): number {
    return this.intern(envelope, encode(envelope))
  }

  value(envelope: number): Envelope<Message> {
    return this.ids.value(envelope)
  }

  /** Returns the index in `nodes` of the envelope's recipient. */
  to(envelope: number): number {
    return this.recipients[envelope] ?? 0
  }

  /** Returns the index in `nodes` of the envelope's sender. */
  from(envelope: number): number {
    return this.senders[envelope] ?? 0
  }

  /** Returns the ID of the next copy in the envelope's chain, and creates that copy if necessary. */
  findOrCreateCopy(envelope: number): number {
    const known = this.findCopy(envelope)
    if (known >= 0) return known

    const copy = this.intern(this.value(envelope), `copy of ${envelope}`)
    this.isCopyById[copy] = true
    this.previousInChain[copy] = envelope
    this.nextInChain[envelope] = copy
    return copy
  }

  /** Returns the ID of the envelope that results from renaming the nodes. A copy keeps its position in the chain. */
  renamed(envelope: number, names: Names): number {
    const previous = this.previousInChain[envelope]
    if (previous !== undefined) return this.findOrCreateCopy(this.renamed(previous, names))

    return this.number(names.rename(this.value(envelope)))
  }

  /** Returns the ID of the next copy in the envelope's chain, or -1 if none has been created. */
  findCopy(envelope: number): number {
    return this.nextInChain[envelope] ?? -1
  }

  isCopy(envelope: number): boolean {
    return this.isCopyById[envelope] ?? false
  }

  /** Returns one index for the envelope's pair of sender and recipient. */
  pair(envelope: number): number {
    return this.from(envelope) * this.nodes.length + this.to(envelope)
  }

  /** Returns the bit set of all envelopes of a pair, in words of 32 bits. */
  between(pair: number): readonly number[] {
    return this.envelopesByPair[pair] ?? none
  }

  /** Returns the ID that belongs to `key`. If the key is new, the envelope is entered into all tables. */
  private intern(envelope: Envelope<Message>, key: string): number {
    // IDs are consecutive, so a new envelope's ID is the index just past the end of the tables.
    const id = this.ids.number(envelope, key)
    const isKnown = id !== this.recipients.length
    if (isKnown) return id

    this.recipients.push(this.nodes.indexOf(envelope.to))
    this.senders.push(this.nodes.indexOf(envelope.from))
    this.nextInChain.push(-1)
    this.isCopyById.push(false)

    // Set bit `id` in the pair's bit set, which has 32 bits per word.
    const pair = this.pair(id)
    this.envelopesByPair[pair] ??= []
    const bits = this.envelopesByPair[pair]
    const word = id >>> 5
    while (bits.length <= word) bits.push(0)
    bits[word] = (bits[word] ?? 0) | (1 << (id & 31))
    return id
  }
}
