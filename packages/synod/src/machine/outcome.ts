/** The outcome of a command. It is the same on every member. */
export type Outcome =
  /**
   * The command was applied, and has returned `answer`. `strict` says that the answer may contain values beyond JSON,
   * such as a `Map`. Only commands in the format of the earliest releases lack that flag.
   */
  | { readonly type: 'answer'; readonly answer: unknown; readonly strict?: true }
  | Thrown
  /** The command was applied. Its answer was too long to be kept in a snapshot. */
  | { readonly type: 'forgotten' }
  /** The command did not run, because its idempotency key or its client's record did not allow that. */
  | { readonly type: 'refused'; readonly code: 'key-reused' | 'too-many-keys' | 'expired' }

/** The command was rejected, because the user's `apply` has thrown this error. */
export interface Thrown {
  readonly type: 'thrown'
  readonly name: string
  readonly message: string
  /** The error's `code`. Like `data`, it is stored only once all members run a release that stores it. */
  readonly code?: string | number
  /** The error's `data`, encoded as text. */
  readonly data?: string
  /** Set if the code or the data could not be kept. */
  readonly isIncomplete?: true
  /**
   * Members normally vote on a rejection, in case a member with other code would apply the command. This is set if the
   * log itself records the rejection, so that no vote is needed.
   */
  readonly isLogged?: true
}
