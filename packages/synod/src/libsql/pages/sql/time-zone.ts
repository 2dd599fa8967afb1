import { TokenScanner } from '../../../sqlite/statements/token-scanner.ts'

/** The functions that take the modifiers 'localtime' and 'utc'. */
export const dateFunctions: readonly string[] = ['date', 'datetime', 'julianday', 'strftime', 'time', 'unixepoch']

/** A call of a date function whose closing parenthesis is still to come. */
interface OpenCall {
  /** How many parentheses are open around its arguments. */
  readonly depth: number
  /** How many more commas come before its first modifier. */
  commasLeft: number
}

/** Whether some call of a date function has one of those modifiers, or a modifier that is known only when it runs. */
export function mayUseTimeZone(sql: string): boolean {
  const scanner = new TokenScanner(sql)
  const calls: OpenCall[] = []
  let depth = 0
  let previousFunction: string | undefined

  while (scanner.next()) {
    const call = calls.at(-1)
    const isInArguments = call?.depth === depth

    if (isInArguments && scanner.first === ',') {
      call.commasLeft--
      if (call.commasLeft === 0 && !areModifiersHarmless(scanner)) return true
    }

    const { first } = scanner
    if (isInArguments && first === ')') calls.pop()
    if (first === ')') depth--
    if (first === '(') depth++

    if (first === '(' && previousFunction !== undefined)
      calls.push({ depth, commasLeft: previousFunction === 'strftime' ? 2 : 1 })
    previousFunction = dateFunctions.find((name) => scanner.isName(name))
  }
  return false
}

/** Reads the arguments that follow the current comma, up to and including the call's closing parenthesis. */
function areModifiersHarmless(scanner: TokenScanner): boolean {
  do {
    const isText = scanner.next() && scanner.first === "'"
    if (!isText || /localtime|utc/i.test(scanner.text)) return false
  } while (scanner.next() && scanner.first === ',')

  return scanner.first === ')'
}
