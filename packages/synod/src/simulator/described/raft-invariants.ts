import { aBoolean, aFunction, anArray, anIntegerFrom, anObject, checkValue } from '../../core/index.ts'
import type { Index, Invariant, NodeId, Term } from '../../core/index.ts'
import { isSameData, LogTracker, type Entry } from './log-tracker.ts'
import type { ParticipantNode } from './participant-node.ts'
import { valueText } from '../value-text.ts'

// The checks run after every event, so they use a `LogTracker` to skip the entries that they have seen before.
// `logs.update(key, log, length?)` compares the first `length` entries with those last given for that key. It returns
// how many entries at the start are `unchanged`, and the first old entry that was `removed` or replaced, if any.

/** The part of a Raft node's state that `raftInvariants` reads. */
export interface RaftView {
  readonly isLeader: boolean
  readonly currentTerm: Term
  /**
   * The whole log, in which `log[0]` has index 1. Entries are compared by all their fields, and must not be modified
   * once they are in a log.
   */
  readonly log: readonly { readonly term: Term }[]
  /** The number of committed entries. */
  readonly commitIndex: Index
}

/**
 * Examines a node after each of its events. Returns the message of a violation, or undefined. `incarnation` counts the
 * node's starts.
 */
type Check = (id: NodeId, view: RaftView, incarnation: number) => string | undefined

/**
 * Returns the five safety properties of Raft (Ongaro and Ousterhout 2014, Figure 3) for your own implementation. Their
 * names are `election safety`, `leader append-only`, `log matching`, `leader completeness` and `state machine safety`.
 *
 * ```ts
 * raftInvariants((state: State) => ({ ...state, isLeader: state.role === 'leader' }))
 * ```
 */
export function raftInvariants<State>(
  view: (state: State) => RaftView,
): readonly Invariant<Pick<ParticipantNode<State>, 'id' | 'state' | 'incarnation'>>[] {
  checkValue('raftInvariants: its argument', view, aFunction)
  return Object.entries(checkFactories).map(([name, createCheck]) => ({
    name,
    // Tells the model checker that this property is about two consecutive states of one node.
    isStep: createCheck === leaderAppendOnly,
    watch: () => {
      const check = createCheck()
      return ({ id, state, incarnation }) => check(id, checkView(view(state)), incarnation)
    },
  }))
}

/**
 * For each property, the function that creates its check. A check remembers earlier states, so each run needs its own.
 */
const checkFactories: Readonly<Record<string, () => Check>> = {
  'election safety': electionSafety,
  'leader append-only': leaderAppendOnly,
  'log matching': logMatching,
  'leader completeness': leaderCompleteness,
  'state machine safety': stateMachineSafety,
}

const aCount = anIntegerFrom(0)

/** Checks the user's view, because a missing field would make the properties hold vacuously. */
function checkView(view: RaftView): RaftView {
  checkValue('raftInvariants: the view', view, anObject)
  checkValue('raftInvariants: `isLeader`', view.isLeader, aBoolean)
  checkValue('raftInvariants: `currentTerm`', view.currentTerm, aCount)
  checkValue('raftInvariants: `commitIndex`', view.commitIndex, aCount)
  checkValue('raftInvariants: `log`', view.log, anArray)
  if (view.log.length > 0) checkValue('raftInvariants: the `term` of each entry', view.log.at(-1)?.term, aCount)
  return view
}

/** At most one leader is elected in each term. */
function electionSafety(): Check {
  const leaders = new Map<Term, NodeId>()
  return (id, { isLeader, currentTerm }) => {
    if (!isLeader) return undefined

    const leader = leaders.get(currentTerm) ?? id
    leaders.set(currentTerm, leader)
    return leader === id ? undefined : `${leader} and ${id} were both elected in term ${currentTerm}`
  }
}

/** A leader never overwrites or deletes its own entries. */
function leaderAppendOnly(): Check {
  const logs = new LogTracker()
  return (id, { isLeader, currentTerm, log }, incarnation) => {
    if (!isLeader) return undefined

    // The log is compared with its earlier contents in the same leadership: the same node, term and incarnation.
    const { unchanged, removed } = logs.update(`${id} ${currentTerm} ${incarnation}`, log)
    if (removed === undefined) return undefined
    return `${id}, the leader of term ${currentTerm}, removed its entry ${unchanged + 1} ${entryText(removed)}`
  }
}

/**
 * If two logs have an entry with the same index and term, they are identical up to it.
 *
 * It suffices to check that such entries are equal, and that the entries before them have the same term. Those earlier
 * entries then share an index and a term too, and so on back to the start of the log.
 */
