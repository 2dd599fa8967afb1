// Decides when a query of the console reads its data again. `useQuery` connects this to a component.

import { Failed } from './api.ts'

/** What a query reads. */
export interface QuerySource<Data> {
  readonly read: (signal: AbortSignal) => Promise<Data>
  /** Identifies the state of the data, such as the store's revision. Without it, a result never counts as current. */
  readonly version: string | undefined
}

type ReadOutcome<Data> = { readonly data: Data } | { readonly error: Failed }

interface ReaderOptions<Data> {
  /** Returns the source as it is now. */
  readonly source: () => QuerySource<Data>
  readonly show: (outcome: ReadOutcome<Data>) => void
  /** The shortest pause between two reads. */
  readonly intervalMs: number
  /** The pause before the first read. */
  readonly delayMs: number
}

/** After a read, the query pauses this many times as long as the read took, so that it cannot overload the member. */
const restFactor = 5
const restMaxMs = 30_000
/** The pause after a failed read. */
const retryMs = 2000

/** Reads a source whenever the shown result may be stale, with a pause after each read. */
export class QueryReader<Data> {
  private readonly options: ReaderOptions<Data>
  private readonly lifetime = new AbortController()
  /** Reads are numbered from 1. `readNow` may overlap another read, so responses can arrive out of order. */
  private lastStarted = 0
  private lastShown = 0
  private inFlight = 0
  private pauseEndsAt: number
  /** The source's version when the shown result was requested. Undefined after a failure. */
  private shownVersion: string | undefined

  constructor(options: ReaderOptions<Data>) {
    this.options = options
    this.pauseEndsAt = performance.now() + options.delayMs
  }

  /** Starts a read if one is wanted, none is in flight, and the pause is over. */
  readIfDue(): void {
    const isCurrent = this.shownVersion !== undefined && this.shownVersion === this.options.source().version
    // The first read always happens. Later ones wait while the browser tab is hidden.
    const isWanted = this.lastStarted === 0 || (!isCurrent && !document.hidden)
    if (isWanted && this.inFlight === 0 && performance.now() >= this.pauseEndsAt) void this.readNow()
  }

  /** Reads even during a pause or another read, and shows the outcome. */
  async readNow(): Promise<void> {
    const readNumber = ++this.lastStarted
    const began = performance.now()
    const { read, version } = this.options.source()

    this.inFlight++
    const outcome = await read(this.lifetime.signal).then(
      (data) => ({ data }),
      (error: unknown) => ({ error: asFailed(error) }),
    )
    this.inFlight--

    // Drop the response if the query has ended, or if a newer response is already shown.
    if (this.lifetime.signal.aborted || readNumber < this.lastShown) return
    this.lastShown = readNumber

    const now = performance.now()
    const restMs = 'error' in outcome ? retryMs : Math.min(restMaxMs, restFactor * (now - began))
    this.pauseEndsAt = now + Math.max(this.options.intervalMs, restMs)
    this.shownVersion = 'error' in outcome ? undefined : version
    this.options.show(outcome)
  }

  /** Aborts the reads in flight. Nothing is shown afterwards. */
  stop(): void {
    this.lifetime.abort()
  }
}

/** Wraps any unexpected error, so that the views have only one type of error to show. */
function asFailed(error: unknown): Failed {
  if (error instanceof Failed) return error

  const noHttpStatus = 0
  const isOutcomeUnknown = false
  return new Failed(String(error), noHttpStatus, isOutcomeUnknown)
}
