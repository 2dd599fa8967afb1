import type { NodeId } from 'synod/internal/core'
import type { Access, Event } from './lens.ts'
import { phrase } from './phrase.ts'

/** A client's request: when it was sent, to which member, and its label, such as `x = 1`. */
interface Request {
  readonly at: number
  readonly node: NodeId
  readonly text: string
}

/** Finds a stale read as it happens. The history checker would find it only at the end of the run. */
export class StaleReads {
  private readonly writes: (Access & { readonly text: string; readonly ended: number })[] = []

  /** Call this for each response. Returns an event if a read misses a write that was confirmed before it began. */
  check({ at, node, text }: Request, { key, revision, told }: Access, now: number): Event | undefined {
    // `told` is the result of a read. Without it, this response confirms a write.
    if (told === undefined) {
      this.writes.push({ key, revision, text, ended: now })
      return undefined
    }

    const missed = this.writes.findLast((write) => write.key === key && write.ended < at && write.revision > revision)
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
