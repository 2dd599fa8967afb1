/**
 * The member's side of `synod replicate get`: linearizable reads of collections. Its functions throw `Rejected`.
 *
 * @module
 */
import { messageOf, Rejected } from '../../core/index.ts'
import type { TableKey } from '../../machine/collections/keys.ts'
import type { ReadonlyTable, TableRange } from '../../machine/collections/table.ts'
import { encodeValue } from '../../machine/index.ts'
import type { Replica } from '../replica.ts'
import { rowBytesMax, sqlAccessOf, type LimitedRows } from './sql-access.ts'

export interface ListedTable {
  readonly name: string
  readonly rows: number
}

export interface RowsRequest extends Pick<TableRange<TableKey>, 'from' | 'prefix'> {
  readonly table: string
  /** Selects the rows with these keys, instead of a range. */
  readonly keys?: readonly TableKey[] | undefined
  /** Maximum number of rows. */
  readonly limit: number
}

export type TableRow = readonly [key: TableKey, value: unknown]
type AnyTable = ReadonlyTable<TableKey, unknown>

export async function listTables(replica: Replica): Promise<ListedTable[]> {
  return readTables(replica, (tables) => Array.from(tables, ([name, { size }]) => ({ name, rows: size })))
}

export async function readRows(replica: Replica, request: RowsRequest): Promise<LimitedRows<TableRow>> {
  return readTables(replica, (tables) => {
    const table = tables.get(request.table)
    if (table === undefined)
      throw new Error(`there is no table named ${request.table}. The tables are: ${[...tables.keys()].join(', ')}`)

    return firstRows(selectedRows(table, request), request.limit)
  })
}

async function readTables<Result>(
  replica: Replica,
  select: (tables: ReadonlyMap<string, AnyTable>) => Result,
): Promise<Result> {
  const failure = (await replica.reads.untilLinearizable()) ?? replica.local.refusal
  if (failure !== undefined) throw failure

  const { storage, version } = replica.machine.state
  if (replica.parts.code.machine.kindOf?.(version) !== 'collections') {
    const advice = sqlAccessOf(storage) === undefined ? 'read it with your own code' : 'use `synod replicate sql`'
    throw new Rejected(`the cluster's state does not consist of collections: ${advice}`, { code: 'undeclared' })
  }

  try {
    return select(new Map(Object.entries(storage.state as Readonly<Record<string, AnyTable>>)))
  } catch (error) {
    throw new Rejected(messageOf(error), { code: 'thrown' })
  }
}

function selectedRows(table: AnyTable, { keys, from, prefix }: RowsRequest): Iterable<TableRow> {
  if (keys === undefined) return table.range({ from, prefix })
  return keys.filter((key) => table.has(key)).map((key) => [key, table.get(key)])
}

function firstRows(all: Iterable<TableRow>, limit: number): LimitedRows<TableRow> {
  const rows: TableRow[] = []
  let bytes = 0

  for (const row of all) {
    if (rows.length >= limit) return { rows, cutBy: 'limit' }

    bytes += Buffer.byteLength(encodeValue(row, 'a row'))
    if (bytes > rowBytesMax) return { rows, cutBy: 'size' }
    rows.push(row)
  }
  return { rows, cutBy: null }
}
