/**
 * Turns one write of a run into a line of text and back. With → for a tab:
 *
 * ```text
 * "hits"→"/home"→7    sets the key "/home" of the table "hits" to 7
 * "hits"→"/home"      deletes that key
 * ```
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
  const name = JSON.stringify(table)
  if (row === '') return `${name}\t${JSON.stringify(key)}`

  // The row already has the key and the value. Only its line break is removed.
  return `${name}\t${row.slice(0, -1)}`
}

/** The beginning of a line, which is the same for all writes of one row. */
export function tableAndKeyOf(line: string): string {
  const keyEnd = line.indexOf('\t', line.indexOf('\t') + 1)
  return keyEnd < 0 ? line : line.slice(0, keyEnd)
}

export function parseWrite(line: string): TableWrite {
  const keyStart = line.indexOf('\t') + 1
  const keyEnd = line.indexOf('\t', keyStart)
  // The slice includes the first tab, which JSON takes for white space.
  const table = JSON.parse(line.slice(0, keyStart)) as string

  // Without a second tab there is no value, so the row is deleted.
  if (keyEnd < 0) return { table, key: parseKey(line.slice(keyStart)), row: '' }

  // `line` is a slice of a text with all the command's writes. `join` copies the characters. With `+`, the stored row
  // would keep that whole text in memory.
  const row = [line.slice(keyStart), '\n'].join('')
  return { table, key: parseKey(line.slice(keyStart, keyEnd)), row }
}
