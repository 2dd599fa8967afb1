/** The type of `process.exitCode`. */
export type ExitCode = typeof process.exitCode

/** A simulated process, which keeps its exit code here while it is not running. */
interface Owner {
  exitCode: ExitCode
}

// Node.js does not allow `process.exitCode` to be redefined, so it cannot be redirected like other properties. Instead,
// its value is swapped for the duration of each simulated callback and of the promise reactions that follow it.

/** The simulated process whose exit code is in `process.exitCode` now. Undefined if the test's own is. */
let owner: Owner | undefined
let realExitCode: ExitCode

/** Makes `process.exitCode` that of a simulated process, until `restoreExitCode` is called. */
export function useExitCodeOf(simulated: Owner): void {
  restoreExitCode()

  owner = simulated
  realExitCode = process.exitCode
  if (simulated.exitCode !== realExitCode) process.exitCode = simulated.exitCode
}

/** Saves the simulated process's exit code, and puts the test's own back. */
export function restoreExitCode(): void {
  if (owner === undefined) return

  owner.exitCode = process.exitCode
  if (owner.exitCode !== realExitCode) process.exitCode = realExitCode
  owner = undefined
}
