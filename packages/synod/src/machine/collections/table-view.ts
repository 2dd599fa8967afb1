import { freeze } from '../freeze.ts'
import { decodeValue, encodeValue } from '../values.ts'
import { IterationBudget } from './iteration-budget.ts'
import { checkKey, compareKeys, hasPrefix, type TableKey } from './keys.ts'
import { encodedValueOf, keyAt, rowEnd, rowOf, rowStart, type IsBefore } from './pages.ts'
import type { Table, TableRange } from './table.ts'
import type { Tree } from './tree.ts'

/** Gives a view the current rows of its table. */
export interface TableAccess {
  tree(name: string): Tree
  /**
   * Replaces the row with this key, and returns the previous one. An empty string stands for no row. Throws a `TypeError`
   * if the table may not be changed now.
   */
  put(name: string, key: TableKey, row: string): string
  /** Whether a command or a migration is running, and must fail instead of iterating forever. */
  limitsIteration?(): boolean
}

/**
 * The `Table` that a user's commands and queries get. It checks keys, and converts between values and the text rows of
 * the table's tree. An empty row stands for a missing entry.
 */
export class TableView implements Table<TableKey, unknown> {
  // These fields are hidden at run time too, because users hold views.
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
    const [unknown] = Object.keys(others)
    if (unknown !== undefined) throw new TypeError(`range has no option ${unknown}: use from, to, prefix or reverse`)
    for (const bound of [from, to, prefix]) if (bound !== undefined) checkKey(bound, this.#name)

    const isBeforeStart: IsBefore = (key) =>
      (from !== undefined && compareKeys(key, from) < 0) || (prefix !== undefined && compareKeys(key, prefix) < 0)
    const isBeforeEnd: IsBefore = (key) =>
      (to === undefined || compareKeys(key, to) < 0) &&
      (prefix === undefined || compareKeys(key, prefix) < 0 || hasPrefix(key, prefix))

    return reverse
      ? this.entries(isBeforeEnd, 'before', isBeforeStart)
      : this.entries(isBeforeStart, 'after', (key) => !isBeforeEnd(key))
  }

  [Symbol.iterator](): Generator<[TableKey, unknown]> {
    return this.range()
  }

  /**
   * Yields the entries on one side of the boundary `start`, until one `isOutside` the range. A _boundary_ is a place
   * between two keys, given as a function that is true for the keys before it.
   *
   * It takes a page of rows at a time. If the table is changed meanwhile, it drops the rest of that page, and searches
   * again from the last key.
   */
  private *entries(
    start: IsBefore,
    side: 'before' | 'after',
    isOutside: (key: TableKey) => boolean,
  ): Generator<[TableKey, unknown]> {
    const budget = this.#access.limitsIteration?.() === true ? new IterationBudget(this.#name) : undefined
    let boundary = start

    for (;;) {
      const tree = this.#access.tree(this.#name)
      const { writes } = tree
      let rows = tree.rowsAt(boundary, side)
      if (rows === '') return

      // `rows` is stale once the tree has counted another write, or a migration or a snapshot has replaced the tree.
      while (rows !== '' && tree.writes === writes && this.#access.tree(this.#name) === tree) {
        // Take the first row when going forward, and the last one when going backward.
        const at = side === 'after' ? rowEnd(rows, 0) : rowStart(rows, rows.length - 1)
        const row = side === 'after' ? rows.slice(0, at) : rows.slice(at)
        rows = side === 'after' ? rows.slice(at) : rows.slice(0, at)

        const key = keyAt(row, 0)
        if (isOutside(key)) return

        budget?.spend(row, tree)
        // Move the boundary past this key, in the direction of the iteration.
        boundary = (other) => (side === 'after' ? compareKeys(other, key) <= 0 : compareKeys(other, key) < 0)
        // The boundary keeps `key`, so the caller gets a copy.
        yield [typeof key === 'object' ? [...key] : key, valueOf(row)]
      }
    }
  }
}

function valueOf(row: string): unknown {
  return freeze(decodeValue(encodedValueOf(row)))
}
