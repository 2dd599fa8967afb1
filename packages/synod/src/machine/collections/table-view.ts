import { readSwitch } from '../../core/index.ts'
import { freeze } from '../values/freeze.ts'
import { decodeValue, encodeValue } from '../values/values.ts'
import { IterationBudget } from './iteration-budget.ts'
import { checkKey, compareKeys, hasPrefix, type TableKey } from './keys.ts'
import { encodedValueOf, keyAt, rowEnd, rowOf, rowStart, type IsBefore } from './pages.ts'
import type { Table, TableRange } from './table.ts'
import type { Tree } from './tree.ts'

/** The storage behind a view. */
export interface TableAccess {
  tree(name: string): Tree
  /**
   * Replaces the row with this key, and returns the previous one. An empty string stands for no row. Throws a
   * `TypeError` if the table may not be changed now.
   */
  put(name: string, key: TableKey, row: string): string
  /** Whether an iteration that begins now must fail if it seems endless, as it must in a command or a migration. */
  limitsIteration?(): boolean
  /** Whether any text in the option `reverse` counts as true, as it does in the commands of earlier releases. */
  takesTextForTrue?(): boolean
}

/**
 * A side of a _boundary_, which is a place between two keys. A boundary is given as a function (`IsBefore`) that is
 * true for the keys before it. With the keys 1 to 4, `(key) => key < 3` lies between 2 and 3. From there, a forward
 * iteration takes the side `after`, and yields 3 and 4. A backward one takes the side `before`, and yields 2 and 1.
 */
type Side = 'before' | 'after'

/**
 * The `Table` that a user's commands and queries get. It checks keys, and converts between values and the text rows of
 * the table's tree. An empty row stands for a missing entry.
 */
export class TableView implements Table<TableKey, unknown> {
  // Users hold views, so these fields use `#`, which hides them at run time too.
  readonly #name: string
  readonly #access: TableAccess

  constructor(name: string, access: TableAccess) {
    this.#name = name
    this.#access = access
    Object.freeze(this)
  }

  get size(): number {
    return this.#access.tree(this.#name).size
  }

  get(key: TableKey): unknown {
    checkKey(key, this.#name)
    const row = this.#access.tree(this.#name).get(key)
    return row === '' ? undefined : valueOf(row)
  }

  has(key: TableKey): boolean {
    checkKey(key, this.#name)
    return this.#access.tree(this.#name).get(key) !== ''
  }

  set(key: TableKey, value: unknown): void {
    checkKey(key, this.#name)
    const encoded = encodeValue(value, `a value of table ${this.#name}`)
    this.#access.put(this.#name, key, rowOf(key, encoded))
  }

  delete(key: TableKey): boolean {
    checkKey(key, this.#name)
    return this.#access.put(this.#name, key, '') !== ''
  }

  range({ from, to, prefix, reverse = false, ...others }: TableRange<TableKey> = {}): Generator<[TableKey, unknown]> {
    const [unknownOption] = Object.keys(others)
    if (unknownOption !== undefined)
      throw new TypeError(`range has no option ${unknownOption}: use from, to, prefix or reverse`)
    for (const bound of [from, to, prefix]) if (bound !== undefined) checkKey(bound, this.#name)

    // The range lies between two boundaries. A prefix limits both of them, because the keys with a prefix are adjacent,
    // and the prefix itself is the first of them.
    const isBeforePrefix = (key: TableKey): boolean => prefix !== undefined && compareKeys(key, prefix) < 0
    const isBeforeStart: IsBefore = (key) => {
      if (from !== undefined && compareKeys(key, from) < 0) return true
      return isBeforePrefix(key)
    }
    const isBeforeEnd: IsBefore = (key) => {
      if (to !== undefined && compareKeys(key, to) >= 0) return false
      return prefix === undefined || isBeforePrefix(key) || hasPrefix(key, prefix)
    }

    // Going backward, take the entries before the range's end, and stop at the first one that is before its start.
    const isReverse = this.#access.takesTextForTrue?.() === true ? reverse : readSwitch('reverse', reverse)
    if (isReverse) return this.entries(isBeforeEnd, 'before', isBeforeStart)

    const isPastEnd = (key: TableKey): boolean => !isBeforeEnd(key)
    return this.entries(isBeforeStart, 'after', isPastEnd)
  }

  [Symbol.iterator](): Generator<[TableKey, unknown]> {
    return this.range()
  }

  /**
   * Yields the entries on one side of the boundary `start`, nearest first, and stops at the first key that `isOutside`
   * the range.
   *
   * The outer loop fetches a few rows from the tree, and the inner loop yields them. The caller may change the table
   * between two entries. The fetched rows are then stale, so the outer loop fetches again, from the last key yielded.
   */
  private *entries(start: IsBefore, side: Side, isOutside: (key: TableKey) => boolean): Generator<[TableKey, unknown]> {
    const budget = this.#access.limitsIteration?.() === true ? new IterationBudget(this.#name) : undefined
    let boundary = start

    for (;;) {
      const tree = this.#access.tree(this.#name)
      const stateAtFetch = tree.current
      let rows = tree.rowsAt(boundary, side)
      if (rows === '') return

      // `rows` is stale once the tree has had another write, or a migration or a snapshot has replaced the tree.
      while (rows !== '' && tree.current === stateAtFetch && this.#access.tree(this.#name) === tree) {
        const row = nearestRow(rows, side)
        rows = withoutNearestRow(rows, row, side)

        const key = keyAt(row, 0)
        if (isOutside(key)) return

        budget?.spend(row, tree)
        // Move the boundary past this key, in the direction of the iteration.
        boundary = boundaryBeside(key, side)
        // The boundary refers to `key`, so the caller gets a copy of an array, which it is free to change.
        yield [typeof key === 'object' ? [...key] : key, valueOf(row)]
      }
    }
  }
}

/** Of some rows on this side of a boundary, returns the one that is next to the boundary. */
function nearestRow(rows: string, side: Side): string {
  return side === 'after' ? rows.slice(0, rowEnd(rows, 0)) : rows.slice(rowStart(rows, rows.length - 1))
}

function withoutNearestRow(rows: string, nearest: string, side: Side): string {
  return side === 'after' ? rows.slice(nearest.length) : rows.slice(0, rows.length - nearest.length)
}

/** The boundary directly before or directly after a key. */
function boundaryBeside(key: TableKey, side: Side): IsBefore {
  if (side === 'before') return (other) => compareKeys(other, key) < 0
  return (other) => compareKeys(other, key) <= 0
}

function valueOf(row: string): unknown {
  return freeze(decodeValue(encodedValueOf(row)))
}
