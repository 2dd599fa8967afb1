import { setImmediate as nextTick } from 'node:timers/promises'
import type { Eventual } from '../../platform/eventual.ts'
import type { SqlValue } from '../../sqlite/database.ts'
import type { SqlResult } from '../sql/contract.ts'
import type { IntMode, ResultSet, Row, Value } from './client-interface.ts'

const maxSafeInteger = BigInt(Number.MAX_SAFE_INTEGER)
const minSafeInteger = -maxSafeInteger
/** Converting this many values takes some milliseconds. */
const valuesPerSlice = 20_000

/**
 * A statement's result as the program gets it. It shares no array or buffer with the original, which the member may
 * still compare with the result of a repetition.
 */
export class LibsqlResultSet implements ResultSet {
  columns: string[]
  columnTypes: string[]
  rows: Row[]
  rowsAffected: number
  lastInsertRowid: bigint | undefined

  /** Throws a `RangeError` if `intMode` cannot represent one of the integers. */
  constructor(result: SqlResult, intMode: IntMode) {
    this.columns = result.columns.slice()
    this.columnTypes = result.columnTypes.slice()
    this.rows = result.rows.map((values) => rowOf(values, result.columns, intMode))
    this.rowsAffected = result.changes

    // On a local file, an INSERT with RETURNING reports no rowid.
    this.lastInsertRowid = result.columns.length > 0 ? undefined : result.lastInsertRowid
  }

  toJSON(): unknown {
    return {
      columns: this.columns,
      columnTypes: this.columnTypes,
      rows: this.rows.map((row) => Array.from(row, jsonOf)),
      rowsAffected: this.rowsAffected,
      lastInsertRowid: this.lastInsertRowid?.toString() ?? null,
    }
  }
}

/** Converts a large result in slices, between which the member serves its peers. */
export function resultSetInSlices(result: SqlResult, intMode: IntMode): Eventual<ResultSet> {
  const isLarge = result.rows.length * result.columns.length > valuesPerSlice
  return isLarge ? convertInSlices(result, intMode) : new LibsqlResultSet(result, intMode)
}

async function convertInSlices(result: SqlResult, intMode: IntMode): Promise<ResultSet> {
  const { rows, columns } = result
  const converted = new LibsqlResultSet({ ...result, rows: [] }, intMode)
  const rowsPerSlice = Math.ceil(valuesPerSlice / columns.length)

  for (const values of rows) {
    const count = converted.rows.push(rowOf(values, columns, intMode))
    if (count % rowsPerSlice === 0) await nextTick()
  }
  return converted
}

export const unsafeIntegerMessage = 'Received integer which cannot be safely represented as a JavaScript number'

/** Whether `intMode` can represent all integers of the result. */
export function isRepresentable(result: SqlResult, intMode: IntMode): boolean {
  return intMode !== 'number' || !result.rows.some((values) => values.some(isUnsafeInteger))
}

function isUnsafeInteger(value: SqlValue): boolean {
  return typeof value === 'bigint' && (value > maxSafeInteger || value < minSafeInteger)
}

/** A row is a plain object, because programs compare it with object literals, and frameworks serialize it. */
function rowOf(values: readonly SqlValue[], columns: readonly string[], intMode: IntMode): Row {
  const row = Object.defineProperty({}, 'length', { value: values.length }) as Row

  for (let index = 0; index < values.length; index++) {
    const value = valueOf(values[index] ?? null, intMode)
    Object.defineProperty(row, index, { value })

    // Of several columns with one name, the first counts.
    const name = columns[index] ?? ''
    if (Object.hasOwn(row, name)) continue

    // An assignment is faster, but must not reach a property of `Object.prototype`, such as `__proto__`.
    if (name in row) Object.defineProperty(row, name, { value, enumerable: true, writable: true, configurable: true })
    else row[name] = value
  }
  return row
}

function valueOf(value: SqlValue, intMode: IntMode): Value {
  if (typeof value === 'bigint') return integerOf(value, intMode)
  if (typeof value === 'object' && value !== null) return new Uint8Array(value).buffer
  return value
}

function integerOf(value: bigint, intMode: IntMode): Value {
  if (intMode === 'bigint') return value
  if (intMode === 'string') return value.toString()

  if (isUnsafeInteger(value)) throw new RangeError(unsafeIntegerMessage)
  return Number(value)
}

function jsonOf(value: Value): string | number | null {
  if (typeof value === 'bigint') return value.toString()
  if (typeof value === 'object' && value !== null) return Buffer.from(value).toString('base64')
  return value
}
