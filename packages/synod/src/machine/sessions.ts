/**
 * A member may propose a command again when it cannot know whether the first attempt was committed. To apply it only
 * once, each member opens a _session_, and numbers its commands in sequence. The replicated state keeps their outcomes
 * until the member reports, as `lowest`, that it no longer waits for them.
 *
 * @module
 */
import type { NodeId } from '../core/index.ts'
import { isShortPlain } from './plain-value.ts'
import { isShortValue } from './values.ts'

/** The outcome of a command. It is the same on every member. */
export type Outcome =
  /**
   * The command was applied, and has returned `answer`. `strict` is set for a _strict_ command, the usual kind, whose
   * answer may have values beyond JSON, such as a `Map`. Snapshots keep such an answer only if it is set.
   */
  | { readonly type: 'answer'; readonly answer: unknown; readonly strict?: true }
  | Thrown
  /** The command was applied. Its answer was too long to be kept in a snapshot. */
  | { readonly type: 'forgotten' }
  /** The command did not reach `apply`. */
  | { readonly type: 'refused'; readonly code: 'key-reused' | 'too-many-keys' | 'expired' }

/** `apply` has thrown this. */
export interface Thrown {
  readonly type: 'thrown'
  readonly name: string
  readonly message: string
  /** The error's code, and its data as a result of `encodeValue`. Both need the rule `errorDetails`. */
  readonly code?: string | number
  readonly data?: string
  /** Set if the code or the data could not be kept. */
  readonly isIncomplete?: true
  /** Set if the rejection itself is in the log. No other code can then revive the command, so it needs no votes. */
  readonly isLogged?: true
}

interface Session {
  readonly member: NodeId
  /** How often the member was started before. */
  readonly opening: number
  /** No command below this one is applied any more. */
  lowest: number
  /** The outcomes of the commands from `lowest` on that were applied. */
  readonly outcomes: Map<number, Outcome>
  /** How many outcomes were added since the last `takeUnsaved`. */
  unsaved: number
}

/** A session as JSON carries it. */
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

/** Longer responses are left out of snapshots, since each of a thousand callers may be waiting for the whole state. */
export const writtenAnswerMax: number = 16 * 1024

/**
 * Remembers which commands were applied, so that a retried command gets the same response instead of being applied
 * again (Ongaro §6.3). An expired session applies nothing, since it can no longer tell a retry from a new command.
 */
export class Sessions {
  /** Ordered from least to most recently used. */
  private readonly sessions = new Map<number, Session>()
  /** The number of the newest session. */
  private last = 0
  /** The session that is known to be last in `sessions`. */
  private lastUsed: Session | undefined

  /** Opens a session for a member, closes those of its earlier starts, and returns the new session's number. */
  open(member: NodeId, opening: number): number {
    const others = [...this.sessions].filter(([, session]) => session.member === member)
    for (const [number, session] of others) if (session.opening < opening) this.sessions.delete(number)

    this.last++
    this.lastUsed = undefined

    // The operation may have been delayed for so long that the member has restarted since.
    const isCurrent = others.every(([, session]) => session.opening <= opening)
    if (isCurrent) this.sessions.set(this.last, { member, opening, lowest: 1, outcomes: new Map(), unsaved: 0 })

    const [oldest] = this.sessions.keys()
    if (this.sessions.size > sessionsMax && oldest !== undefined) this.sessions.delete(oldest)
    return this.last
  }

  /** Whether `once` would call `apply`. */
  admits(number: number, sequence: number, lowest: number): boolean {
    const session = this.sessions.get(number)
    if (session === undefined) return false
    return sequence >= Math.max(session.lowest, lowest) && !session.outcomes.has(sequence)
  }

  /**
   * Returns the stored outcome of a command that was already applied. Otherwise it calls `apply` and stores the result.
   * Returns undefined if the session has expired, or the proposer no longer waits for this command.
   */
  once(number: number, sequence: number, lowest: number, apply: () => Outcome): Outcome | undefined {
    const session = this.sessions.get(number)
    if (session === undefined) return undefined

    // Inserting it again makes it the most recently used.
    if (session !== this.lastUsed) {
      this.sessions.delete(number)
      this.sessions.set(number, session)
      this.lastUsed = session
    }

    if (lowest > session.lowest) forgetBelow(session, lowest)
    if (sequence < session.lowest) return undefined

    const known = session.outcomes.get(sequence)
    if (known !== undefined) return known

    const outcome = apply()
    session.outcomes.set(sequence, outcome)
    session.unsaved++
    return outcome
  }

  /** The member and the incarnation that opened each session. */
  get owners(): ReadonlyMap<number, Pick<Session, 'member' | 'opening'>> {
    return this.sessions
  }

  get count(): number {
    return this.sessions.size
  }

  /** Returns the sessions as a snapshot stores them. */
  write(): WrittenSessions {
    return [...this.sessions].map(([number, session]) => writtenSession(number, session, session.outcomes.size))
  }

  /** Like `write`, but with only the outcomes that were added since the last call. */
  takeUnsaved(): WrittenSessions {
    const sessions = [...this.sessions].map(([number, session]) => writtenSession(number, session, session.unsaved))
    for (const session of this.sessions.values()) session.unsaved = 0
    return sessions
  }

  /** Rebuilds the sessions from a result of `write`. `last` is the number of the newest session. */
  static read(sessions: WrittenSessions, last: number): Sessions {
    const read = new Sessions()
    for (const { number, outcomes, ...session } of sessions)
      read.sessions.set(number, { ...session, outcomes: new Map(outcomes), unsaved: 0 })
    read.last = last
    return read
  }

  /** The number of the newest session. */
  get newest(): number {
    return this.last
  }
}

/**
 * Deletes the outcomes below `lowest`. Call it only when that has grown: it is slow, because a map's iterator first
 * passes over the recently deleted entries.
 */
function forgetBelow(session: Session, lowest: number): void {
  session.lowest = lowest
  for (const old of session.outcomes.keys()) {
    if (old >= lowest) break
    session.outcomes.delete(old)
  }
}

/** Includes the session's newest `count` outcomes. */
function writtenSession(number: number, { member, opening, lowest, outcomes }: Session, count: number): WrittenSession {
  const newest = count === 0 ? [] : [...outcomes].slice(-count)
  return {
    number,
    member,
    opening,
    lowest,
    outcomes: newest.map(([sequence, outcome]) => [sequence, storableOutcome(outcome)]),
  }
}

/** Replaces an answer that a snapshot cannot keep with `forgotten`. */
function storableOutcome(outcome: Outcome): Outcome {
  if (outcome.type !== 'answer') return outcome

  const { type, answer, strict = false } = outcome
  if (isShortPlain(answer, writtenAnswerMax)) return { type, answer }

  const isKept = strict && (answer === undefined || isShortValue(answer, writtenAnswerMax))
  return isKept ? outcome : { type: 'forgotten' }
}
