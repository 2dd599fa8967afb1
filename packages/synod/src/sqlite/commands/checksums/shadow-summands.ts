import type { DatabaseSync } from 'node:sqlite'
import type { Fields, RowChange } from '../changeset.ts'
import { hashedWhole } from './row-hash.ts'
import { columnsOf, identifier, type Shadow } from '../../tables.ts'

// A virtual table, such as a full-text index or an R*Tree, keeps its data in ordinary _shadow_ tables. The checksum of
// the virtual tables is a 32-bit sum of hashes, so it can be updated without reading the tables again: when a value
// changes from x to y, the checksum changes by hash(y) − hash(x). This file computes that difference, the _summand_,
// for one shadow table. `>>> 0` keeps a sum within 32 bits.

// A `RowChange` has the row's `key`, and the lists of its fields `before` and `after` the change. `before` is empty for
// an insert, and `after` for a deletion. In an update, the unchanged fields are undefined.

/** Returns the recorded changes to the rows of a table. They can be iterated repeatedly. */
export type ChangesOf = (table: string) => Iterable<RowChange>

/** Computes how much the recorded changes of one shadow table add to the checksum. */
export type Summand = (changesOf: ChangesOf) => number

/** Covers a shadow table of a full-text index. Only its first `columns` columns count. */
export function textSummand({ name, columns }: Shadow): Summand {
  // Column 0 is the key.
  const firstValueColumn = 1
  return (changesOf) => sumOfValues(name, changesOf(name), firstValueColumn, columns)
}

/**
 * Returns the hashes of the new values minus those of the old ones, in the columns from `first` to just before `end`.
 */
function sumOfValues(table: string, changes: Iterable<RowChange>, first: number, end: number): number {
  let sum = 0
  for (const { key, before, after } of changes) {
    // `hashedWhole(hash, value)` extends a hash by one more value. Each hash begins with the table and the row's key,
    // so that moving a value to another row changes the sum.
    const seed = [table, key].reduce(hashedWhole, 0)
    const add = (fields: Fields, sign: number): void => {
      for (const [at, field] of fields.slice(first, end).entries()) {
        if (field === undefined) continue

        // SQLite's type codes are below 8, so this number identifies both the column and the type.
        const columnAndType = 8 * at + field.type
        const hash = [columnAndType, field.bytes].reduce(hashedWhole, seed)
        sum = (sum + sign * hash) >>> 0
      }
    }

    add(before, -1)
    add(after, 1)
  }
  return sum
}

// A node of an R*Tree has a header, whose last two bytes are its number of entries. Each entry has an ID and
// coordinates.
const nodeHeaderBytes = 4
const entryCountOffset = 2
const idBytes = 8
const coordinateBytes = 4

/** Returns the size of one entry in the nodes of the R*Tree `tree`. */
function entryBytesOf(db: DatabaseSync, tree: string, rowidTable: string): number {
  // Count the coordinates by comparing the columns of the two tables. In this example, 4 + 1 − 3 gives 2:
  //
  //     the tree              id, minX, maxX, label
  //     its `_rowid` table    id, leaf, label
  const declaredCoordinates = columnsOf(db, tree).length + 1 - columnsOf(db, rowidTable).length

  // A Geopoly table (SQLite's R*Tree of polygons) declares no coordinates, but stores four for the bounding box.
  const coordinates = declaredCoordinates > 0 ? declaredCoordinates : 4
  return idBytes + coordinateBytes * coordinates
}

/**
 * Covers an R*Tree. Members may arrange the same rows in different trees, so only the entries in the leaves are hashed,
 * no matter which leaf they are in. Two shadow tables are involved:
 *
 * - `…_node` has each node's number and its bytes.
 * - `…_rowid` has each row's ID, the number of its leaf, and the user's additional columns.
 *
 * Suppose that inserting row C splits a leaf with the rows A and B into the leaves (A) and (B, C). The old leaf
 * subtracts the hashes of A and B, and the new leaves add those of A, B and C. Only C's remains, as without a split.
 */
