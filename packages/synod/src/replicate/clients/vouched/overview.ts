/**
 * What the members know of their cluster at one place in the log. A PBFT client that trusts no single member needs this
 * before it can sign commands, and asks for it again from time to time to follow changes of the membership.
 */
export interface Overview {
  /** The ID of the cluster. */
  readonly cluster: string
  /** The random name that the cluster got when it was new. Absent if it began below cluster level 3. */
  readonly lineage?: string
  /** The log index at which the query has run. */
  readonly index: number
  /** How many commands were applied until then. */
  readonly commands: number
  /** The position of the newest event, from which a new subscription starts. */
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

/**
 * The built-in query that returns an `Overview`. Any other query is encoded as `[name, input]`. This one is the empty
 * array, so it cannot clash with a query that a machine declares.
 */
export const overviewQuery = '[]'
