import type { DatabaseSync, Session } from 'node:sqlite'
import { present } from '../core/index.ts'
import { changesIn, type Fields, type RowChange } from './changeset.ts'
import { hashedWhole } from './row-hash.ts'
import { columnsOf, identifier, shadowsAmong, tablesOf, type Shadow } from './tables.ts'

/** Returns what the recorded changes of one shadow table add to the checksum. */
type Summand = (changesOf: (table: string) => Iterable<RowChange>) => number

/**
 * A running checksum of the virtual tables, which are full-text indexes and R*Trees. Members compare it to detect
 * divergence.
 *
 * Virtual tables cannot have triggers, but they keep their data in ordinary _shadow_ tables. SQLite's session extension
 * records the changes to those. Each new value adds its hash, and each old one subtracts it, so the sum does not depend
 * on when a member commits.
 */
export class VirtualChecksum {
  private readonly db: DatabaseSync
  private readonly sessions = new Map<string, Session>()
  private summands: Summand[] = []
  /** The sum when the current sessions began. */
  private recorded = 0
  /** The sum when the transaction began. */
  private committed = 0
  private hasMissedChanges = false

  constructor(db: DatabaseSync) {
    this.db = db
  }

  /**
   * Covers the changes since the database was opened, other than those of migrations. Returns null if some were missed
   * since the last call.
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
      // A changeset holds at most 2 GiB. A command that changes more must not stop every member.
      this.hasMissedChanges = true
      return []
    }
  }

  private sum(): number {
    const changesOf = (table: string): Iterable<RowChange> => this.changesOf(table)
    return this.summands.reduce((sum, summand) => (sum + summand(changesOf)) >>> 0, this.recorded)
  }

  /** Starts recording the tables of the current schema. */
  watch(): void {
    const shadows = shadowsAmong(tablesOf(this.db))
    // The shadow table of an R*Tree has the kind `node`. All others belong to full-text indexes.
    this.summands = shadows.map((shadow) =>
      shadow.kind === 'node' ? treeSummand(this.db, shadow) : textSummand(shadow),
    )

    const tables = shadows.flatMap(({ name, owner, kind }) => (kind === 'node' ? [name, `${owner}_rowid`] : name))
    this.record(tables)
  }

  /** Stops recording, because a session does not survive a change of its table. */
  unwatch(): void {
    this.recorded = this.sum()
    this.summands = []
    this.record([])
  }

  /** Frees the recorded rows, before the transaction is committed. */
  commit(): void {
    this.recorded = this.sum()
    this.committed = this.recorded
    this.record([...this.sessions.keys()])
  }

  /** Called after the whole transaction was rolled back. */
  rollback(): void {
    this.recorded = this.committed
    this.watch()
  }

  /** Replaces the sessions with new ones for these tables. */
  private record(tables: readonly string[]): void {
    for (const session of this.sessions.values()) session.close()
    this.sessions.clear()
    for (const table of tables) this.sessions.set(table, this.db.createSession({ table }))
  }
}

/** Covers a shadow table of a full-text index. Its first column is the key. */
function textSummand({ name, columns }: Shadow): Summand {
  return (changesOf) => sumOfValues(name, changesOf(name), 1, columns)
}

/** Returns the hashes of the new values minus those of the old ones, in the columns from `first` up to `end`. */
function sumOfValues(table: string, changes: Iterable<RowChange>, first: number, end: number): number {
  let sum = 0
  for (const { key, before, after } of changes) {
    const seed = [table, key].reduce(hashedWhole, 0)
    const add = (fields: Fields, sign: number): void => {
      for (const [at, field] of fields.slice(first, end).entries()) {
        if (field === undefined) continue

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

const nodeHeaderBytes = 4

/**
 * Covers the entries in the leaves of an R*Tree, whichever leaf they are in. A node has a 4-byte header that ends with its
 * number of entries, and each entry has an ID and coordinates. The `_rowid` table has each row's leaf and other columns.
 */
function treeSummand(db: DatabaseSync, { name, owner }: Shadow): Summand {
  const rows = `${owner}_rowid`

  // The tree's own table has the ID, the coordinates and the user's columns. The `_rowid` table has the leaf instead of
  // the coordinates. A Geopoly table declares no coordinates, and stores four. An ID has 8 bytes, and a coordinate 4.
  const declared = columnsOf(db, owner).length + 1 - columnsOf(db, rows).length
  const entryBytes = 8 + 4 * (declared > 0 ? declared : 4)

  const query = db.prepare(`SELECT nodeno FROM ${identifier(rows)} WHERE rowid = ?`)
  query.setReadBigInts(true)
  const leafOf = (id: bigint): unknown => query.get(id)?.['nodeno']

  const seed = hashedWhole(0, name)
  /** Hashes the entries of a leaf. It is 0 for an inner node, and for a node that is missing on this side of the change. */
  const sumOfNode = (key: Buffer, [, data]: Fields, findLeaf: typeof leafOf): number => {
    if (data === undefined) return 0

    const count = data.bytes.readUInt16BE(2)
    if (count === 0) return 0

    // A node is a leaf if its first entry is a row that the `_rowid` table places in this node.
    const firstId = data.bytes.readBigInt64BE(nodeHeaderBytes)
    if (findLeaf(firstId) !== key.readBigInt64BE()) return 0

    let sum = 0
    for (let at = nodeHeaderBytes; at < nodeHeaderBytes + count * entryBytes; at += entryBytes)
      sum += hashedWhole(seed, data.bytes.subarray(at, at + entryBytes))
    return sum
  }

  return (changesOf) => {
    // The changes of the `_rowid` table tell in which leaf each row was before.
    const changes = [...changesOf(rows)]
    const oldLeaves = new Map(
      changes.map(({ key, before }) => [key.readBigInt64BE(), before[1]?.bytes.readBigInt64BE()]),
    )
    const inserted = new Set(changes.filter(({ before }) => before.length === 0).map(({ key }) => key.readBigInt64BE()))
    const oldLeafOf = (id: bigint): unknown => (inserted.has(id) ? undefined : (oldLeaves.get(id) ?? leafOf(id)))

    // Its first two columns are the row's ID and leaf, and the others are the user's.
    let sum = sumOfValues(rows, changes, 2, Infinity)
    for (const { key, before, after } of changesOf(name))
      sum = (sum + sumOfNode(key, after, leafOf) - sumOfNode(key, before, oldLeafOf)) >>> 0
    return sum
  }
}
