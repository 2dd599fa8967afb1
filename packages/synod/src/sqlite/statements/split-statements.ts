import { leadingTokensOf, withoutByteOrderMark } from './sql-tokens.ts'

const triggerStart = /^(?:EXPLAIN (?:QUERY PLAN )?)?CREATE (?:TEMP |TEMPORARY )?TRIGGER /

/** Splits a script into its statements, without the comments between them. */
export function splitStatements(script: string): string[] {
  return [...statementsIn(script)]
}

/** Like `splitStatements`, for a caller that cannot split a long script at once. */
export function* statementsIn(script: string): Generator<string, undefined> {
  let rest = withoutByteOrderMark(script)
  for (;;) {
    const { tokens, start, length } = leadingTokensOf(rest)
    if (tokens.length === 0) return

    const isTrigger = triggerStart.test(tokens.slice(0, 7).join(' '))
    const end = isTrigger ? endOfTrigger(rest, length) : length
    yield rest.slice(start, end)
    rest = rest.slice(end)
  }
}

/** A trigger's body has semicolons of its own. Its `END` follows one of them, which the `END` of a `CASE` never does. */
function endOfTrigger(sql: string, afterFirstSemicolon: number): number {
  let end = afterFirstSemicolon
  while (end < sql.length) {
    const { tokens, length } = leadingTokensOf(sql.slice(end))
    end += length
    if (tokens[0] === 'END') break
  }
  return end
}
