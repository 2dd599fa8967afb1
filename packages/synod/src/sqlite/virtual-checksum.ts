import type { DatabaseSync, Session } from 'node:sqlite'
import { present } from '../core/index.ts'
import { changesIn, type Fields, type RowChange } from './changeset.ts'
import { hashedWhole } from './row-hash.ts'
import { columnsOf, identifier, shadowsAmong, tablesOf, type Shadow } from './tables.ts'

/** Returns the recorded changes to the rows of a table. */
type ChangesOf = (table: string) => Iterable<RowChange>

/** Computes how much the recorded changes of one shadow table add to the checksum. */
type Summand = (changesOf: ChangesOf) => number

/**
 * A running checksum of the virtual tables, which are full-text indexes and R*Trees. Members compare it to detect
 * divergence.
 *
 * Virtual tables cannot have triggers, but they keep their data in ordinary _shadow_ tables. A _session_, from SQLite's
 * session extension, records the changes to one such table. Each new value adds its hash to the 32-bit sum, and each
 * old value subtracts its hash. So the sum depends only on the data, and not on how the changes are split into
 * transactions.
 *
 * The checksum is `sumAtSessionStart` plus the changes that the sessions have recorded. New sessions begin after each
 * commit or rollback, and after each migration, which the caller encloses in `unwatch` and `watch`.
 */
export class VirtualChecksum {
  private readonly db: DatabaseSync
  /** The session of each watched shadow table, by the table's name. */
  private readonly sessions = new Map<string, Session>()
  private summands: Summand[] = []
  private sumAtSessionStart = 0
  /** A rollback returns to this sum. It differs from `sumAtSessionStart` only after a migration in the transaction. */
  private sumAtTransactionStart = 0
  /** Set when a session could not deliver its changes, until `read` has reported that. */
  private hasMissedChanges = false

  constructor(db: DatabaseSync) {
    this.db = db
  }

  /**
   * Returns the checksum of the changes since the database was opened, except those of migrations. Returns null if some
   * changes were missed since the last call.
   */
  read(): number | null {
    const sum = this.sum()
    if (!this.hasMissedChanges) return sum

    this.hasMissedChanges = false
    return null
  }

  private changesOf(table: string): Iterable<RowChange> {
    const session = present(this.sessions.get(table), 'a compared shadow table has a session')
    try {
      return changesIn(session.changeset())
    } catch {
      // This fails if the changeset would exceed 2 GiB. A command that changes that much must not stop every member, so
      // the checksum becomes unknown instead.
      this.hasMissedChanges = true
      return []
    }
  }

  private sum(): number {
    const changesOf: ChangesOf = (table) => this.changesOf(table)
    return this.summands.reduce((sum, summand) => (sum + summand(changesOf)) >>> 0, this.sumAtSessionStart)
  }

  /** Starts recording the tables of the current schema. */
  watch(): void {
    const shadows = shadowsAmong(tablesOf(this.db))
    // The shadow table of an R*Tree has the kind `node`. All others belong to full-text indexes.
    this.summands = shadows.map((shadow) =>
      shadow.kind === 'node' ? treeSummand(this.db, shadow) : textSummand(shadow),
    )

    // An R*Tree also needs its `_rowid` table: see `treeSummand`.
    const tables = shadows.flatMap(({ name, owner, kind }) => (kind === 'node' ? [name, `${owner}_rowid`] : name))
    this.restartSessions(tables)
  }

  /** Stops recording before a migration, because a session does not survive a change to its table's definition. */
  unwatch(): void {
    this.sumAtSessionStart = this.sum()
    this.summands = []
    this.restartSessions([])
  }

  /**
   * Called before the transaction is committed. It folds the recorded changes into the sum, which frees their memory.
   */
  commit(): void {
    this.sumAtSessionStart = this.sum()
    this.sumAtTransactionStart = this.sumAtSessionStart
    this.restartSessions([...this.sessions.keys()])
  }

  /** Called after the whole transaction was rolled back. */
  rollback(): void {
    this.sumAtSessionStart = this.sumAtTransactionStart
    this.watch()
  }

  /** Replaces the sessions with new ones for these tables. */
  private restartSessions(tables: readonly string[]): void {
    for (const session of this.sessions.values()) session.close()
    this.sessions.clear()
    for (const table of tables) this.sessions.set(table, this.db.createSession({ table }))
  }
}

