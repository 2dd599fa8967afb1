/**
 * A member may propose a command again when it cannot know whether the first attempt was committed. To have it applied
 * only once, each member opens a _session_, and gives each of its commands a `sequence` number. The replicated state
 * keeps the outcomes of those commands, so that a retry gets the stored outcome.
 *
 * With each command, the member also sends `lowest`: the oldest sequence number that it still waits for. Outcomes below
 * that number are deleted.
 *
 * @module
 */
import type { NodeId } from '../../core/index.ts'
import type { Outcome } from '../values/outcome.ts'
import { isShortPlain } from '../values/plain-value.ts'
import { isShortValue } from '../values/values.ts'

interface Session {
  readonly member: NodeId
  /** How often the member had been started before it opened this session. A higher number means a later start. */
  readonly opening: number
  /** No command below this one is applied any more. */
  lowest: number
  /** The outcomes of the commands from `lowest` on, by sequence number, in the order in which they were applied. */
  readonly outcomes: Map<number, Outcome>
  /** How many outcomes were added since the last `takeUnsaved`. They are the last entries of `outcomes`. */
  unsaved: number
}

/** A session in the form in which it is written to disk, as JSON. */
interface WrittenSession extends Omit<Session, 'outcomes' | 'unsaved'> {
  readonly number: number
  readonly outcomes: readonly (readonly [number, Outcome])[]
}
export type WrittenSessions = readonly WrittenSession[]

/**
 * Maximum number of sessions. Each start of a member opens one with its first command, and closes those of its earlier
 * starts. Beyond the limit, the least recently used session expires.
 */
export const sessionsMax = 1000

/**
 * The longest answer, in characters, that a snapshot keeps. An answer may be the whole state, and a thousand callers
 * may be waiting for one each.
 */
export const writtenAnswerMax: number = 16 * 1024

/**
 * Remembers which commands were applied, so that a retried command gets the same response instead of being applied
 * again (§6.3 of Ongaro's thesis on Raft). An expired session applies nothing, since it can no longer tell a retry
 * from a new command.
 */
export class Sessions {
  /** Ordered from least to most recently used. */
  private readonly sessions = new Map<number, Session>()
  /** The number of the newest session. */
  private newestNumber = 0
  /**
   * The session of the latest command, or undefined if a session was opened since. It is already at the end of
   * `sessions`, so its next command need not move it there.
   */
  private lastUsed: Session | undefined

  /** Opens a session for a member, closes those of its earlier starts, and returns the new session's number. */
  open(member: NodeId, opening: number): number {
    const ownSessions = [...this.sessions].filter(([, session]) => session.member === member)
    for (const [number, session] of ownSessions) if (session.opening < opening) this.sessions.delete(number)

    this.newestNumber++
    // The new session goes to the end of `sessions`, so the one that was last is about to lose that place.
    this.lastUsed = undefined

    // This operation may have been delayed until the member has restarted and opened a later session. It then still
    // uses up a number, but that session is expired from the start.
    const isCurrent = ownSessions.every(([, session]) => session.opening <= opening)
    if (isCurrent) this.sessions.set(this.newestNumber, { member, opening, lowest: 1, outcomes: new Map(), unsaved: 0 })

    const [oldest] = this.sessions.keys()
    if (this.sessions.size > sessionsMax && oldest !== undefined) this.sessions.delete(oldest)
    return this.newestNumber
  }

  /** Whether `once` would call `apply`. */
  admits(sessionNumber: number, sequence: number, lowest: number): boolean {
    const session = this.sessions.get(sessionNumber)
    if (session === undefined) return false
    return sequence >= Math.max(session.lowest, lowest) && !session.outcomes.has(sequence)
  }

