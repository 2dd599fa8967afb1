/**
 * Reads the statements of a SQL dump one at a time. It needs memory only for the longest statement.
 *
 * @module
 */
import { statementSpansIn } from '../statements/split-statements.ts'
import { TokenScanner } from '../statements/token-scanner.ts'

export interface DumpStatement {
  readonly sql: string
  /** The number of the line on which it begins. */
  readonly line: number
  /** The last statement may have been cut off. */
  readonly isLast: boolean
}

/** With `-f`, gzip passes a file through if it is not compressed. */
const encodingAdvice =
  'If it was saved in another encoding, convert it, as with `gzip -dcf DUMP | iconv -f WINDOWS-1252 -t UTF-8 > new.sql`. ' +
  'If the old database itself has such text, import its SQLite file instead'

/** `start` is the beginning of a file. Windows PowerShell saves a command's output as UTF-16. */
export function encodingOf(start: Uint8Array): 'utf-8' | 'utf-16le' {
  return start[0] === 0xff && start[1] === 0xfe ? 'utf-16le' : 'utf-8'
}

/** Yields the statements in groups, because a promise for each would take longer than running it. */
export async function* statementsOfDump(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<DumpStatement[]> {
  /** The text that has not been yielded yet, and the number of its first line. */
  let text = ''
  let line = 1
  /** A long statement is scanned again only when its text has doubled, so that the total time stays linear. */
  let nextScanLength = 0

  for await (const piece of textOf(chunks)) {
    text += piece
    if (text.length < nextScanLength) continue

    // The last statement may continue in the next piece.
    const spans = [...statementSpansIn(throughOpenQuote(text))].slice(0, -1)
    const statements: DumpStatement[] = []
    let end = 0
    for (const span of spans) {
      line += lineBreaksIn(text.slice(end, span.start))
      const sql = text.slice(span.start, span.end)
      statements.push({ sql, line, isLast: false })
      line += lineBreaksIn(sql)
      end = span.end
    }
    yield statements

    text = text.slice(end)
    nextScanLength = 2 * text.length
  }

  yield lastStatementsIn(text, line)
}

/** The last statement extends to the end of the text, even past an open quote. */
function lastStatementsIn(text: string, firstLine: number): DumpStatement[] {
  const spans = [...statementSpansIn(throughOpenQuote(text))]
  let line = firstLine
  let countedUntil = 0

  return spans.map(({ start, end }, at) => {
    line += lineBreaksIn(text.slice(countedUntil, start))
    countedUntil = start

    const isLast = at === spans.length - 1
    return { sql: text.slice(start, isLast ? undefined : end), line, isLast }
  })
}

/** Cuts the text after a quote that is not closed, so that the semicolons behind it do not end statements. */
function throughOpenQuote(text: string): string {
  const scanner = new TokenScanner(text)

  while (scanner.next()) {
    const isOpenQuote = scanner.type === 'symbol' && '\'"`['.includes(scanner.first)
    if (isOpenQuote) return text.slice(0, scanner.end)
  }
  return text
}

function lineBreaksIn(text: string): number {
  let count = 0
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) count++
  return count
}

/** Throws for text that would not reach SQLite unchanged. */
async function* textOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let decode: ((chunk: Uint8Array) => string) | undefined

  for await (const chunk of chunks) {
    decode ??= strictDecoder(encodingOf(chunk))
    const text = decode(chunk)

    // SQLite would ignore everything after it.
    if (text.includes('\0'))
      throw new Error('the dump has a NUL character, which SQL cannot contain: it may be damaged')
    yield text
  }
}

/** An incomplete character at the very end is dropped. The statement that it belongs to is cut off anyway. */
function strictDecoder(encoding: string): (chunk: Uint8Array) => string {
  const decoder = new TextDecoder(encoding, { fatal: true })

  return (chunk) => {
    try {
      return decoder.decode(chunk, { stream: true })
    } catch (cause) {
      const advice = encoding === 'utf-8' ? encodingAdvice : 'It may be damaged: create it again'
      throw new Error(`the dump has text that is not ${encoding.toUpperCase()}. ${advice}`, { cause })
    }
  }
}
