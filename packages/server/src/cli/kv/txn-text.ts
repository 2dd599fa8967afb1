import type { TxnRequest } from 'synod/internal/store'
import { UsageError } from '../../base/exit.ts'
import { parseCompare } from './txn-compare.ts'
import { parseJson } from './txn-json.ts'
import { parseOperation } from './txn-operation.ts'
import { withLocation } from './txn-words.ts'

/**
 * Parses the input of `synod txn`. It is JSON, or in etcdctl's syntax: comparisons, success operations and failure
 * operations, each part ended by an empty line. For example:
 *
 *     version("lock") = "0"
 *
 *     put lock me
 *
 *     get lock
 */
export function parseTxn(text: string): TxnRequest {
  if (text.trim() === '') throw new UsageError('the transaction is empty: see `synod txn --help` for the input format')
  return text.trimStart().startsWith('{') ? parseJson(text) : parseLines(text)
}

interface Line {
  readonly text: string
  /** Counted from 1, for error messages. */
  readonly number: number
}

function parseLines(input: string): TxnRequest {
  const [comparisons = [], success = [], failure = []] = splitIntoParts(input)
  return {
    type: 'txn',
    compare: parseEachLine(comparisons, parseCompare),
    success: parseEachLine(success, parseOperation),
    failure: parseEachLine(failure, parseOperation),
  }
}

/** Returns the lines of the three parts. Every empty line ends a part, so two in a row leave a part empty. */
function splitIntoParts(input: string): Line[][] {
  // Input without any line feed may end its lines with a carriage return alone, as classic Mac OS did.
  const lines = input.split(input.includes('\n') ? /\r?\n/ : '\r')
  const parts: Line[][] = [[], [], []]
  let partIndex = 0

  for (const [index, line] of lines.entries()) {
    const text = line.trim()
    const number = index + 1
    if (text === '') {
      partIndex++
      continue
    }

    const part = parts[partIndex]
    if (part === undefined)
      throw new UsageError(`line ${number}: a transaction has only three parts: check for an extra empty line`)
    part.push({ text, number })
  }
  return parts
}

function parseEachLine<Result>(lines: readonly Line[], parse: (text: string) => Result): Result[] {
  return lines.map(({ text, number }) => withLocation(`line ${number}: ${text}`, () => parse(text)))
}
