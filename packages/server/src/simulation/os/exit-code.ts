/** The type of `process.exitCode`. */
export type ExitCode = typeof process.exitCode

/** A simulated process, which keeps its exit code here while it is not running. */
interface Owner {
  exitCode: ExitCode
}

// Each simulated process needs its own `process.exitCode`, but Node.js does not allow that property to be replaced with
// a getter. So we swap values instead: before a simulated process runs, its exit code is put into the real property,
// and it is taken out again before anyone else runs.

/** The simulated process whose exit code is in `process.exitCode` now. Undefined if the test's own is. */
let owner: Owner | undefined
/** The test's own exit code, which is kept here while there is an `owner`. */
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
