import type { Membership } from 'synod/internal/core'
import type { Entry, Message } from 'synod/internal/protocols/raft'
import type { Meaning } from '../../recording/message.ts'
import { contentText, shortText } from '../parts/store-text.ts'

// Labels Raft's log entries and messages for the playground.

/** The label of the empty entry with which a leader begins its term. */
export const noOp = 'no-op'

/** Labels an entry. A membership entry is labeled by how it differs from the `previous` membership. */
export function entryText(entry: Entry, index: number, previous?: Membership): string {
  // The first leader's no-op carries the initial membership, but is not shown as a change.
  const isFirstNoOp = index === 1 && entry.command === undefined
  return isFirstNoOp ? noOp : contentText(entry, noOp, previous)
}

/** Names a single entry by its content, and several by their indexes, because a list would not fit in the picture. */
function appendText(entries: readonly string[], prevLogIndex: number): string {
  const indexes = `${prevLogIndex + 1}–${prevLogIndex + entries.length}`
  return `AppendEntries ${entries.length > 1 ? indexes : shortText(entries.join(''))}`
}

/**
 * Labels a message. `fields` is what the student sees when inspecting it. `kind` chooses its style: `asks` for an
 * election, `gives` for data and its acknowledgment, `beat` for a heartbeat, and `other` for housekeeping.
 */
export function meaningOf(message: Message): Meaning {
  switch (message.type) {
    case 'requestVote': {
      const { term, lastLogIndex, lastLogTerm, preVote } = message
      const text = `${preVote ? 'PreVote' : 'RequestVote'}, term ${term}`
      return { kind: 'asks', text, fields: { term, lastLogIndex, lastLogTerm } }
    }
    case 'vote': {
      const { term, granted, preVote } = message
      // `about` is a tag that the page does not show. `electorsOf` in role-events.ts finds the granted votes by it.
      const about = granted && !preVote ? `vote ${term}` : ''
      const text = `${preVote ? 'pre-vote' : 'vote'} ${granted ? 'granted' : 'refused'}`
      return {
        kind: 'asks',
        text,
        isResponse: true,
        isRefusal: !granted,
        about,
        fields: { term, voteGranted: granted },
      }
    }
    case 'appendEntries': {
      const { term, prevLogIndex, prevLogTerm, leaderCommit } = message
      const entries = message.entries.map((entry, i) => entryText(entry, prevLogIndex + i + 1))
      const fields = { term, prevLogIndex, prevLogTerm, entries: entries.join(', '), leaderCommit }
      if (entries.length === 0) return { kind: 'beat', text: '', fields }
      return { kind: 'gives', text: appendText(entries, prevLogIndex), fields }
    }
    case 'appended': {
      const { term, matchIndex, rejection } = message
      const success = rejection === undefined
      const text = success ? `stored up to ${matchIndex}` : 'rejected'
      const fields = { term, success, matchIndex }
      // A follower repeats this response after every heartbeat. With `isOnce`, only the first is drawn in full.
      return { kind: 'gives', text, isResponse: true, isRefusal: !success, isOnce: success, fields }
    }
    case 'installSnapshot': {
      const { term, snapshot } = message
      const fields = { term, lastIncludedIndex: snapshot.index, lastIncludedTerm: snapshot.term }
      return { kind: 'gives', text: 'InstallSnapshot', fields }
    }
    case 'timeoutNow':
    case 'askTerm':
    case 'tellTerm':
      return { kind: 'other', text: message.type }
  }
}
