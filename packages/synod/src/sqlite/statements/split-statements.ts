import { TokenScanner } from './token-scanner.ts'

/** Splits a script into its statements, without the comments between them. */
export function splitStatements(script: string): string[] {
  return [...statementsIn(script)]
}

/** Like `splitStatements`, for a caller that cannot split a long script at once. */
export function* statementsIn(script: string): Generator<string, undefined> {
  for (const { start, end } of statementSpansIn(script)) yield script.slice(start, end)
}

/** Yields the offsets at which each statement begins and ends. */
export function* statementSpansIn(script: string): Generator<{ start: number; end: number }, undefined> {
  const scanner = new TokenScanner(script)

  while (scanner.nextStatement()) {
    const { start } = scanner
    const isTrigger = readTriggerStart(scanner)

    if (scanner.first !== ';') scanner.nextSemicolon()
    if (isTrigger) skipTriggerBody(scanner)
    yield { start, end: scanner.end }
  }
}

/** Moves past the words that may precede TRIGGER, and says whether the statement creates a trigger. */
function readTriggerStart(scanner: TokenScanner): boolean {
  const skip = (keyword: string): boolean => scanner.isKeyword(keyword) && scanner.next()

  if (skip('explain') && skip('query')) skip('plan')
  if (!skip('create')) return false

  if (!skip('temp')) skip('temporary')
  return scanner.isKeyword('trigger')
}

/** A trigger's body has semicolons of its own. Its `END` follows one of them, which the `END` of a `CASE` never does. */
function skipTriggerBody(scanner: TokenScanner): void {
  for (let isEnd = false; !isEnd && scanner.nextStatement(); scanner.nextSemicolon()) isEnd = scanner.isKeyword('end')
}
