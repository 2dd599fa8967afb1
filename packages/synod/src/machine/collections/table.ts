import type { TableKey } from './keys.ts'

/** A value that is read from a table. Its objects, arrays, maps and sets are read-only at every depth. */
export type Frozen<Value> = Value extends string | number | bigint | boolean | Date | Uint8Array
  ? Value
  : Value extends ReadonlyMap<infer Key, infer Item>
    ? ReadonlyMap<Frozen<Key>, Frozen<Item>>
    : Value extends ReadonlySet<infer Item>
      ? ReadonlySet<Frozen<Item>>
      : Value extends object
        ? { readonly [Name in keyof Value]: Frozen<Value[Name]> }
        : Value

/** Selects the entries of `ReadonlyTable.range`. An entry must meet all the given conditions. */
export interface TableRange<Key extends TableKey> {
  /** The lower bound, inclusive. */
  readonly from?: Key | undefined
  /** The upper bound, exclusive. */
  readonly to?: Key | undefined
  /** The beginning of a string key, or the first elements of an array key. */
  readonly prefix?:
    | (Key extends readonly (infer Part)[] ? readonly Part[] : Key extends string ? string : never)
    | undefined
  /** Whether to start with the greatest key. Default: false. */
  readonly reverse?: boolean | undefined
}

/**
 * A table as `read` and `changes` see it. It is a live view, so later commands show through it. For a consistent
 * result, do all lookups and iteration inside the function that you pass to `read`.
 */
export interface ReadonlyTable<Key extends TableKey, Value> extends Iterable<[Key, Frozen<Value>]> {
  /** Number of entries. */
  readonly size: number
  /**
   * Returns a frozen copy of the value, or undefined. To change the value, `set` a new one. A `Date` or `Uint8Array`
   * cannot be frozen, but modifying the copy does not affect the table.
   */
  get(key: Key): Frozen<Value> | undefined
  /** Whether the table has an entry with this key. */
  has(key: Key): boolean
  /**
   * Iterates over entries in key order. The table may be changed meanwhile: each step returns the entry that then
   * follows the previous key.
   *
   * To move entries to later keys, copy the range into an array first. Otherwise the iteration keeps reaching the moved
   * entries and never ends. Synod rejects such a command once it has read far more entries than the table holds.
   */
  range(range?: TableRange<Key>): IterableIterator<[Key, Frozen<Value>]>
}

/**
 * An ordered map that commands change in place. An operation takes time in proportion to the size of its value and the
 * logarithm of the table's size, so prefer many small entries to a few large ones.
 */
export interface Table<Key extends TableKey, Value> extends ReadonlyTable<Key, Value> {
  /**
   * Stores a copy of the value, which may contain JSON values, `Map`, `Set`, `Date`, `BigInt` and `Uint8Array`. Throws
   * a `TypeError` for anything else. As in JSON, fields that are undefined are omitted, and -0 becomes 0.
   */
  set(key: Key, value: Frozen<Value>): void
  /** Removes the entry with this key. Returns false if there was none. */
  delete(key: Key): boolean
}

/** The result of `table`. */
export interface TableDeclaration<Key extends TableKey, Value> {
  /** Identifies the kind of collection. */
  readonly kind: 'table'
  /** Carries the types of keys and values. It is never set. */
  readonly types?: readonly [Key, Value]
}

/** Declares a table in the schema of `collections`. A table starts empty. */
export function table<Key extends TableKey, Value>(): TableDeclaration<Key, Value> {
  return { kind: 'table' }
}

/** The tables of a state machine, by name. */
export type TableSchema = Readonly<Record<string, TableDeclaration<TableKey, unknown>>>

/** The state that a command gets for this schema. */
export type Tables<Schema extends TableSchema> = {
  readonly [Name in keyof Schema]: Schema[Name] extends TableDeclaration<infer Key, infer Value>
    ? Table<Key, Value>
    : never
}

/** The state that `read` and `changes` see for this schema. */
export type ReadonlyTables<Schema extends TableSchema> = {
  readonly [Name in keyof Schema]: Schema[Name] extends TableDeclaration<infer Key, infer Value>
    ? ReadonlyTable<Key, Value>
    : never
}