function logMatching(): Check {
  const logs = new LogTracker()
  // The first entry that was seen with each index and term.
  const firstSeen = new Map<
    string,
    { readonly id: NodeId; readonly entry: Entry; readonly previousTerm: Term | undefined }
  >()

  return (id, { log }) => {
    const { unchanged } = logs.update(id, log)
    for (const [offset, entry] of log.slice(unchanged).entries()) {
      const position = unchanged + offset
      const index = position + 1
      const previousTerm = log[position - 1]?.term

      const key = `${index} ${entry.term}`
      const first = firstSeen.get(key) ?? { id, entry, previousTerm }
      firstSeen.set(key, first)

      if (!isSameData(first.entry, entry))
        return `entry ${index} is ${entryText(first.entry)} at ${first.id}, but ${entryText(entry)} at ${id}`
      if (first.previousTerm !== previousTerm)
        return `entry ${index} of term ${entry.term} follows term ${first.previousTerm} at ${first.id}, but term ${previousTerm} at ${id}`
    }
    return undefined
  }
}

/**
 * A committed entry is in the log of every leader of a later term.
 *
 * The commit and the later leader can appear in either order, because a deposed leader may still commit an entry after
 * its successor was elected. So each new commit is checked against all leaders, and each new leader against all
 * commits.
 */
function leaderCompleteness(): Check {
  const logs = new LogTracker()
  const commits = new Map<Index, Commit>()
  const leaders = new Map<Term, Leader>()

  const checkNewCommits = (id: NodeId, { currentTerm, log, commitIndex }: RaftView): string | undefined => {
    const { unchanged } = logs.update(id, log, commitIndex)
    for (const [offset, entry] of log.slice(unchanged, commitIndex).entries()) {
      const index = unchanged + offset + 1
      // Keep only the earliest term in which the entry was seen to be committed. If that is term 2, all leaders from
      // term 3 on must have the entry, so seeing it committed again in term 4 demands nothing new.
      const earliestTerm = commits.get(index)?.term ?? Infinity
      if (earliestTerm <= currentTerm) continue

      const commit = { id, term: currentTerm, index, entry }
      commits.set(index, commit)
      for (const leader of leaders.values()) if (lacks(leader, commit)) return missingEntryText(leader, commit)
    }
    return undefined
  }

  const checkNewLeader = (id: NodeId, { isLeader, currentTerm, log }: RaftView): string | undefined => {
    if (!isLeader || leaders.has(currentTerm)) return undefined

    const leader = { id, term: currentTerm, log: [...log] }
    leaders.set(currentTerm, leader)
    for (const commit of commits.values()) if (lacks(leader, commit)) return missingEntryText(leader, commit)
    return undefined
  }

  return (id, view) => checkNewCommits(id, view) ?? checkNewLeader(id, view)
}

/** The node `id` was in `term` when it was seen to have committed this entry. */
interface Commit {
  readonly id: NodeId
  readonly term: Term
  readonly index: Index
  readonly entry: Entry
}

/** The leader of a term, with its log when it was first seen to lead. */
interface Leader {
  readonly id: NodeId
  readonly term: Term
  readonly log: readonly Entry[]
}

/** Whether the entry was committed before the leader's term, and yet is not in its log. */
function lacks(leader: Leader, commit: Commit): boolean {
  return commit.term < leader.term && !isSameData(leader.log[commit.index - 1], commit.entry)
}

function missingEntryText(leader: Leader, commit: Commit): string {
  return `${leader.id} leads term ${leader.term} without entry ${commit.index} ${entryText(commit.entry)}, which ${commit.id} had committed by term ${commit.term}`
}

/**
 * No two nodes apply different entries at the same index. A node may apply an entry as soon as it is committed, so
 * committed entries count as applied.
 */
function stateMachineSafety(): Check {
  const logs = new LogTracker()
  const commits: { readonly id: NodeId; readonly entry: Entry }[] = []

  return (id, { log, commitIndex }) => {
    if (commitIndex > log.length) return `${id} has commit index ${commitIndex}, but its log ends at ${log.length}`
    const { unchanged } = logs.update(id, log, commitIndex)
    for (const [offset, entry] of log.slice(unchanged, commitIndex).entries()) {
      const position = unchanged + offset
      const first = commits[position] ?? { id, entry }
      commits[position] = first
      if (!isSameData(first.entry, entry))
        return `at index ${position + 1}, ${first.id} committed ${entryText(first.entry)}, and ${id} committed ${entryText(entry)}`
    }
    return undefined
  }
}

function entryText(entry: Entry): string {
  return `(${valueText(entry)})`
}
