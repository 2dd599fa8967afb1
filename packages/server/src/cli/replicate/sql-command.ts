// `synod replicate sql`: a query of a cluster or of a local file, a write to a cluster, or a shell for both.

import { Rejected, Unknown } from 'synod/internal/core'
import {
  beginsWithForeignKeys,
  hasLineHiddenInComment,
  queryAtUrl,
  queryFile,
  wholeResultAdvice,
  writeAtUrl,
  type UrlEndpoint,
} from 'synod/internal/libsql/admin'
import type { QueryResult, WriteResult } from 'synod/internal/replicate/admin'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { readStandardInput, readText } from '../../base/input.ts'
import { size } from '../../base/size.ts'
import { parseTime } from '../../config/options.ts'
import { printJson, printLine, printWarning, reader, table } from '../../terminal/output.ts'
import { ProgressLine } from '../../terminal/progress-line.ts'
import { runUntilCtrlC, withMembers, type AdminOptions } from './admin-session.ts'
import { callMember, readFromCluster, requireFile, requireSqlite } from './data-calls.ts'
import { cellJson, cellText, countOf, insertStatements, type InsertOptions } from './data-text.ts'
import { runLongOperation } from './long-operation.ts'
import { printResult } from './replicate-commands.ts'
import { checkRowIdentity, factsOf } from './row-identity.ts'
import { checkCut, noLimit, refuseCut, rowLimitOf } from './row-limit.ts'
import { runShell, type ShellTarget } from './sql-shell.ts'
import { endpointOf, type UrlOptions } from './url-flags.ts'

export interface SqlOptions extends Omit<AdminOptions, 'endpoints'>, UrlOptions {
  readonly url?: string
  readonly endpoints?: string
  readonly file?: string
  readonly write?: boolean
  readonly dryRun?: boolean
  readonly limit?: number
  readonly timeout?: string
  readonly database?: string
  readonly insertInto?: string
  readonly onConflict?: InsertOptions['onConflict']
}

const defaultTimeout = '30s'
/** A longer timer would fire at once. */
const timerMsMax = 2 ** 31 - 1
/** The SQL must fit into one request, and its writes into one log entry. */
const sqlBytesMax = 16 * 2 ** 20

export async function sql(argument: string | undefined, options: SqlOptions): Promise<number> {
  const isShell = argument === undefined && options.file === undefined && process.stdin.isTTY
  checkFlags(options, isShell)

  if (isShell) await runShell(shellTargetOf(options))
  else await runOnce(await readSql(argument, options), options)
  return exitCodes.ok
}

async function runOnce(text: string, options: SqlOptions): Promise<void> {
  if (options.write === true) await write(text, options, undefined)
  else if (options.insertInto === undefined) await printQuery(text, options)
  else await printInserts(text, options.insertInto, options)
}

function shellTargetOf(options: SqlOptions): ShellTarget {
  return {
    mayWrite: options.write === true,
    beginsWithForeignKeys: async () => options.url === undefined || askUrl(options.url, options, beginsWithForeignKeys),
    rowsOf: async (text) => allRowsOf(text, options),
    printQuery: async (text) => printQuery(text, options),
    write: async (text) => write(text, options, rowLimitOf(options.limit)),
  }
}

function checkFlags({ write: isWrite, dryRun, onConflict, ...options }: SqlOptions, isShell: boolean): void {
  const { limit, timeout, database, insertInto, json } = options
  if (isShell && insertInto !== undefined)
    throw new UsageError('--insert-into needs a query: pass it as an argument, with --file, or on standard input')

  // A shell runs queries beside its writes.
  const limitFlags = isShell ? {} : { '--limit': limit, '--timeout': timeout }
  const queryFlags = { ...limitFlags, '--database': database, '--insert-into': insertInto }
  const [queryFlag] = Object.entries(queryFlags).find(([, value]) => value !== undefined) ?? []
  if (isWrite === true && queryFlag !== undefined)
    throw new UsageError(`${queryFlag} is for queries, and cannot be used with --write`)

  if (dryRun === true && isWrite !== true) throw new UsageError('--dry-run needs --write')
  if (onConflict !== undefined && insertInto === undefined) throw new UsageError('--on-conflict needs --insert-into')
  if (insertInto !== undefined && json === true) throw new UsageError('--insert-into prints SQL: remove --json')
  if (database !== undefined && timeout !== undefined)
    throw new UsageError('--timeout is for a cluster: a query of --database runs until Ctrl-C')
  if ((database ?? options.url ?? options.endpoints) === undefined)
    throw new UsageError('name a cluster with --url or --endpoints, or a SQLite file to query with --database')
}

