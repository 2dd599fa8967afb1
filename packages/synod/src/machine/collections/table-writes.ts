/**
 * With `execution: 'leader'`, the log holds the rows that a command has written. Each write is one line: the table's
 * name as JSON, a tab, and the key as JSON. Unless the row is deleted, a tab and the encoded value follow.
 *
 * @module
 */
import { parseKey, type TableKey } from './keys.ts'

export interface TableWrite {
  readonly table: string
  readonly key: TableKey
  /**
   * The row as the table stores it: the key as JSON, a tab, the encoded value and a line break. Empty for a deletion.
   */
  readonly row: string
}

export function lineOfWrite({ table, key, row }: TableWrite): string {
  // A stored row already begins with its key. Only its line break is removed.
  const rest = row === '' ? JSON.stringify(key) : row.slice(0, -1)
  return `${JSON.stringify(table)}\t${rest}`
}

export function parseWrite(line: string): TableWrite {
  const keyStart = line.indexOf('\t') + 1
  const keyEnd = line.indexOf('\t', keyStart)
  const table = JSON.parse(line.slice(0, keyStart)) as string

  // Without a second tab there is no value, so the row is deleted.
  if (keyEnd < 0) return { table, key: parseKey(line.slice(keyStart)), row: '' }

  // Unlike `+`, `join` returns a flat string, which does not keep all the command's writes in memory.
  const row = [line.slice(keyStart), '\n'].join('')
  return { table, key: parseKey(line.slice(keyStart, keyEnd)), row }
}
