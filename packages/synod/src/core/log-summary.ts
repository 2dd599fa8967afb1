import type { Index, Term } from './contract.ts'

/**
 * Consecutive log entries of one term, which either all have a batch, or all belong to the engine. A span lasts until
 * the next one begins.
 */
export interface LogSpan {
  readonly first: Index
  readonly term: Term
  readonly hasBatches: boolean
  /** Identifies the first batch. It is undefined without batches, and if the span may have begun before `first`. */
  readonly checksum: number | undefined
}

/** What a member has decided, in a form that is small enough for a handshake, and outlasts the log's compaction. */
export interface LogSummary {
  /** In ascending order. Nothing is known about the entries before the first span. */
  readonly spans: readonly LogSpan[]
  /** The last decided entry. With Multi-Paxos, the spans end here. With Raft, they continue to `lastIndex`. */
  readonly decided: Index
  /** The end of the member's log, including its undecided entries. */
  readonly lastIndex: Index
}
