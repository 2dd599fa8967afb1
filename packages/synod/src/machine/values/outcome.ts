/** The outcome of a command. It is the same on every member. */
export type Outcome =
  /**
   * The command was applied, and has returned `answer`. `strict` says that the answer may contain values beyond JSON,
   * such as a `Map`. Only commands in the format of the earliest releases lack that flag.
   */
  | { readonly type: 'answer'; readonly answer: unknown; readonly strict?: true }
  | Thrown
  /** The command was applied, but its answer was not kept for a retry, for example because it was too long. */
  | { readonly type: 'forgotten' }
  /**
   * The command did not run, because Synod could not make sure that it takes effect only once:
   *
   * - `key-reused`: its idempotency key was already used for another command.
   * - `too-many-keys`: there is no space for another idempotency key.
   * - `expired`: the cluster no longer remembers which of this client's calls it has applied.
   */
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
   * Set if only the leader has run the command (`execution: 'leader'`), and has put this error into the log. All
   * members then see the same error.
   *
   * Normally each member runs a command itself, and it may throw on only some of them. So for an error without this
   * flag, the members may have to vote on whether the command is rejected.
   */
  readonly isLogged?: true
}
