import type { NodeId } from 'synod/internal/core'
import type { Access, Event } from './lens.ts'
import { phrase } from './phrase.ts'

/** A client's request. */
interface Request {
  /** When the client sent it. */
  readonly at: number
  /** The member that received it. */
  readonly node: NodeId
  /** Its label, such as `x = 1`. */
  readonly text: string
}

/** A write whose client has received the response. */
interface ConfirmedWrite {
  readonly key: string
  /** The store's revision after the write. Each write increases the revision. */
  readonly revision: number
  readonly text: string
  readonly confirmedAt: number
}

/**
 * Finds stale reads in a simulated run. A read is stale if it misses a write that was confirmed before the read began.
 * The simulator finds that too, but only at the end of the run, and the page should report it when it happens.
 */
export class StaleReads {
  private readonly confirmedWrites: ConfirmedWrite[] = []

  /**
   * Call this for each response, at the time `now` of its arrival. It remembers a write, and checks a read against the
   * writes so far. Returns an event for the student if the response is a stale read.
   */
  check({ at: sentAt, node, text }: Request, response: Access, now: number): Event | undefined {
    // `told` is the result of a read. A response without one confirms a write.
    const { key, revision, told } = response
    if (told === undefined) {
      this.confirmedWrites.push({ key, revision, text, confirmedAt: now })
      return undefined
    }

    // A read reflects the store at its own revision, so it has missed every write with a higher one.
    const missed = this.confirmedWrites.findLast(
      (write) => write.key === key && write.confirmedAt < sentAt && write.revision > revision,
    )
    if (missed === undefined) return undefined

    return {
      phrase: phrase`Stale read: ${[node]} returns “${told}” after “${missed.text}” was confirmed`,
      why: phrase`This violates linearizability: a read must reflect every write that was confirmed before it began.`,
      tone: 'broken',
      isKeyEvent: true,
      isDamage: true,
    }
  }
}
