/**
 * Runs one call of a user's code, and returns its result. `name` describes the call, such as `the invariant "agreement"`.
 * The command passes a guard that can name the call if it never returns.
 */
export type Guard = <Result>(name: string, run: () => Result) => Result

export const unguarded: Guard = (_name, run) => run()