async function readSql(argument: string | undefined, { file }: SqlOptions): Promise<string> {
  if (argument !== undefined && file !== undefined) throw new UsageError('pass the SQL or --file, but not both')

  const isPiped = (argument ?? file ?? '-') === '-'
  const text = isPiped ? await readStandardInput() : (argument ?? readText(file ?? ''))

  if (text.trim() === '') throw new UsageError('the SQL is empty')
  // SQLite would take the character for the end of the statement, and ignore a WHERE clause after it.
  if (text.includes('\0')) throw new UsageError('the SQL contains a NUL character: is it a text file?')
  if (Buffer.byteLength(text) > sqlBytesMax)
    throw new UsageError(
      `the SQL has more than ${size(sqlBytesMax)}: split it into several transactions. To start from a large dump, ` +
        'use `synod replicate import`',
    )
  if (hasLineHiddenInComment(text))
    throw new UsageError(
      'a -- comment in the SQL ends with only a carriage return, so SQLite would ignore the lines after it: convert ' +
        'its line endings to LF or CRLF',
    )
  return text
}

function clusterOf(options: SqlOptions): AdminOptions {
  return { ...options, endpoints: options.endpoints ?? '' }
}

// Queries

async function query(text: string, limit: number, options: SqlOptions): Promise<QueryResult> {
  if (options.database !== undefined) return queryLocalFile(options.database, text, limit)

  if (options.url !== undefined)
    return askUrl(options.url, options, async (endpoint, signal) => queryAtUrl(endpoint, text, limit, signal))

  const request = { sql: text, limit, timeLimit: timeLimitOf(options) }
  return (await readFromCluster(clusterOf(options), 'query', request)) as QueryResult
}

function timeLimitOf({ timeout }: SqlOptions): number {
  const timeLimit = parseTime(timeout ?? defaultTimeout)
  if (timeLimit === 0) throw new UsageError('--timeout must be greater than 0')
  return timeLimit
}