/** Covers a shadow table of a full-text index. Its column 0 is the key, so the values begin at column 1. */
function textSummand({ name, columns }: Shadow): Summand {
  return (changesOf) => sumOfValues(name, changesOf(name), 1, columns)
}

/**
 * Returns the hashes of the new values minus those of the old ones, in the columns from `first` to just before `end`.
 */
function sumOfValues(table: string, changes: Iterable<RowChange>, first: number, end: number): number {
  let sum = 0
  for (const { key, before, after } of changes) {
    // The hashes depend on the table and the row's key, so that moving a value to another row changes the sum.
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
  // The tree has the columns: ID, coordinates, the user's columns. Its `_rowid` table has: ID, leaf, the user's
  // columns. So the number of coordinates follows from the difference.
  const declaredCoordinates = columnsOf(db, tree).length + 1 - columnsOf(db, rowidTable).length

  // A Geopoly table declares no coordinates, but stores four.
  const coordinates = declaredCoordinates > 0 ? declaredCoordinates : 4
  return idBytes + coordinateBytes * coordinates
}

/**
 * Covers an R*Tree. Members may arrange the same rows in different trees, so only the entries in the leaves are hashed,
 * no matter which leaf they are in. Two shadow tables are involved:
 *
 * - `…_node` has each node's number and its bytes.
 * - `…_rowid` has each row's ID, the number of its leaf, and the user's additional columns.
 */
function treeSummand(db: DatabaseSync, { name: nodeTable, owner }: Shadow): Summand {
  const rowidTable = `${owner}_rowid`
  const entryBytes = entryBytesOf(db, owner, rowidTable)

  const query = db.prepare(`SELECT nodeno FROM ${identifier(rowidTable)} WHERE rowid = ?`)
  query.setReadBigInts(true)
  const leafOf = (id: bigint): unknown => query.get(id)?.['nodeno']

  const seed = hashedWhole(0, nodeTable)

  /**
   * Returns the sum of a leaf's entries, either before or after the changes. `nodeRow` is the node's row at that time,
   * and `findLeaf` tells in which leaf an ID was at that time. The result is 0 for an inner node, and for a node that
   * did not exist.
   */
  const sumOfNode = (nodeNumber: Buffer, nodeRow: Fields, findLeaf: typeof leafOf): number => {
    const [, data] = nodeRow
    if (data === undefined) return 0

    const count = data.bytes.readUInt16BE(entryCountOffset)
    if (count === 0) return 0

    // A node is a leaf if its first entry is a row that the `_rowid` table places in this node.
    const firstId = data.bytes.readBigInt64BE(nodeHeaderBytes)
    if (findLeaf(firstId) !== nodeNumber.readBigInt64BE()) return 0

    let sum = 0
    for (let at = nodeHeaderBytes; at < nodeHeaderBytes + count * entryBytes; at += entryBytes)
      sum += hashedWhole(seed, data.bytes.subarray(at, at + entryBytes))
    return sum
  }

  return (changesOf) => {
    const rowidChanges = [...changesOf(rowidTable)]
    const oldLeafOf = oldLeafFinder(rowidChanges, leafOf)

    // Hash the user's columns, which begin at column 2, and then the entries of the changed leaves.
    let sum = sumOfValues(rowidTable, rowidChanges, 2, Infinity)
    for (const { key, before, after } of changesOf(nodeTable))
      sum = (sum + sumOfNode(key, after, leafOf) - sumOfNode(key, before, oldLeafOf)) >>> 0
    return sum
  }
}

/** Returns the leaf that has the row with this ID, or undefined if there is no such row. */
type FindLeaf = (id: bigint) => unknown

/**
 * Returns a function that tells in which leaf a row was before these changes to the `_rowid` table:
 *
 * - A row that has been inserted was in none.
 * - For a row that has been moved or deleted, the change has the old leaf in column 1.
 * - Any other row is still in the same leaf, which `currentLeafOf` looks up.
 */
function oldLeafFinder(changes: readonly RowChange[], currentLeafOf: FindLeaf): FindLeaf {
  const oldLeaves = new Map(changes.map(({ key, before }) => [key.readBigInt64BE(), before[1]?.bytes.readBigInt64BE()]))
  const inserted = new Set(changes.filter(({ before }) => before.length === 0).map(({ key }) => key.readBigInt64BE()))
  return (id) => (inserted.has(id) ? undefined : (oldLeaves.get(id) ?? currentLeafOf(id)))
}
