import { present, type Command, type Index, type NodeId, type ReadId, type Term } from '../../../core/index.ts'
import type { HistoryFold, Output } from '../../../explorer/index.ts'

/**
 * The history that the model checker keeps with each state of a log engine's model. The safety properties need it,
 * because a node's own state forgets old leaders, compacted entries and finished reads.
 */
export interface EnginePast {
  /** The leader of each term. */
  readonly leaders: Readonly<Record<number, NodeId>>
  /** A description of the entry that was decided at each index. */
  readonly decided: Readonly<Record<Index, string>>
  /** For each read in flight, the last index that was decided when it began. */
  readonly reads?: Readonly<Record<ReadId, Index>>
  /** The requests that followers have sent for their reads. Each may reach its leader at any later time. */
  readonly followerReads?: readonly FollowerRead[]
  /** Set once a violation has happened. */
  readonly broken?: Violation
}

interface Violation {
  /**
   * `safety` if two nodes led one term or two entries were decided at one index. `reads` if a read got a wrong index.
   */
  readonly what: 'safety' | 'reads'
  /** Describes the violation, as in "both lead term 2". */
  readonly text: string
  /**
   * The nodes whose names precede `text`, if any. They are kept out of the text because the model checker renames
   * nodes, to recognize states that differ in nothing else (symmetry reduction).
   */
  readonly by: readonly NodeId[]
}

/** A follower's request for a read index: the log index that it must apply before it serves a read. */
export interface FollowerRead {
  readonly follower: NodeId
  readonly leader: NodeId
  readonly term: Term
  /** The lowest read index that would be correct: the last index that was decided when the read began. */
  readonly least: Index
}

/** Calls that a real engine does not have. The model makes them itself, to record the start of a read. */
export interface AsksReads {
  /** A leader has begun a read. */
  asked(id: ReadId): void
  /** A follower has asked its leader for a read index. */
  askedLeader?(leader: NodeId, term: Term): void
}

/**
 * Builds the history. The model checker calls `record` for each "output", which is a call that an engine makes to its
 * environment: `led` reports a leader, `decide` reports a decided entry, `readable` completes a read with its read
 * index, and `unreadable` fails a read. An output's `arguments` are untyped, so they are converted where they are used.
 */
export const enginePast: HistoryFold<EnginePast> = {
  initial: { leaders: {}, decided: {} },
  record(history, output) {
    switch (output.call) {
      case 'led':
        return recordLeader(history, output)
      case 'decide':
        return recordDecision(history, output)
      case 'asked':
        return recordReadStart(history, output)
      case 'askedLeader':
        return recordFollowerRead(history, output)
      case 'readable':
        return recordReadIndex(history, output)
      case 'unreadable':
        return withoutRead(history, Number(output.arguments[0]))
      default:
        return history
    }
  },
}

/** Followers report their leader too, but only a node's claim about itself counts. */
function recordLeader(history: EnginePast, { node, arguments: [reportedLeader, term] }: Output): EnginePast {
  if (reportedLeader !== node) return history

  const earlierLeader = history.leaders[Number(term)] ?? node
  if (earlierLeader !== node)
    return withViolation(history, 'safety', `both lead term ${String(term)}`, [earlierLeader, node])
  return { ...history, leaders: { ...history.leaders, [Number(term)]: node } }
}

function recordDecision(history: EnginePast, { arguments: [index, term, command] }: Output): EnginePast {
  // Commands are numbered from 1. An entry without a command is a no-op, and gets the number 0 here.
  const { sequence = 0 } = (command ?? {}) as { sequence?: number }
  const entry = sequence === 0 ? `no-op of term ${String(term)}` : `command ${sequence} of term ${String(term)}`

  const earlierEntry = history.decided[Number(index)] ?? entry
  if (earlierEntry !== entry)
    return withViolation(history, 'safety', `${earlierEntry} and ${entry} are both decided at ${String(index)}`)
  return { ...history, decided: { ...history.decided, [Number(index)]: entry } }
}

function recordReadStart(history: EnginePast, { arguments: [id] }: Output): EnginePast {
  return { ...history, reads: { ...history.reads, [Number(id)]: lastDecided(history) } }
}

function recordFollowerRead(history: EnginePast, { node, arguments: [leader, term] }: Output): EnginePast {
  const read = { follower: node, leader: String(leader), term: Number(term), least: lastDecided(history) }
  return { ...history, followerReads: [...(history.followerReads ?? []), read] }
}

/** A read must see everything that was decided when it began, and nothing that is undecided (Ongaro §6.4). */
function recordReadIndex(history: EnginePast, { arguments: [id, index] }: Output): EnginePast {
  const decidedAtStart = present(history.reads?.[Number(id)], 'a completed read must have been requested')
  const last = lastDecided(history)
  const read = `read ${String(id)} is answered at ${String(index)}`

  if (Number(index) < decidedAtStart)
    return withViolation(history, 'reads', `${read}, but index ${decidedAtStart} was already decided when it began`)
  if (Number(index) > last) return withViolation(history, 'reads', `${read}, but the last decided index is ${last}`)
  return withoutRead(history, Number(id))
}

function withoutRead(history: EnginePast, id: ReadId): EnginePast {
  const { reads = {}, ...rest } = history
  const others = Object.fromEntries(Object.entries(reads).filter(([other]) => Number(other) !== id))
  return { ...rest, reads: others }
}

function lastDecided({ decided }: EnginePast): Index {
  return Math.max(0, ...Object.keys(decided).map(Number))
}

function withViolation(
  history: EnginePast,
  what: 'safety' | 'reads',
  text: string,
  by: readonly NodeId[] = [],
): EnginePast {
  return { ...history, broken: { what, text, by } }
}

/** Returns a function that describes a history's violation of this kind, or returns undefined if it has none. */
export function violationOf(what: 'safety' | 'reads'): (history: EnginePast) => string | undefined {
  return ({ broken }) => {
    if (broken?.what !== what) return undefined
    return broken.by.length === 0 ? broken.text : `${broken.by.join(' and ')} ${broken.text}`
  }
}

/** Returns an empty command that is identified by its number. It has no origin, which only a member would read. */
export function commandNumbered(sequence: number): Command {
  return { origin: '', sequence, checksum: sequence, bytes: new Uint8Array(0) }
}
