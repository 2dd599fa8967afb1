/**
 * Runs statements inside a transaction of the storage. These functions may be repeated, and have no other effects.
 *
 * @module
 */
import { andThen, inSequence, type Eventual } from '../../platform/eventual.ts'
import {
  type SqlChange,
  type SqlContext,
  SqlError,
  type SqlFailure,
  type SqlOutcome,
  type SqlResult,
} from '../sql/contract.ts'
import { countRow, ResultRefused } from '../sql/result-size.ts'
import type { IntMode, ResultSet } from './client-interface.ts'
import { batchErrorOf, statementErrorOf } from './errors.ts'
import { resultCodes } from './result-codes.ts'
import { resultSetInSlices, LibsqlResultSet, unsafeIntegerMessage } from './result-set.ts'
import type { Statement } from './statement.ts'

export const emptyResult: SqlResult = {
  type: 'result',
  columns: [],
  columnTypes: [],
  rows: [],
  changes: 0,
  lastInsertRowid: 0n,
}

export function failureOf(message: string): SqlFailure {
  return { type: 'failure', message, code: resultCodes.error, endsTransaction: false }
}

export const nestedBegin: SqlFailure = failureOf('cannot start a transaction within a transaction')

export const needsWriteLock: SqlFailure = {
  ...failureOf(
    'the transaction was rolled back, because a statement needs the write lock, and its connection may only read',
  ),
  code: resultCodes.readOnly,
}

/** Takes the place of a batch's result. Its code is none of SQLite's, and identifies it even after a trip to the leader. */
export const integerOutOfRange: SqlFailure = { ...failureOf(unsafeIntegerMessage), code: -1 }

const endInBatch = failureOf(
  'a batch is one transaction, so it cannot contain COMMIT or ROLLBACK: remove that statement',
)

/** The result of `PRAGMA foreign_keys`. */
export function foreignKeysResult(isOn: boolean): SqlResult {
  const rows = [[isOn ? 1n : 0n]]
  return { ...emptyResult, columns: ['foreign_keys'], columnTypes: [''], rows, lastInsertRowid: undefined }
}

/** Runs one statement. */
export function outcomeOf(change: SqlChange, statement: Statement, context: SqlContext): Eventual<SqlOutcome> {
  switch (statement.control?.type) {
    case 'begin':
      return nestedBegin
    case 'commit':
    case 'rollback':
      return endInBatch
    case 'get-foreign-keys':
      return foreignKeysResult(context.hasForeignKeys)
    case 'set-foreign-keys':
      // SQLite ignores this pragma inside a transaction.
      return emptyResult
    case 'savepoint':
    case 'release':
    case 'rollback-to':
    case undefined:
      return change.execute(statement.sql, statement.values, context)
  }
}

/** Runs statements until one fails, and returns that failure. */
export function firstFailureOf(
  change: SqlChange,
  statements: readonly Statement[],
  context: SqlContext,
): Eventual<SqlFailure | undefined> {
  const failureOfOne = (statement: Statement): Eventual<SqlFailure | undefined> =>
    andThen(outcomeOf(change, statement, context), (outcome) => (outcome.type === 'failure' ? outcome : undefined))

  const failures = inSequence(statements, failureOfOne, (failure) => failure !== undefined)
  return andThen(failures, (all) => all.at(-1))
}

/** Like `firstFailureOf`, for a script's statements outside any transaction. Those before the failure remain. */
export function scriptFailureOf(
  change: SqlChange,
  statements: readonly Statement[],
  context: SqlContext,
): Eventual<SqlFailure | undefined> {
  if (change.executeScript === undefined) return firstFailureOf(change, statements, context)
  return change.executeScript(statements, context)
}

/** Runs statements up to the first that fails. One also fails if the results so far exceed the session's limit. */
export function untilFailure(
  statements: readonly Statement[],
  run: (statement: Statement) => Eventual<SqlOutcome>,
  { session: { resultLimit } }: SqlContext,
): Eventual<SqlOutcome[]> {
  const size = { bytes: 0, blobs: 0 }
  const checkSize = (outcome: SqlOutcome): SqlOutcome => {
    if (outcome.type === 'failure') return outcome

    countRow(size, outcome.columns)
    countRow(size, outcome.columnTypes)
    for (const row of outcome.rows) countRow(size, row)

    try {
      resultLimit?.check(size)
      return outcome
    } catch (error) {
      if (!(error instanceof ResultRefused)) throw error
      return { ...failureOf(error.message), code: error.errcode }
    }
  }

  // The storage has already checked each result by itself.
  const needsCheck = resultLimit !== undefined && statements.length > 1
  const runOne = needsCheck ? (statement: Statement): Eventual<SqlOutcome> => andThen(run(statement), checkSize) : run
  return inSequence(statements, runOne, ({ type }) => type === 'failure')
}

/** Throws a failure that ends the transaction. An error of a step aborts it, so that no queued statement runs. */
export function unlessFatal<Outcome extends SqlOutcome | undefined>(outcome: Outcome): Outcome {
  if (outcome?.type === 'failure' && outcome.endsTransaction) throw new SqlError(outcome)
  return outcome
}

export function throwFailure(outcome: SqlOutcome | undefined): void {
  if (outcome?.type === 'failure') throw statementErrorOf(outcome)
}

/** Returns the result of the batch's statement at `index`, or throws its error. */
export function batchResultOf(outcome: SqlOutcome, index: number, intMode: IntMode): ResultSet {
  if (outcome.type === 'result') return new LibsqlResultSet(outcome, intMode)

  if (outcome.code === integerOutOfRange.code) throw new RangeError(outcome.message)
  throw batchErrorOf(statementErrorOf(outcome), index)
}

/** Like `batchResultOf`, outside any write, where a large result may take its time. */
export function readResultOf(outcome: SqlOutcome, index: number, intMode: IntMode): Eventual<ResultSet> {
  return outcome.type === 'failure' ? batchResultOf(outcome, index, intMode) : resultSetInSlices(outcome, intMode)
}

/** Returns the result of a single statement, or throws its error. */
export function resultOf(outcome: SqlOutcome, intMode: IntMode): Eventual<ResultSet> {
  if (outcome.type === 'failure') throw statementErrorOf(outcome)
  return resultSetInSlices(outcome, intMode)
}
