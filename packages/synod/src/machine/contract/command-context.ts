/** The time, the random numbers and the effects of a command. They are the same on all members that run it. */
export interface ApplyContext<Effect = never> {
  /**
   * When the command was proposed, in milliseconds since 1970. With `execution: 'leader'`, it is when the leader ran
   * the command.
   *
   * The time never goes backward from one command to the next. A member with a wrong clock does no harm, because it
   * uses the time of the majority instead. With `pbft`, it is a time that f + 1 voters have reported, so a faulty member
   * cannot advance it. It may then be a second older than the call, or ten seconds for a client with `signing`.
   */
  readonly now: number
  /** Returns a number in [0, 1). The sequence is derived from the log, so do not use it for secrets. */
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
   * It is undefined for a command without a signature, which any one member may have made up.
   */
  readonly signer?: string | undefined
}
