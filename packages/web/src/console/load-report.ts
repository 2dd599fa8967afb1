import type { Base64 } from './bytes.ts'

// The report on its load that a member sends to the console's Load tab.

/**
 * One row of the member's load report. The first four fields say whose requests it covers. The others are totals for
 * the report's period, except `watches`, which counts those that are open now. Numbers are strings, and zeros are left
 * out.
 */
export interface Row {
  readonly client?: string
  readonly user?: string
  readonly method?: string
  /** Empty for a range that spans prefixes, and absent for a request without keys. */
  readonly prefix?: Base64
  readonly requests?: string
  readonly bytes?: string
  readonly microseconds?: string
  readonly watches?: string
  readonly errors?: string
}

/** How much the store holds under one prefix. */
export interface Stored {
  readonly prefix?: Base64
  readonly keys?: string
  readonly bytes?: string
}

/** A member's report of its recent requests and its stored keys. */
export interface Load {
  /** The requests, with a row for each combination of client, user, method and prefix. */
  readonly sources?: readonly Row[]
  /** These four lists each group the requests by one field. */
  readonly clients?: readonly Row[]
  readonly users?: readonly Row[]
  readonly methods?: readonly Row[]
  readonly prefixes?: readonly Row[]
  /** The length of the period that the report covers. */
  readonly milliseconds?: string
  readonly total?: Row
  readonly stored?: readonly Stored[]
  /** The revision at which the member counted the `stored` keys. Absent until its first count has finished. */
  readonly stored_revision?: string
}
