/**
 * What the members know of their cluster at one place in the log. A `VouchedClient`, the PBFT client that trusts no
 * single member, asks for it with `overviewQuery` before it signs commands, and to follow changes of the membership.
 */
export interface Overview {
  readonly cluster: string
  /** The log index at which the query has run. */
  readonly index: number
  /** How many commands were applied until then. */
  readonly commands: number
  /** The position of the newest event. */
  readonly position: string
  readonly voters: readonly Voter[]
}

export interface Voter {
  readonly name: string
  /** The member's public key. */
  readonly key: string
  /** The address that the member has published for clients, if any. */
  readonly address?: string | undefined
}

/** A query is encoded as `[name, input]`. This built-in one has neither, so no declared query can clash with it. */
export const overviewQuery = '[]'
