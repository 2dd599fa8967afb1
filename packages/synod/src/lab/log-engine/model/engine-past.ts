import { present, type Command, type Index, type NodeId, type ReadId, type Term } from '../../../core/index.ts'
import type { HistoryFold, Output } from '../../../explorer/index.ts'

/** The history that a log engine's safety properties need: each term's leader, all decisions, and each read's index. */
export interface EnginePast {
  /** The leader of each term. */
  readonly leaders: Readonly<Record<number, NodeId>>
  /** A description of the entry that was decided at each index. */
  readonly decided: Readonly<Record<Index, string>>
  /** For each read in flight, the last index that was decided when it began. */
  readonly reads?: Readonly<Record<ReadId, Index>>
  /** The requests that followers have sent for their reads. Each may reach its leader at any later time. */
  readonly followerReads?: readonly FollowerRead[]
  /**
   * Set if two nodes led one term, two commands were decided at one index, or a read got a wrong index. `by` lists the
   * nodes that are the subject of `text`, if it needs one.
   */
  readonly broken?: { readonly what: 'safety' | 'reads'; readonly text: string; readonly by: readonly NodeId[] }
}

/** A follower's request for a read index. */
export interface FollowerRead {
  readonly follower: NodeId
  readonly leader: NodeId
  readonly term: Term
  /** The lowest read index that would be correct: the last index that was decided when the read began. */
  readonly least: Index
}

/** Extra outputs with which the model records the start of a read. */
export interface AsksReads {
  /** A leader has begun a read. */
  asked(id: ReadId): void
  /** A follower has asked its leader for a read index. */
  askedLeader?(leader: NodeId, term: Term): void
}

/**
 * Builds an `EnginePast` during model checking. The model checker calls `record` for each output, which is a call that
 * an engine makes to its environment. A violation of safety is stored in the history, as `broken`.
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

  const leader = history.leaders[Number(term)] ?? node
  if (leader !== node) return withViolation(history, 'safety', `both lead term ${String(term)}`, [leader, node])
  return { ...history, leaders: { ...history.leaders, [Number(term)]: node } }
}

function recordDecision(history: EnginePast, { arguments: [index, term, command] }: Output): EnginePast {
  // A no-op has no command, and commands are numbered from 1.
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

/**
 * ReadIndex (Ongaro §6.4): a read must see everything that was decided when it began, and nothing that is undecided.
 */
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

function lastDecided({ decided: all }: EnginePast): Index {
  return Math.max(0, ...Object.keys(all).map(Number))
}

function withViolation(
  history: EnginePast,
  what: 'safety' | 'reads',
  text: string,
  by: readonly NodeId[] = [],
): EnginePast {
  return { ...history, broken: { what, text, by } }
}

/**
 * Returns a function that describes the history's violation of this kind, if it has one. Node names are stored
 * separately from the text, so that symmetry reduction can rename them.
 */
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
