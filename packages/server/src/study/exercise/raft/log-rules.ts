import type { Rule } from '../exercise.ts'
import { commonLength, logText, termAt, type Message, type State } from './contract.ts'

// The rules of the Raft paper about replicating the log, against which `synod exercise raft` checks a student's
// solution. Log indexes count from 1, so the entry with index i is `log[i - 1]`.
//
// A step is one call of a `handler` at one node, whose name is `id`. It has the node's state `before` and `after` the
// call, the message that the node `received`, and the messages that the node `sent`.
//
// After every step, each rule's `check` returns a description of the mistake, or undefined if the rule was kept. The
// student also sees the rule's `text`, and its `source` in the paper.

type RaftRule = Rule<State, Message>

/**
 * A rule of the first stage. It is tempting to start the log with a dummy entry of term 0, but the other rules would
 * then misread every index.
 */
export const noPlaceholder: RaftRule = {
  source: 'the skeleton',
  text: 'The log starts empty, and the entry with index i is log[i - 1].',
  check: ({ id, after }) => (after.log[0]?.term === 0 ? `${id}’s log starts with an entry of term 0.` : undefined),
}

const clientCommands: RaftRule = {
  source: 'Figure 2, Leaders; §5.3',
  text: 'In propose, a leader appends the command to its log with its current term, and returns true. Any other node returns false.',
  check({ id, handler, result, before, after }) {
    if (handler !== 'propose') return undefined

    const isLeader = before.role === 'leader'
    // `result` is what the student's `propose` returned.
    if (result !== isLeader) return `${id} is a ${before.role}, and its propose returned ${String(result)}.`

    // A leader must have appended an entry, and any other node must not have.
    const hasAppended = after.log[before.log.length]?.term === after.currentTerm
    if (hasAppended === isLeader) return undefined
    return `${id} is a ${before.role}, and appended ${hasAppended ? 'an' : 'no'} entry of term ${after.currentTerm} for a client.`
  },
}

const requestsMatchLog: RaftRule = {
  source: 'Figure 2, AppendEntries arguments',
  text: 'prevLogTerm is the term of the leader’s entry at prevLogIndex, or 0 for index 0. entries continues from prevLogIndex + 1. The entry with index i is log[i - 1].',
  check({ id, after, sent }) {
    for (const { message } of sent) {
      if (message.type !== 'AppendEntries') continue

      const { prevLogIndex, prevLogTerm, entries } = message
      if (termAt(after, prevLogIndex) !== prevLogTerm)
        return `${id} sent prevLogIndex ${prevLogIndex} with prevLogTerm ${prevLogTerm}, but has ${logText(after.log)}.`
      if (commonLength(entries, after.log.slice(prevLogIndex)) < entries.length)
        return `${id} sent entries that do not follow prevLogIndex ${prevLogIndex} in its own log.`
    }
    return undefined
  },
}

const deleteOnlyConflicts: RaftRule = {
  source: 'Figure 2, AppendEntries step 3; §5.3',
  text: 'A follower deletes entries only from the first conflict on: the same index with a different term. It then deletes all later ones too. A late request may carry fewer entries than the follower has already acknowledged.',
  check({ id, received, before, after }) {
    const keptCount = commonLength(before.log, after.log)
    if (keptCount === before.log.length) return undefined

    const firstDeleted = keptCount + 1
    const isFromLeader = received?.type === 'AppendEntries' && received.term === after.currentTerm
    if (!isFromLeader || !conflictsAt(firstDeleted, received, before))
      return `${id} deleted its entry ${firstDeleted}, although no entry from the leader conflicted with it.`

    // The deletion was right. All later entries had to go as well, so the log cannot extend beyond the request.
    const requestEnd = received.prevLogIndex + received.entries.length
    if (after.log.length <= requestEnd) return undefined
    return `${id} replaced its entry ${firstDeleted}, but kept old entries after it. It now has ${logText(after.log)}.`
  },
}

/** Whether a request shows that the leader's entry at `index` has a different term than the follower's. */
function conflictsAt(index: number, request: Extract<Message, { type: 'AppendEntries' }>, follower: State): boolean {
  // A request gives the leader's terms for `prevLogIndex` and for the entries after it, and says nothing about others.
  const { prevLogIndex, prevLogTerm, entries } = request
  const leaderTerm = index === prevLogIndex ? prevLogTerm : entries[index - prevLogIndex - 1]?.term
  return leaderTerm !== undefined && leaderTerm !== termAt(follower, index)
}

const consistencyCheck: RaftRule = {
  source: 'Figure 2, AppendEntries steps 2 and 4; §5.3',
  text: 'A follower accepts a request, even a heartbeat, only if its entry at prevLogIndex has prevLogTerm. It then stores the entries that it lacks, and replies with matchIndex = prevLogIndex + entries.length.',
  check({ id, received, before, after, sent }) {
    const reply = sent.map(({ message }) => message).find((message) => message.type === 'AppendEntriesReply')
    if (received?.type !== 'AppendEntries' || reply?.success !== true) return undefined

    const { prevLogIndex, prevLogTerm, entries, term } = received
    const requestEnd = prevLogIndex + entries.length
    if (termAt(before, prevLogIndex) !== prevLogTerm)
      return `${id} accepted a request with prevLogIndex ${prevLogIndex} and prevLogTerm ${prevLogTerm}, although it had ${logText(before.log)}.`

    if (after.log.length > Math.max(before.log.length, requestEnd))
      return `${id}’s log grew to ${after.log.length} entries, although the request ended at index ${requestEnd}.`

    // The follower may acknowledge the request's entries only as far as its log now really has them.
    // For example, a request has entries 3 to 5, and the follower stores only 3. A matchIndex of 4 or 5 is then false.
    const lastStored = prevLogIndex + commonLength(entries, after.log.slice(prevLogIndex))
    if (lastStored < Math.min(requestEnd, reply.matchIndex))
      return `${id} acknowledged entry ${lastStored + 1}, but does not have the leader’s entry at that index.`

    // The usual reply acknowledges exactly the request's entries.
    if (reply.matchIndex === requestEnd) return undefined

    // A follower may also name another index after `prevLogIndex`, if it knows that its entry there is the leader's.
    // It knows that in two cases: the entry is committed, or the entry has the current term, so this leader created it.
    const isKnownToMatch = reply.matchIndex <= before.commitIndex || termAt(after, reply.matchIndex) === term
    if (isKnownToMatch && reply.matchIndex > prevLogIndex) return undefined
    return `${id} replied with matchIndex ${reply.matchIndex}, but the request shows that the logs match up to index ${requestEnd}.`
  },
}

/** The second stage's rules about the log. */
export const replicationRules: readonly RaftRule[] = [
  clientCommands,
  requestsMatchLog,
  deleteOnlyConflicts,
  consistencyCheck,
]
