/** The time, the random numbers and the effects of a command. They are the same on all members that run it. */
export interface ApplyContext<Effect = never> {
  /**
   * When the leader ran the command, in milliseconds since 1970. If commands run on every member, it is when the
   * command was proposed.
   *
   * The time never goes backward from one command to the next. A member with a wrong clock does no harm, because it
   * uses the time of the majority instead. With `pbft`, it is a time that f + 1 voters have reported, so a faulty member
   * cannot advance it. It may then be a second older than the call, or ten seconds for a client with `signing`.
   */
  readonly now: number
  /** Returns a number in [0, 1) with 32 random bits. Only someone who can read a member's journal can predict it. */
  readonly random: () => number
  /**
   * Requests an effect, which is work outside the state machine, such as sending an email. The leader passes it to the
   * `perform` option, unless the command is rejected.
   */
  readonly effect: (effect: Effect) => void
}

/** The last argument of a command, of `apply` and of `migrate`. It adds timers and events to `ApplyContext`. */
export interface CommandContext<Effect = never, Event = unknown> extends ApplyContext<Effect> {
  /**
   * Sets a timer that applies `command` once, when `now` has reached `at`. It replaces a pending timer with the same
   * name. For a machine with `commands`, the command is `[name, input]`. Not allowed with `pbft`.
   */
  readonly schedule: (name: string, at: number | Date, command: unknown) => void
  /** Removes the pending timer with this name, if there is one. */
  readonly cancel: (name: string) => void
  /** Adds an event, which `subscribe` delivers unless the command is rejected. */
  readonly emit: (event: Event) => void
  /**
   * With `pbft`: the public key of the client that has signed the command, in PEM format as `generateKeyPairSync` writes it.
   * A command without a signature, which any one member may have made up, is rejected if it reads this field. With
   * other engines, it is undefined.
   */
  readonly signer?: string | undefined
  /** Whether a client has signed the command. A command that also accepts unsigned calls checks this before `signer`. */
  readonly isSigned?: boolean
}
