export { messageOf } from 'synod/internal/core'

/** The exit codes of the process. Documented in `synod --help`. */
export const exitCodes = {
  ok: 0,
  /** The command failed; a write was certainly not applied. */
  failed: 1,
  /** The command line, the environment or the input is wrong: nothing was tried. */
  usage: 2,
  /**
   * The outcome is unknown. A write got no response, so it may have been applied, or may still be. The command that
   * runs the model checker also uses this code if it runs out of memory before it has a verdict.
   */
  unknown: 3,
  /** `get` of one key that does not exist. */
  notFound: 4,
  /** A signal interrupted the command. As in shells, this is 128 plus the number of SIGINT. */
  interrupted: 130,
} as const

/** An error that ends the command with a message and an exit code, without a stack trace. */
export class CommandError extends Error {
  override readonly name: string = 'CommandError'
  readonly exitCode: number
  constructor(message: string, exitCode: number = exitCodes.failed, options?: ErrorOptions) {
    super(message, options)
    this.exitCode = exitCode
  }
}

/** An error in the command line, the environment or the input. */
export class UsageError extends CommandError {
  override readonly name = 'UsageError'
  constructor(message: string, options?: ErrorOptions) {
    super(message, exitCodes.usage, options)
  }
}
