import type { Reader, Writer } from './codec.ts'
import { readOptional, writeOptional } from './codec-parts.ts'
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
  /** The index at which the last span ends. */
  readonly decided: Index
  /** The end of the member's log, including its undecided entries. */
  readonly lastIndex: Index
}

export function writeLogSummary({ spans, decided, lastIndex }: LogSummary, out: Writer): void {
  out.u32(spans.length)
  for (const { first, term, hasBatches, checksum } of spans) {
    out.u53(first)
    out.u53(term)
    out.flag(hasBatches)
    writeOptional(checksum, (given) => out.u32(given), out)
  }

  out.u53(decided)
  out.u53(lastIndex)
}

export function readLogSummary(input: Reader): LogSummary {
  const readSpan = (): LogSpan => ({
    first: input.u53(),
    term: input.u53(),
    hasBatches: input.flag(),
    checksum: readOptional(input, () => input.u32()),
  })

  // Two integers and two flags.
  const spanBytesMin = 18
  const spans = Array.from({ length: input.count(spanBytesMin) }, readSpan)
  return { spans, decided: input.u53(), lastIndex: input.u53() }
}
