import { present, type Index } from '../../core/index.ts'
import { lastIndex, termAt } from './log.ts'
import { hardState, record, type RaftContext } from './raft-context.ts'

// A segment's head is ahead of the records that were queued when it was written (durable.ts). If the power then fails,
// the head may survive without them. It is _stale_ if one of them had replaced entries:
//
//   segment 1:  entries 1-9 of term 1
//   segment 2:  head (log ends at 6, in term 2),  lost: entry 6 of term 2
//
// The member goes on with the entries 1 to 9, and they may all be committed. Once the log is compacted through 6, the
// journal deletes segment 1. The next startup would then lack the entries 7 to 9, and begin with a wrong entry 6.
//
// So a startup that finds such a head writes the entries from 6 on again. That record begins before the head's end, and
// therefore overrides the head, just as a queued one does.

/** Called at startup, once the journal is read. */
export function overrideStaleHeads(raft: RaftContext): void {
  const { state } = raft
  const { unmatchedHeads = [], compacted } = state
  delete state.unmatchedHeads

  // The next entries override a head that is beyond the log. A snapshot has overridden one that is compacted.
  const isStale = (index: Index): boolean => index > compacted.index && index <= lastIndex(state)
  const stale = unmatchedHeads.filter(isStale)
  if (stale.length === 0) return

  const prevIndex = Math.min(...stale) - 1
  const prevTerm = present(termAt(state, prevIndex), 'the log has the entry before a stale head')
  const entries = state.log.slice(prevIndex - compacted.index)
  record(raft, { type: 'entries', ...hardState(state), prevIndex, prevTerm, entries })
}