export function treeSummand(db: DatabaseSync, { name: nodeTable, owner: tree }: Shadow): Summand {
  const rowidTable = `${tree}_rowid`
  const entryBytes = entryBytesOf(db, tree, rowidTable)

  const query = db.prepare(`SELECT nodeno FROM ${identifier(rowidTable)} WHERE rowid = ?`)
  query.setReadBigInts(true)
  const leafOf = (id: bigint): unknown => query.get(id)?.['nodeno']

  const seed = hashedWhole(0, nodeTable)

  /**
   * Returns the sum of a leaf's entries, either before or after the changes. `nodeRow` is the node's row at that time,
   * and `findLeaf` tells in which leaf an ID was at that time. The result is 0 for an inner node, and for a node that
   * did not exist.
   */
  const sumOfNode = (nodeNumber: Buffer, nodeRow: Fields, findLeaf: FindLeaf): number => {
    const [, data] = nodeRow
    const firstId = firstIdOf(nodeRow)
    if (data === undefined || firstId === undefined) return 0

    // A node is a leaf if its first entry is a row that the `_rowid` table places in this node.
    if (findLeaf(firstId) !== nodeNumber.readBigInt64BE()) return 0

    const count = data.bytes.readUInt16BE(entryCountOffset)
    let sum = 0
    for (let at = nodeHeaderBytes; at < nodeHeaderBytes + count * entryBytes; at += entryBytes)
      sum += hashedWhole(seed, data.bytes.subarray(at, at + entryBytes))
    return sum
  }

  return (changesOf) => {
    const rowidChanges = changesOf(rowidTable)
    const nodeChanges = changesOf(nodeTable)

    // Only the first entry of each node is looked up. The old leaves of all changed rows might not fit into memory.
    const firstIds = new Set<bigint | undefined>()
    for (const { before } of nodeChanges) firstIds.add(firstIdOf(before))
    const oldLeafOf = oldLeafFinder(firstIds, rowidChanges, leafOf)

    // Hash the user's columns, and then the entries of the changed leaves.
    const firstUserColumn = 2
    let sum = sumOfValues(rowidTable, rowidChanges, firstUserColumn, Infinity)
    for (const { key, before, after } of nodeChanges)
      sum = (sum + sumOfNode(key, after, leafOf) - sumOfNode(key, before, oldLeafOf)) >>> 0
    return sum
  }
}

/** Returns the ID in the first entry of a node. Returns undefined if the node is empty, or did not exist. */
function firstIdOf([, data]: Fields): bigint | undefined {
  if (data === undefined || data.bytes.readUInt16BE(entryCountOffset) === 0) return undefined
  return data.bytes.readBigInt64BE(nodeHeaderBytes)
}

/** Returns the leaf that has the row with this ID, or undefined if there is no such row. */
type FindLeaf = (id: bigint) => unknown

/**
 * Returns a function that tells in which leaf a row among `ids` was before these changes to the `_rowid` table:
 *
 * - A row that has been inserted was in none.
 * - For a row that has been moved or deleted, the change has the old leaf in its second column.
 * - Any other row is still in the same leaf, which `currentLeafOf` looks up.
 */
function oldLeafFinder(ids: ReadonlySet<unknown>, changes: Iterable<RowChange>, currentLeafOf: FindLeaf): FindLeaf {
  const oldLeaves = new Map<bigint, bigint | undefined>()
  const inserted = new Set<bigint>()
  for (const { key, before } of changes) {
    const id = key.readBigInt64BE()
    if (!ids.has(id)) continue

    const [, oldLeaf] = before
    oldLeaves.set(id, oldLeaf?.bytes.readBigInt64BE())
    if (before.length === 0) inserted.add(id)
  }

  return (id) => (inserted.has(id) ? undefined : (oldLeaves.get(id) ?? currentLeafOf(id)))
}
