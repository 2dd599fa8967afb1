import { Malformed, type NodeId } from 'synod/internal/core'
import type { SentFrame } from 'synod/internal/simulator'
import type { Lens } from './lens.ts'
import type { Meaning, Message } from './message.ts'

/** When a member goes down, only this many of the latest messages are searched for those that it misses. */
const missedSearchMax = 1000

/** The part of a protocol's lens that decodes and labels an encoded message (a frame). */
type MessageLens = Pick<Lens<never>, 'read'>

/** Records the messages of a simulated run, in the form in which the playground draws them. */
export class SentMessages {
  /** In the order in which they were sent. */
  readonly all: Message[] = []
  private readonly lens: MessageLens
  private readonly isNew: (name: string) => boolean

  /** `isNew` must return true only for the first call with each name. It is used to recognize retransmissions. */
  constructor(lens: MessageLens, isNew: (name: string) => boolean) {
    this.lens = lens
    this.isNew = isNew
  }

  /**
   * Records a frame that is sent at the simulated time `now`. A frame that the network drops has no `arrivals`, and a
   * duplicated one has several, of which only the first is drawn. A damaged frame does arrive, but is drawn as lost.
   */
  add({ from, to, number, bytes, arrivals: [arrives], fate }: SentFrame, now: number): void {
    const meaning = this.meaningOf(bytes, `${from}>${to}`)
    const isLost = fate === 'damaged'
    this.all.push({ from, to, number, sent: now, arrives: isLost ? undefined : arrives, isMissed: false, ...meaning })
  }

  /** Called when the member `id` goes down. It misses the messages that are still on their way to it. */
  markMissed(id: NodeId, now: number): void {
    for (const message of this.all.slice(-missedSearchMax))
      if (message.to === id && (message.arrives ?? 0) > now) message.isMissed = true
  }

  /** Labels a frame. A retransmission is drawn like a heartbeat, and a frame that cannot be decoded gets no label. */
  private meaningOf(bytes: Uint8Array, link: string): Meaning {
    try {
      const meaning = this.lens.read(bytes)
      // `isOnce` marks a message whose text can recur on the same link only as a retransmission.
      const isRepeated = meaning.isOnce === true && !this.isNew(`${link} ${meaning.text}`)
      return isRepeated ? { ...meaning, kind: 'beat' } : meaning
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      return { kind: 'other', text: '' }
    }
  }
}
