import type { Rule, Step } from '../exercise.ts'
import { termAt, type Message, type State } from './contract.ts'

// Raft's election restriction: only a candidate with an up-to-date log may win. `synod exercise raft` calls the rule's
// `check` after every step, which is one call of a handler at the node `id` in a student's solution. The result
// describes the mistake, or is undefined if the rule was kept.

type RaftRule = Rule<State, Message>

/** This rule compares logs, so it applies only from the second stage on. */
export const electionRestriction: RaftRule = {
  source: 'Figure 2, RequestVote step 2; §5.4.1',
  text: 'A node gives its free vote to a candidate exactly if the candidate’s log is at least as up to date as its own. Compare the terms of the last entries first, and the lengths only if those terms are equal.',
  check(step) {
    const ownEnd = { index: step.after.log.length, term: termAt(step.after, step.after.log.length) ?? 0 }

    for (const { message } of step.sent) {
      const mistake = misreportedLog(message, ownEnd) ?? misjudgedCandidate(step, message, ownEnd)
      if (mistake !== undefined)
        return `${step.id} ${mistake}. Its own log ends at index ${ownEnd.index} with term ${ownEnd.term}.`
    }
    return undefined
  },
}

/** The index and the term of a log's last entry. Both are 0 for an empty log. */
interface LogEnd {
  readonly index: number
  readonly term: number
}

/** A candidate must describe its log truthfully. Returns the mistake, if the message that it has sent shows one. */
function misreportedLog(sent: Message, ownEnd: LogEnd): string | undefined {
  if (sent.type !== 'RequestVote') return undefined
  if (sent.lastLogIndex === ownEnd.index && sent.lastLogTerm === ownEnd.term) return undefined
  return `asked for votes with lastLogIndex ${sent.lastLogIndex} and lastLogTerm ${sent.lastLogTerm}`
}

/** A voter must compare the candidate's log with its own. Returns the mistake, if its reply shows one. */
function misjudgedCandidate(
  { from, received, before, after }: Step<State, Message>,
  reply: Message,
  ownEnd: LogEnd,
): string | undefined {
  if (reply.type !== 'RequestVoteReply' || received?.type !== 'RequestVote') return undefined

  const { lastLogIndex, lastLogTerm } = received
  const isUpToDate = lastLogTerm === ownEnd.term ? lastLogIndex >= ownEnd.index : lastLogTerm > ownEnd.term
  const candidate = `${from}, whose log ends at index ${lastLogIndex} with term ${lastLogTerm}`

  if (reply.voteGranted) {
    // A node may repeat a vote that it has already given, even if its log has grown since.
    const isRepeatedVote = before.votedFor === from && before.currentTerm === received.term
    return isUpToDate || isRepeatedVote ? undefined : `voted for ${candidate}`
  }

  const hasFreeVote = after.votedFor === null && received.term === after.currentTerm
  return isUpToDate && hasFreeVote ? `had not voted yet, but refused ${candidate}` : undefined
}
