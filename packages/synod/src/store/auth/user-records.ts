// The records that the store keeps for authentication and authorization.

/** A permission on one key or on a range of keys. */
export interface Permission {
  /** Whether it allows reading, writing or both, as one of the numbers in `permissionTypes`. */
  readonly type: number
  readonly key: Uint8Array
  /** The end of the range (exclusive). Empty selects only `key`, and `\0` means no upper bound. */
  readonly rangeEnd: Uint8Array
}

/** A user. Records are replaced, never modified, so readers may keep them. */
export interface User {
  readonly name: string
  /** A hash of the password, never the password itself. If it is empty, no password matches. */
  readonly password: Uint8Array
  /** Whether the user authenticates with a certificate instead. */
  readonly noPassword: boolean
  /** The names of the user's roles, sorted. */
  readonly roles: readonly string[]
  /**
   * The auth revision (a counter of changes to users and roles) at which this password was set. Earlier logins are no
   * longer valid.
   */
  readonly since: number
}

/** A named set of permissions. */
export interface Role {
  readonly name: string
  /** Sorted by key. */
  readonly permissions: readonly Permission[]
}

/** One login of a user, identified by the hash of its token. */
export interface Session {
  readonly id: string
  readonly user: string
  /** The expiry time, in milliseconds on the members' wall clocks. */
  readonly until: number
}
