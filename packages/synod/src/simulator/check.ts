/** The part of a `RunContext` that its checks report to. */
export interface CheckContext {
  readonly checks?: Map<string, boolean>
  violation(invariant: string, message: string): void
}

/**
 * A named check of one simulated run, other than an invariant. A check can pass merely because the run never reached
 * the situation that it examines. If the run did reach it, so that a bug would have made the check fail, the check was
 * _in force_. `synod simulate` counts those runs.
 */
export interface Check {
  /** Records that the check's precondition holds, so that a bug would make it fail. */
  markInForce(): void
  /** Reports a violation, which ends the run. */
  fail(message: string): void
}

/**
 * Returns a check's name as it is shown to people. Replay files and `--json` keep the labels IC1 and IC2 from "The
 * Byzantine Generals Problem", which mean nothing to a reader without that paper.
 */
export function checkTitle(name: string): string {
  return name.replace(/^IC1:/, 'agreement:').replace(/^IC2:/, 'validity:')
}

/**
 * Declares a check. Do this at the start of every run, even if the plan gives the check nothing to do, so that a series
 * of runs can name the checks that were never in force.
 */
export function declareCheck(context: CheckContext, name: string): Check {
  // `checks`, if the context has it, maps each check's name to whether that check has been in force. A repeated
  // declaration must not reset an entry.
  const { checks } = context
  if (checks?.has(name) === false) checks.set(name, false)

  return {
    markInForce: () => void checks?.set(name, true),
    fail: (message) => {
      checks?.set(name, true)
      context.violation(name, message)
    },
  }
}
