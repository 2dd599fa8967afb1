import { encodeUtf8 } from '../../core/index.ts'
import type { Checksum, Command, Index, LogPosition, LogSpan, LogSummary, Term } from '../../core/index.ts'

/** An election adds two spans, and so does a membership change. The oldest are dropped, so that a handshake fits. */
const spansMax = 256

type Spans = Pick<LogSummary, 'spans' | 'decided'>

/** Summarizes the entries that a member decides. README.md explains why the spans identify a history. */
export class DecidedLog implements Spans {
  spans: readonly LogSpan[] = []
  decided: Index = 0
  private readonly checksum: Checksum

  constructor(checksum: Checksum) {
    this.checksum = checksum
  }

  /** Adds the next entry, and returns whether it begins a span. This runs for every entry, and rarely does more. */
  add(term: Term, command: Command | undefined): boolean {
    const index = ++this.decided
    const last = this.spans.at(-1)
    const hasBatches = command !== undefined
    if (last?.term === term && last.hasBatches === hasBatches) return false

    // After a snapshot without a summary, the member cannot tell whether the previous entry was of the same span.
    const isStartKnown = last !== undefined || index === 1
    const checksum = hasBatches && isStartKnown ? this.identify(command) : undefined
    this.spans = [...this.spans.slice(1 - spansMax), { first: index, term, hasBatches, checksum }]
    return true
  }

  private identify({ origin, sequence, checksum }: Command): number {
    return this.checksum(encodeUtf8(`${origin} ${sequence} ${checksum}`))
  }

  /** Continues after a snapshot. The entries up to there are taken from `known`, provided that it describes them. */
  startAfter({ index, term }: LogPosition, known: Spans | undefined): void {
    const reachesSnapshot = known !== undefined && known.decided >= index
    // A summary with another term has entries that a recovery has discarded since.
    const describesSnapshot = reachesSnapshot && termThrough(known, index) === term

    this.spans = describesSnapshot ? known.spans.filter(({ first }) => first <= index) : []
    this.decided = index
  }

  /** Returns a copy that also has these entries. */
  continuedWith(entries: readonly { readonly term: Term; readonly command?: Command | undefined }[]): DecidedLog {
    const copy = new DecidedLog(this.checksum)
    copy.spans = this.spans
    copy.decided = this.decided
    for (const { term, command } of entries) copy.add(term, command)
    return copy
  }
}

/** The span with the entry at `index`, or undefined if the summary does not describe that entry. */
function spanAt({ spans, decided }: Spans, index: Index): LogSpan | undefined {
  return index > decided ? undefined : spans.findLast(({ first }) => first <= index)
}

/**
 * The term that a snapshot at `index` would have, or undefined if the summary does not show it. The no-ops with which
 * Multi-Paxos fills gaps have the term 0, and do not count.
 */
export function termThrough({ spans }: Spans, index: Index): Term | undefined {
  return spans.findLast(({ first, term }) => first <= index && term > 0)?.term
}

/** The first index at which two summaries show different entries. They are known to agree up to `after`. */
export function firstDifference(a: Spans, b: Spans, after: Index = 0): Index | undefined {
  return spanStarts(a, b, after).find((index) => areDifferent(spanAt(a, index), spanAt(b, index)))
}

/** Whether two logs have an entry with the same index and term, although they differ there or earlier. */
export function shareTermAfterDifference(a: Spans, b: Spans): boolean {
  const difference = firstDifference(a, b)
  if (difference === undefined) return false

  return spanStarts(a, b, difference - 1).some((index) => spanAt(a, index)?.term === spanAt(b, index)?.term)
}

/** Treats the undecided entries like decided ones. The spans must reach the end of the log. */
export function wholeLogOf({ spans, lastIndex }: LogSummary): Spans {
  return { spans, decided: lastIndex }
}

/** The indexes beyond `after` that both logs reach, and at which one of them begins a span, in ascending order. */
function spanStarts(a: Spans, b: Spans, after: Index): Index[] {
  const end = Math.min(a.decided, b.decided)
  const starts = [...a.spans, ...b.spans].map(({ first }) => first).filter((index) => index > after && index <= end)
  return starts.toSorted((x, y) => x - y)
}

function areDifferent(a: LogSpan | undefined, b: LogSpan | undefined): boolean {
  if (a === undefined || b === undefined) return false
  if (a.term !== b.term || a.hasBatches !== b.hasBatches) return true

  return a.checksum !== undefined && b.checksum !== undefined && a.checksum !== b.checksum
}
