import type { Interval } from 'synod/internal/store'
import type { Call, Timeline } from './timeline.ts'

/** What a write asks for: a put, with the checksum of its value, or a deletion, whose checksum is undefined. */
export interface Mutation {
  /** From `start` up to, but not including, `end`. Without an `end`, the interval has no upper limit. */
  readonly keys: Interval
  readonly checksum: number | undefined
}

/**
 * The mutations that a write makes in one case. A transaction has two branches: its conditions hold, or they do not.
 */
type Branch = readonly Mutation[]

/** What has happened to one key. The checksum is that of the new value, or undefined if the key was deleted. */
export interface Change {
  readonly key: string
  readonly checksum: number | undefined
}

/** A revision of the cluster's key-value store. */
export interface Revision {
  /** When the first member applied it. */
  readonly at: number
  readonly changes: readonly Change[]
  /** Whether we know its cause: a write whose caller got a response, or the end of a lease. */
  isExplained: boolean
}

/**
 * Works out which client's write has created each revision of a simulation's store. A revision does not say so itself.
 * The clients therefore tell us what they write (`began`), and we match writes with revisions by their keys and values.
 * That happens twice:
 *
 * 1. As each revision is created, to _announce_ its write to the timeline's listeners. The simulator can then inject a
 *    fault right there, before the response is sent.
 * 2. At the end of the run, for the writes that are still _in doubt_ because no response came. The report of a failed
 *    run can then say whether they were applied.
 *
 * For example, a client's `put("a", "1")` times out, and its retry succeeds at revision 8. The retry's response
 * _explains_ revision 8. If revision 7 has put the same value, and nothing explains it, the first call was applied too.
 */
export class WriteTracker {
  private readonly timeline: Timeline
  /** All revisions so far, by number. The creator of this tracker adds to the map. */
  private readonly revisions: ReadonlyMap<number, Revision>
  /** The writes whose callers have no definite outcome so far, oldest first, each with what it asks for. */
  private readonly inDoubt = new Map<Call, readonly Branch[]>()
  /** The writes that wait for their announcement, oldest first. After that, a write may still be in doubt. */
  private readonly unannounced = new Set<Call>()
  /** What each write in doubt did, as text. It is computed once, when the timeline is printed. */
  private effects: Map<Call, string> | undefined

  constructor(timeline: Timeline, revisions: ReadonlyMap<number, Revision>) {
    this.timeline = timeline
    this.revisions = revisions
  }

  /** A client has begun a write. It is in doubt until `settled` is called, which may be never. */
  began(call: Call, branches: readonly Branch[]): void {
    this.inDoubt.set(call, branches)
    this.unannounced.add(call)
    // The timeline calls this at the end of the run, if the caller got no result, to print what the write did.
    call.effect = () => {
      this.effects ??= this.findEffects()
      return this.effects.get(call)
    }
  }

  /** The first member has applied this revision. */
  revisionCreated(revision: Revision): void {
    this.announceOldest((call) => this.mayHaveWritten(call, revision))
  }

  /**
   * A member is about to respond to a write that has changed nothing, so there is no revision to match it with. We take
   * it to be the oldest call of this method from the client's machine. `peer` is the client's `address:port`.
   */
  appliedWithoutEffect(method: string, peer: string): void {
    this.announceOldest(
      ({ process, request }) => request.method === method && peer.startsWith(`${process.host.address}:`),
    )
  }

  /** The caller knows the outcome. `revisionNumber` is the revision that the write created, if any. */
  settled(call: Call, revisionNumber: number | undefined): void {
    this.inDoubt.delete(call)
    if (revisionNumber === undefined) return

    const revision = this.revisions.get(revisionNumber)
    if (revision !== undefined) revision.isExplained = true
  }

  /** Announces the oldest matching write in flight as applied. On the way, it forgets writes that are over. */
  private announceOldest(matches: (call: Call) => boolean): void {
    for (const call of this.unannounced) {
      const isOver = call.outcome !== undefined || !call.process.isAlive
      if (isOver) {
        this.unannounced.delete(call)
      } else if (matches(call)) {
        this.unannounced.delete(call)
        this.timeline.announce(call, 'applied')
        return
      }
    }
  }

  /** Whether the write began in time to have created the revision, and one of its branches fits the changes. */
  private mayHaveWritten(call: Call, { at, changes }: Revision): boolean {
    return call.at <= at && this.inDoubt.get(call)?.some((branch) => fits(branch, changes)) === true
  }

  /** At the end of the run, works out what each write in doubt did, by matching it with an unexplained revision. */
  private findEffects(): Map<Call, string> {
    const unmatched = new Set(this.inDoubt.keys())
    const effects = new Map([...unmatched].map((call) => [call, 'it changed nothing']))

    for (const [revisionNumber, revision] of this.revisions) {
      if (revision.isExplained) continue

      const candidates = [...unmatched].filter((call) => this.mayHaveWritten(call, revision))
      const latest = candidates.at(-1)
      if (latest === undefined) continue

      // Several writes may fit, such as a write and its retries. We cannot tell which was applied, so all get the same
      // text. But a revision uses up only one of them, and the others may still match later revisions.
      unmatched.delete(latest)
      const which = candidates.length === 1 ? 'it' : 'it or an identical write'
      for (const call of candidates)
        effects.set(call, `${which} WAS APPLIED at revision ${revisionNumber}, at ${(revision.at / 1000).toFixed(3)} s`)
    }
    return effects
  }
}

/**
 * Whether the branch would make exactly these changes. Each change needs a mutation that causes it. Each put must also
 * have caused a change, but a deletion need not have, because it may have found no key.
 */
function fits(branch: Branch, changes: readonly Change[]): boolean {
  const isDeletion = (mutation: Mutation): boolean => mutation.checksum === undefined
  return (
    changes.every((change) => branch.some((mutation) => causes(mutation, change))) &&
    branch.every((mutation) => isDeletion(mutation) || changes.some((change) => causes(mutation, change)))
  )
}

function causes({ keys, checksum }: Mutation, change: Change): boolean {
  const coversKey = change.key >= keys.start && (keys.end === undefined || change.key < keys.end)
  return coversKey && checksum === change.checksum
}