  /**
   * Returns the stored outcome of a command that was already applied. Otherwise it calls `apply` and stores the result.
   * Returns undefined if the session has expired, or if its member no longer waits for this command.
   */
  once(sessionNumber: number, sequence: number, lowest: number, apply: () => Outcome): Outcome | undefined {
    const session = this.sessions.get(sessionNumber)
    if (session === undefined) return undefined

    // Inserting it again makes it the most recently used.
    if (session !== this.lastUsed) {
      this.sessions.delete(sessionNumber)
      this.sessions.set(sessionNumber, session)
      this.lastUsed = session
    }

    if (lowest > session.lowest) forgetBelow(session, lowest)
    if (sequence < session.lowest) return undefined

    const storedOutcome = session.outcomes.get(sequence)
    if (storedOutcome !== undefined) return storedOutcome

    const outcome = apply()
    session.outcomes.set(sequence, outcome)
    session.unsaved++
    return outcome
  }

  /** Returns the stored outcome of a command, or undefined if there is none. */
  outcomeOf({ session, sequence }: { readonly session: number; readonly sequence: number }): Outcome | undefined {
    return this.sessions.get(session)?.outcomes.get(sequence)
  }

  /** For each session number, the member that opened the session, and at which of its starts. */
  get owners(): ReadonlyMap<number, Pick<Session, 'member' | 'opening'>> {
    return this.sessions
  }

  get count(): number {
    return this.sessions.size
  }

  /** Returns the sessions with all their outcomes, for a snapshot. */
  write(): WrittenSessions {
    return [...this.sessions].map(([number, session]) => writtenSession(number, session, session.outcomes.size))
  }

  /**
   * Like `write`, but with only the outcomes that were added since the last call. This is for a storage with files of
   * its own, which saves only what has changed.
   */
  takeUnsaved(): WrittenSessions {
    const sessions = [...this.sessions].map(([number, session]) => writtenSession(number, session, session.unsaved))
    for (const session of this.sessions.values()) session.unsaved = 0
    return sessions
  }

  /** Rebuilds the sessions from a result of `write`, and the number of the newest session. */
  static read(sessions: WrittenSessions, newestNumber: number): Sessions {
    const restored = new Sessions()
    for (const { number, outcomes, ...session } of sessions)
      restored.sessions.set(number, { ...session, outcomes: new Map(outcomes), unsaved: 0 })
    restored.newestNumber = newestNumber
    return restored
  }

  /** The number of the newest session. */
  get newest(): number {
    return this.newestNumber
  }
}

/**
 * Deletes the outcomes below `lowest`. Call this only when `lowest` has grown. Even with nothing to delete it is slow,
 * because a map's iterator must first pass over the entries that were deleted recently.
 */
function forgetBelow(session: Session, lowest: number): void {
  session.lowest = lowest
  for (const old of session.outcomes.keys()) {
    if (old >= lowest) break
    session.outcomes.delete(old)
  }
}

/** Converts a session to its written form, with only its newest `count` outcomes. */
function writtenSession(number: number, { member, opening, lowest, outcomes }: Session, count: number): WrittenSession {
  // `slice(-0)` would return everything.
  const newest = count === 0 ? [] : [...outcomes].slice(-count)
  return {
    number,
    member,
    opening,
    lowest,
    outcomes: newest.map(([sequence, outcome]) => [sequence, writtenOutcome(outcome)]),
  }
}

/**
 * Returns an outcome as a snapshot stores it. The _answer_ is what the command has returned. If a snapshot cannot keep
 * it, the outcome becomes `forgotten`, which tells a retry only that the command was applied.
 *
 *     the answer is                                       it is written
 *     short, and plain JSON                               without the flag `strict`
 *     undefined, or short with values such as a `Map`     unchanged if it has that flag, and else as `forgotten`
 *     longer than `writtenAnswerMax`                      as `forgotten`
 */
function writtenOutcome(outcome: Outcome): Outcome {
  if (outcome.type !== 'answer') return outcome

  // Only commands in the format of the earliest releases lack the flag.
  const { type, answer, strict: mayBeBeyondJson = false } = outcome
  if (isShortPlain(answer, writtenAnswerMax)) return { type, answer }

  const isKept = mayBeBeyondJson && (answer === undefined || isShortValue(answer, writtenAnswerMax))
  return isKept ? outcome : { type: 'forgotten' }
}
