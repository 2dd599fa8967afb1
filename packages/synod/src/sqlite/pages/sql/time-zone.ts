import { foldCase, type Token } from '../../statements/sql-tokens.ts'

/** The functions that take the modifiers 'localtime' and 'utc'. */
export const dateFunctions: readonly string[] = ['date', 'datetime', 'julianday', 'strftime', 'time', 'unixepoch']

/** Whether some call of a date function has one of those modifiers, or a modifier that is known only when it runs. */
export function mayUseTimeZone(tokens: readonly Token[]): boolean {
  return tokens.some((token, at) => {
    const name = tokens[at + 1]?.word === '(' ? foldCase(token.name) : ''
    if (!dateFunctions.includes(name)) return false

    const modifiers = argumentsAfter(tokens, at + 1).slice(name === 'strftime' ? 2 : 1)
    return !modifiers.every(isHarmless)
  })
}

function isHarmless([first, ...others]: readonly Token[]): boolean {
  const isText = first !== undefined && first.word.startsWith("'") && others.length === 0
  return isText && !/localtime|utc/i.test(first.name)
}

/** Returns the tokens of each argument of the call whose parenthesis is at `opening`. */
function argumentsAfter(tokens: readonly Token[], opening: number): Token[][] {
  const found: Token[][] = [[]]
  let depth = 0

  for (let at = opening + 1; at < tokens.length; at++) {
    const token = tokens[at] as Token
    if (token.word === '(') depth++
    if (token.word === ')' && --depth < 0) break

    if (token.word === ',' && depth === 0) found.push([])
    else found.at(-1)?.push(token)
  }
  return found
}
