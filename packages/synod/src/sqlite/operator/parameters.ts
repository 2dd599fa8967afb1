import type { Token } from '../statements/sql-tokens.ts'

/** An operator cannot bind values, so SQLite would use NULL. A `$NAME` may be a variable that the shell has not expanded. */
export function refuseParameters(tokens: readonly Token[]): void {
  const parameter = tokens.find(({ word }) => /^[?:@#$]/.test(word))
  if (parameter !== undefined)
    throw new Error(`the parameter ${parameter.name} has no value: write the value in its place`)
}
