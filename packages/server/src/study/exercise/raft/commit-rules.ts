import { majority, type NodeId } from 'synod/internal/core'
import type { Rule, Step } from '../exercise.ts'
import { termAt, type Message, type State } from './contract.ts'

// The rules of the Raft paper about committing and applying entries, against which `synod exercise raft` checks a
// student's solution. Log indexes count from 1, so the entry with index i is `log[i - 1]`.
//
// A step is one call of a `handler` at one node, whose name is `id`. It has the node's state `before` and `after` the
// call, and the message that the node `received`.
//
// After every step, each rule's `check` returns a description of the mistake, or undefined if the rule was kept. The
// student also sees the rule's `text`, and its `source` in the paper.

type RaftRule = Rule<State, Message>

const followerCommit: RaftRule = {
  source: 'Figure 2, AppendEntries step 5',
  text: 'A follower raises commitIndex to leaderCommit, but not past the last entry of the request that it accepted. Later entries in its log may be from a deposed leader. It ignores a leaderCommit below its own commitIndex.',
  check({ id, handler, received, before, after }) {
    const { commitIndex } = after
    if (handler === 'start' || commitIndex === before.commitIndex) return undefined

    if (commitIndex < before.commitIndex) {
      // The paper says: if leaderCommit > commitIndex, set commitIndex to the lower of leaderCommit and the request's
      // last index. For a request that ends early, this lowers commitIndex. That does no harm, so it is allowed.
      const followsPaper = received?.type === 'AppendEntries' && received.leaderCommit > before.commitIndex
      return followsPaper ? undefined : `${id} lowered its commitIndex from ${before.commitIndex} to ${commitIndex}.`
    }

    // The node has raised its commitIndex. For a leader, the rule `majorityCommit` checks that.
    if (after.role === 'leader') return undefined

    const text = `${id} raised its commitIndex to ${commitIndex}`
    if (received?.type !== 'AppendEntries') return `${text} as a ${after.role}, without a request from the leader.`

    const objection = whyNotCommittable(received, before, after)
    return objection === undefined ? undefined : `${text}${objection}`
  },
}

/**
 * Returns undefined if a request entitles a follower to its new commitIndex. Otherwise returns the reason, as the end
 * of the sentence "b raised its commitIndex to 4".
 *
 * For example, b has the terms [1 1 1 1], and its leader has [1 1 2 2] and has committed all four. A request that ends
 * at index 2 lets b commit only that far, although its leaderCommit is 4. Entries 3 and 4 are still the wrong ones.
 */
function whyNotCommittable(
  { prevLogIndex, prevLogTerm, entries, leaderCommit, term }: Extract<Message, { type: 'AppendEntries' }>,
  before: State,
  { commitIndex, log }: State,
): string | undefined {
  if (commitIndex > leaderCommit) return `, but leaderCommit was ${leaderCommit}.`

  // If the follower's last entry has the leader's term, all of its entries match the leader's, and may be committed.
  const wholeLogMatches = log.at(-1)?.term === term
  if (wholeLogMatches && commitIndex <= log.length) return undefined

  const isAcceptable = termAt(before, prevLogIndex) === prevLogTerm
  if (!isAcceptable) return ' for a request that does not match its log.'

  const requestEnd = prevLogIndex + entries.length
  if (commitIndex <= requestEnd) return undefined
  return `, but its log is known to match the leader’s only up to index ${requestEnd}.`
}

/**
 * Whether the leader that made this step has learned, in its current term, that `node` stores the entry at `index`.
 * `inbox` holds all messages that the leader has received since it started.
 */
function isAcknowledged({ id, after, inbox }: Step<State, Message>, node: NodeId, index: number): boolean {
  if (node === id || index === 0) return true

  const reply = inbox.findLast(
    ({ from, message }) =>
      from === node &&
      message.type === 'AppendEntriesReply' &&
      message.success &&
      message.term === after.currentTerm &&
      message.matchIndex >= index,
  )
  return reply !== undefined
}

