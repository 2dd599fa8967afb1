// `synod replicate get`: the tables and rows of a `collections()` machine.

import type { LimitedRows, ListedTable, RowsRequest, TableRow } from 'synod/internal/replicate/admin'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { printJson, printLine, printWarning, table } from '../../terminal/output.ts'
import type { AdminOptions } from './admin-session.ts'
import { readFromCluster } from './data-calls.ts'
import { valueJson } from './data-text.ts'
import { checkCut, rowLimitOf } from './row-limit.ts'

export interface GetOptions extends AdminOptions {
  readonly prefix?: string
  readonly from?: string
  readonly limit?: number
}

type Key = TableRow[0]

export async function get(name: string | undefined, key: string | undefined, options: GetOptions): Promise<number> {
  const hasRange = options.prefix !== undefined || options.from !== undefined
  if (hasRange && name === undefined) throw new UsageError('--prefix and --from need the name of a table')
  if (hasRange && key !== undefined) throw new UsageError('--prefix and --from cannot be used with a key')

  if (name === undefined) await printTables(options)
  else await printRows(name, key, options)
  return exitCodes.ok
}

async function printTables(options: GetOptions): Promise<void> {
  const tables = (await readFromCluster(options, 'tables')) as ListedTable[]

  if (options.json === true) printJson({ tables })
  else printLine(table([['TABLE', 'ROWS'], ...tables.map(({ name, rows }) => [name, String(rows)])]))
}

async function printRows(name: string, key: string | undefined, options: GetOptions): Promise<void> {
  const selection = key === undefined ? rangeOf(options) : { keys: keysMeantBy(key) }
  const request = { table: name, limit: rowLimitOf(options.limit), ...selection }
  const result = (await readFromCluster(options, 'rows', request)) as LimitedRows<TableRow>

  const cut = checkCut(result)
  if (key !== undefined && result.rows.length === 0 && cut === undefined)
    throw new CommandError(`table ${name} has no row with the key ${key}`, exitCodes.notFound)

  const rows = result.rows.map(([rowKey, value]) => ({ key: rowKey, value: valueJson(value) }))
  if (options.json === true) printJson({ rows, truncated: cut !== undefined })
  else printLine(table([['KEY', 'VALUE'], ...rows.map((row) => [JSON.stringify(row.key), JSON.stringify(row.value)])]))
  if (cut !== undefined) printWarning(cut)
}

function rangeOf({ from, prefix }: GetOptions): Pick<RowsRequest, 'from' | 'prefix'> {
  return {
    ...(from !== undefined && { from: parseKey(from) }),
    // A number has no prefixes, so digits are the beginning of a text.
    ...(prefix !== undefined && { prefix: isNumber(prefix) ? prefix : (parseKey(prefix) as RowsRequest['prefix']) }),
  }
}

/** A shell removes the quotes of "42", so that may be a number or a text. */
function keysMeantBy(text: string): Key[] {
  return isNumber(text) ? [Number(text), text] : [parseKey(text)]
}

function isNumber(text: string): boolean {
  return Number.isFinite(Number(text)) && String(Number(text)) === text
}

/** A key is JSON, as the output shows it. A text needs no quotes unless it looks like JSON. */
function parseKey(text: string): Key {
  if (isNumber(text)) return Number(text)
  if (!/^["[]/.test(text)) return text

  try {
    return JSON.parse(text) as Key
  } catch (error) {
    throw new UsageError(`the key ${text} is not JSON, such as '["shop",7]' or '"[text"': ${messageOf(error)}`)
  }
}