/** Sends a request that changes nothing, and waits until `--timeout` or Ctrl-C. */
async function askUrl<Result>(
  url: string,
  options: SqlOptions,
  ask: (endpoint: UrlEndpoint, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const timeLimit = timeLimitOf(options)
  const endpoint = endpointOf(url, options)
  const stillRuns = 'the member may still be running the query'

  return runLongOperation(stillRuns, async ({ signal, step }) => {
    step('waiting for the result')
    const stopping = new AbortController()
    const timer = setTimeout(() => stopping.abort(), Math.min(timeLimit, timerMsMax))
    signal.addEventListener('abort', () => stopping.abort())

    try {
      return await ask(endpoint, stopping.signal)
    } catch (cause) {
      if (!(cause instanceof Rejected || cause instanceof Unknown)) throw cause

      const timedOut = `no result after ${timeLimit} ms, and ${stillRuns}: simplify it, or raise --timeout`
      throw new CommandError(stopping.signal.aborted ? timedOut : cause.message, exitCodes.failed, { cause })
    } finally {
      clearTimeout(timer)
    }
  })
}

/** Ctrl-C is not caught, because only the end of the process stops the query. */
async function queryLocalFile(file: string, text: string, limit: number): Promise<QueryResult> {
  requireSqlite('--database')
  requireFile(file)

  const progress = new ProgressLine(() => 'running the query')
  try {
    return await queryFile(file, text, limit)
  } catch (cause) {
    throw new CommandError(`${file}: ${messageOf(cause)}`, exitCodes.failed, { cause })
  } finally {
    progress.end()
  }
}

async function allRowsOf(text: string, options: SqlOptions): Promise<QueryResult['rows']> {
  const result = await query(text, noLimit, options)
  refuseCut(result)
  return result.rows
}

async function printQuery(text: string, options: SqlOptions): Promise<void> {
  printRows(await query(text, rowLimitOf(options.limit), options), options)
}

function printRows(result: QueryResult, { json }: SqlOptions): void {
  const { columns, rows } = result
  const cut = checkCut(result, wholeResultAdvice)

  if (json === true) printJson({ columns, rows: rows.map((row) => row.map(cellJson)), truncated: cut !== undefined })
  else printLine(table([columns, ...rows.map((row) => row.map(cellText))]))
  if (cut !== undefined) printWarning(cut)
}

/** The output may go straight into a write, so it has all rows or none. */
async function printInserts(text: string, tableName: string, options: SqlOptions): Promise<void> {
  const result = await query(text, options.limit ?? noLimit, options)
  refuseCut(result)
  if (result.rows.length === 0) return printWarning('the query has no rows')

  const { onConflict } = options
  const facts = await factsOf(tableName, async (factQuery) => allRowsOf(factQuery, options))
  if (facts.exists) checkRowIdentity(tableName, facts, result, onConflict !== undefined)
  else printWarning(`the queried database has no table ${tableName}: check that the query selects that table's key`)

  const inserts = insertStatements(result, { table: tableName, generated: facts.generated, onConflict })

  // No order of the statements may put every row after the one to which it refers.
  const deferral = facts.refersToItself ? ['PRAGMA defer_foreign_keys = ON;'] : []
  printLine([...deferral, ...inserts].join('\n'))
}

// Writes

const unknownOutcome =
  'the statements may have been applied, or may still be: check with a query before you repeat them'

/** With `rowLimit`, the SQL for a URL may have queries too. */
async function write(text: string, options: SqlOptions, rowLimit: number | undefined): Promise<void> {
  const isDryRun = options.dryRun === true
  const result = await sendWrite(text, options, rowLimit)

  // If printing fails now, the exit code must not say that nothing was applied.
  reader.hasWrittenToCluster = !isDryRun

  const { statements, changes, indirectChanges, foreignKeys, queries = [] } = result
  for (const rows of queries) printRows(rows, options)

  const fields = { statements, changes, indirectChanges, foreignKeys, dryRun: isDryRun }
  printResult(options, fields, summaryOf(result, isDryRun))
}

/** The request goes to one member, and is never repeated. Another member could not tell it from a new one. */
async function sendWrite(
  text: string,
  options: SqlOptions,
  rowLimit: number | undefined,
): Promise<WriteResult & { readonly queries?: readonly QueryResult[] }> {
  const isDryRun = options.dryRun === true
  const request = { sql: text, isDryRun }
  const afterCtrlC = isDryRun ? 'nothing was written' : unknownOutcome
  const explain = (error: unknown): never => explainFailure(error, isDryRun)

  if (options.url !== undefined) {
    const endpoint = endpointOf(options.url, options)
    return runLongOperation(afterCtrlC, async ({ signal, step }) => {
      step('waiting for the write')
      return writeAtUrl(endpoint, { ...request, rowLimit }, signal).catch(explain)
    })
  }

  return withMembers(clusterOf(options), async (members) =>
    runUntilCtrlC(members, afterCtrlC, async ({ step }) => {
      const [member] = members
      step(`waiting for member ${member.status.member}`)
      return (await callMember(member, 'write', request).catch(explain)) as WriteResult
    }),
  )
}

function summaryOf({ changes, indirectChanges, foreignKeys }: WriteResult, isDryRun: boolean): string {
  const parts = [`${countOf(changes, 'row')} ${isDryRun ? 'would be changed' : 'changed'}`]
  if (indirectChanges !== undefined) parts.push(`and ${indirectChanges} more by foreign keys or triggers`)
  if (foreignKeys === false) parts.push('with foreign keys off')

  const summary = parts.join(', ')
  return isDryRun ? `${summary}. Nothing was written` : summary
}

function explainFailure(error: unknown, isDryRun: boolean): never {
  if (error instanceof Unknown && !isDryRun)
    throw new CommandError(`outcome unknown: ${error.message}\n${unknownOutcome}`, exitCodes.unknown)

  if (!(error instanceof Rejected || error instanceof Unknown)) throw error
  throw new CommandError(`nothing was written: ${error.message}`, exitCodes.failed, { cause: error })
}
