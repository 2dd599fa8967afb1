import type { NodeId } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import { Interner } from '../interner.ts'
import type { Names } from './names.ts'
import type { Envelopes } from './network.ts'
import type { Envelope } from './system.ts'

const none: readonly number[] = []

/**
 * Assigns an ID to each envelope (a message with its sender and recipient) that is sent during a search, so that a
 * state needs only one bit for it. A network that counts identical messages needs more bits: each further _copy_ gets
 * an ID of its own, and the copies form a chain from the original.
 */
export class Directory<Message> implements Envelopes {
  private readonly nodes: readonly NodeId[]
  private readonly ids = new Interner<Envelope<Message>>()
  /** For each envelope, the slots (node indexes) of its recipient and its sender. */
  private readonly destinations: number[] = []
  private readonly sources: number[] = []
  /** For each envelope, its next copy, or -1. */
  private readonly nextCopies: number[] = []
  private readonly isCopyById: boolean[] = []
  /** For each pair of sender and recipient, a bit set of their envelopes. */
  private readonly pairs: number[][] = []
  /** For each copy, the envelope before it in the chain. */
  private readonly originals: number[] = []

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

  /** The slot of the receiving node. */
  to(envelope: number): number {
    return this.destinations[envelope] ?? 0
  }

  from(envelope: number): number {
    return this.sources[envelope] ?? 0
  }

  /** Returns the ID of the next copy in the envelope's chain, and creates that copy if necessary. */
  anotherCopy(envelope: number): number {
    const known = this.copyOf(envelope)
    if (known >= 0) return known

    const copy = this.intern(this.value(envelope), `copy of ${envelope}`)
    this.isCopyById[copy] = true
    this.originals[copy] = envelope
    this.nextCopies[envelope] = copy
    return copy
  }

  /** Returns the envelope's ID after renaming the nodes. */
  renamed(envelope: number, names: Names): number {
    const original = this.originals[envelope]
    if (original !== undefined) return this.anotherCopy(this.renamed(original, names))

    return this.number(names.in(this.value(envelope)))
  }

  /** Returns the ID of the next copy in the envelope's chain, or -1 if none has been created. */
  copyOf(envelope: number): number {
    return this.nextCopies[envelope] ?? -1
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
    return this.pairs[pair] ?? none
  }

  private intern(envelope: Envelope<Message>, text: string): number {
    const number = this.ids.number(envelope, text)
    // A new envelope gets the next ID, for which the tables have no entry yet.
    const isKnown = number !== this.destinations.length
    if (isKnown) return number

    this.destinations.push(this.nodes.indexOf(envelope.to))
    this.sources.push(this.nodes.indexOf(envelope.from))
    this.nextCopies.push(-1)
    this.isCopyById.push(false)

    const bits = (this.pairs[this.pair(number)] ??= [])
    const word = number >>> 5
    while (bits.length <= word) bits.push(0)
    bits[word] = (bits[word] ?? 0) | (1 << (number & 31))
    return number
  }
}