const matchIndexIsAcknowledged: RaftRule = {
  source: 'Figure 2, State and Leaders',
  text: 'matchIndex starts at 0 after each election, and rises only to what a follower has acknowledged in this term. A reply from an earlier term describes entries that may have been replaced since.',
  check(step) {
    const { id, received, before, after } = step
    if (after.role !== 'leader') return undefined

    for (const [peer, index] of Object.entries(after.matchIndex)) {
      if (isAcknowledged(step, peer, index)) continue

      // Name the likely cause, if the step shows it.
      const text = `${id} has matchIndex ${index} for ${peer}, but ${peer} has not acknowledged that entry in term ${after.currentTerm}.`
      if (before.role !== 'leader') return `${text} ${id} has just been elected.`
      if (received?.type !== 'AppendEntriesReply') return text
      if (received.term < after.currentTerm)
        return `${text} The reply that ${id} counted is from term ${received.term}.`
      return `${text} The reply ${received.success ? `has matchIndex ${received.matchIndex}` : 'is a rejection'}.`
    }
    return undefined
  },
}

const majorityCommit: RaftRule = {
  source: 'Figure 2, Leaders; §5.3',
  text: 'A leader commits an entry only when a majority of different nodes, including itself, have stored it.',
  check(step) {
    const { id, nodes, before, after } = step
    if (after.role !== 'leader' || after.commitIndex <= before.commitIndex) return undefined

    const holders = nodes.filter((node) => isAcknowledged(step, node, after.commitIndex))
    if (holders.length >= majority(nodes.length)) return undefined
    return `${id} committed entry ${after.commitIndex}, which only ${holders.length} of ${nodes.length} nodes are known to have (${holders.join(', ')}).`
  },
}

const applyInOrder: RaftRule = {
  source: 'Figure 2, All Servers; §5.3',
  text: 'A node passes each committed entry to env.decide once, in log order, including no-ops. After a restart it begins again at index 1.',
  check({ id, after, decided, decidedBefore }) {
    // `decided` lists this step's calls of `env.decide`, and `decidedBefore` counts the earlier ones since the start.
    // A no-op is decided without a value, and has the command null in the log.
    for (const [i, { index, value = null }] of decided.entries()) {
      const next = decidedBefore + i + 1
      if (index !== next) return `${id} decided index ${index}, but the next index to apply was ${next}.`
      if (index > after.commitIndex) return `${id} decided index ${index}, but its commitIndex is ${after.commitIndex}.`

      const decidedJson = JSON.stringify(value)
      const loggedJson = JSON.stringify(after.log[index - 1]?.command)
      if (decidedJson !== loggedJson)
        return `${id} decided ${decidedJson} at index ${index}, but its log has ${loggedJson} there.`
    }
    return undefined
  },
}

/** The second stage's rules about committing. */
export const commitRules: readonly RaftRule[] = [followerCommit, matchIndexIsAcknowledged, majorityCommit, applyInOrder]

/** The rule of the fourth stage. */
export const commitOwnTerm: RaftRule = {
  source: 'Figure 8; §5.4.2',
  text: 'A leader counts replicas only for entries of its own term. An older entry can still be overwritten while a majority has it, and becomes committed when a later entry does.',
  check(step) {
    const { id, nodes, before, after } = step
    const { role, commitIndex, currentTerm } = after
    const term = termAt(after, commitIndex)
    const hasCommittedAsLeader = role === 'leader' && commitIndex > before.commitIndex
    if (!hasCommittedAsLeader || term === currentTerm) return undefined

    // The paper allows a leader to commit an older entry that every node has.
    if (nodes.every((node) => isAcknowledged(step, node, commitIndex))) return undefined
    return `${id}, the leader of term ${currentTerm}, committed entry ${commitIndex} from term ${term} because a majority has it.`
  },
}
