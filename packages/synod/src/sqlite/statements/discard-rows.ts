import type { CheckedParameters, NativeStatement } from './parameters.ts'

/**
 * Runs a statement as `all` does, with the same errors, but holds only one of its rows in memory at a time.
 *
 * That also goes for the arguments of the JavaScript functions that a query calls for each row. Node.js keeps those
 * alive until its own method returns, which here it does after every row.
 */
export function discardRows(statement: NativeStatement, ...parameters: unknown[]): void {
  // A row that is an object would leave garbage that only a full collection frees.
  statement.setReturnArrays(true)

  const rows = statement.iterate(...(parameters as CheckedParameters))
  try {
    while (rows.next().done !== true) continue
  } finally {
    // If Node.js could not convert a value, the statement is still running. A `for` loop would not end it.
    rows.return?.()
  }
}
