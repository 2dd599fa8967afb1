import { present, type Index } from '../../core/index.ts'
import { lastIndex, termAt } from './log.ts'
import type { CheckpointRecord, EntriesRecord } from './messages.ts'
import type { RaftState } from './state.ts'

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

/** Called at startup for each head, once it is restored. */
export function noteHead(state: RaftState, { last }: CheckpointRecord): void {
  if (termAt(state, last.index) !== last.term) state.unmatchedHeads = [...(state.unmatchedHeads ?? []), last.index]
}

/** Called at startup for each record of entries that attaches. */
export function noteEntries(state: RaftState, { prevIndex }: EntriesRecord): void {
  if (state.unmatchedHeads === undefined) return

  const remaining = state.unmatchedHeads.filter((index) => index <= prevIndex)
  if (remaining.length > 0) state.unmatchedHeads = remaining
  else delete state.unmatchedHeads
}

/** Called after the last record. Returns the record that overrides the stale heads, or undefined if there are none. */
export function takeRecordForStaleHeads(state: RaftState): EntriesRecord | undefined {
  const { unmatchedHeads = [], compacted, currentTerm, votedFor } = state
  delete state.unmatchedHeads

  // The next entries override a head that is beyond the log. A snapshot has overridden one that is compacted.
  const isStale = (index: Index): boolean => index > compacted.index && index <= lastIndex(state)
  const stale = unmatchedHeads.filter(isStale)
  if (stale.length === 0) return undefined

  const prevIndex = Math.min(...stale) - 1
  const prevTerm = present(termAt(state, prevIndex), 'the log has the entry before a stale head')
  const entries = state.log.slice(prevIndex - compacted.index)
  return { type: 'entries', currentTerm, votedFor, prevIndex, prevTerm, entries }
}
