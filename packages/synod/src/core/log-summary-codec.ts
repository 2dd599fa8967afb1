import type { Reader, Writer } from './codec.ts'
import { readOptional, writeOptional } from './codec-parts.ts'
import type { LogSpan, LogSummary } from './log-summary.ts'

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
