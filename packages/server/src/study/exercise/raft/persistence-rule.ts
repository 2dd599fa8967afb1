import type { Rule } from '../exercise.ts'
import { commonLength, logText, type Message, type State } from './contract.ts'

// The rule of the Raft paper about persistence. `synod exercise raft` calls its `check` after every call of a handler
// in a student's solution, with the node's name (`id`), its state `after` the call, and the messages that it `sent`.
// The result describes the mistake, or is undefined if the rule was kept.

type RaftRule = Rule<State, Message>

/** The rule of the third stage. */
export const persistBeforeSending: RaftRule = {
  source: 'Figure 2, Persistent state',
  text: 'currentTerm, votedFor and the log must be on disk before a message relies on them. Call env.persist before env.send, and rebuild all three in restore.',
  check({ id, after, sent }) {
    for (const { to, message, durable } of sent) {
      const loss = lostInCrash(message, after, durable)
      if (loss !== undefined)
        return `${id} sent ${message.type} to ${to}, but a crash at that moment would bring it back with ${loss}.`
    }
    return undefined
  },
}

/**
 * Describes what a message relies on, but the disk lacks, as in "currentTerm 1 instead of 2". `durable` is the state
 * that the node would restore from its disk if it crashed just as it sent the message, and `live` is its real state.
 */
function lostInCrash(message: Message, live: State, durable: State): string | undefined {
  // A refusal promises nothing.
  if (message.type === 'RequestVoteReply' && !message.voteGranted) return undefined
  if (message.type === 'AppendEntriesReply' && !message.success) return undefined

  if (durable.currentTerm !== message.term) return `currentTerm ${durable.currentTerm} instead of ${message.term}`

  if (message.type === 'RequestVote' || message.type === 'RequestVoteReply')
    return durable.votedFor === live.votedFor ? undefined : `votedFor ${durable.votedFor} instead of ${live.votedFor}`

  // What remains is an AppendEntries or its acknowledgment. The disk must have every entry that the message relies on,
  // and must not still have entries that the node has deleted from its log.
  const lastReliedOn =
    message.type === 'AppendEntries' ? message.prevLogIndex + message.entries.length : message.matchIndex
  const correctOnDisk = commonLength(durable.log, live.log)
  const lacksEntries = correctOnDisk < lastReliedOn
  const hasDeletedEntries = correctOnDisk < durable.log.length
  return lacksEntries || hasDeletedEntries ? `${logText(durable.log)} instead of ${logText(live.log)}` : undefined
}
