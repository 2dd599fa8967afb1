import type { DatabaseSync, Session } from 'node:sqlite'
import { present } from '../core/index.ts'
import { hashedWhole } from './row-hash.ts'
import { columnsOf, identifier, shadowsAmong, tablesOf, type Shadow } from './tables.ts'

/** Returns what the changes in the sessions add to the checksum. */
type Summand = (changesOf: (table: string) => Iterable<RowChange>) => number

/**
 * A running checksum of the virtual tables. They cannot have triggers, so sessions record their shadow tables. Each new
 * value adds its hash, and each old one subtracts it, so the sum does not depend on when a member commits.
 */
export class VirtualChecksum {
  private readonly db: DatabaseSync
  private readonly sessions = new Map<string, Session>()
  private summands: Summand[] = []
  /** The sum when the sessions began, and when the transaction began. */
  private recorded = 0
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
    this.summands = shadows.map((shadow) =>
      shadow.kind === 'node' ? treeSummand(this.db, shadow) : textSummand(shadow),
    )
    this.record(shadows.flatMap(({ name, owner, kind }) => (kind === 'node' ? [name, `${owner}_rowid`] : name)))
  }

  /** Stops recording, because a session does not survive a change of its table. */
  unwatch(): void {
    this.recorded = this.sum()
    this.summands = []
    this.record([])
  }

  /** Frees the recorded rows, before the transaction is committed. */
  commit(): void {
    this.committed = this.recorded = this.sum()
    this.record([...this.sessions.keys()])
  }

  /** Called after the whole transaction was rolled back. */
  rollback(): void {
    this.recorded = this.committed
    this.watch()
  }

  private record(tables: readonly string[]): void {
    for (const session of this.sessions.values()) session.close()
    this.sessions.clear()
    for (const table of tables) this.sessions.set(table, this.db.createSession({ table }))
  }
}

function textSummand({ name, columns }: Shadow): Summand {
  return (changesOf) => sumOfValues(name, changesOf(name), 1, columns)
}

/** Covers the columns from `first` up to `end`. */
function sumOfValues(table: string, changes: Iterable<RowChange>, first: number, end: number): number {
  let sum = 0
  for (const { key, before, after } of changes) {
    const seed = [table, key].reduce(hashedWhole, 0)
    const add = (fields: Fields, sign: number): void => {
      for (const [at, field] of fields.slice(first, end).entries())
        if (field !== undefined) sum = (sum + sign * [8 * at + field.type, field.bytes].reduce(hashedWhole, seed)) >>> 0
    }
    add(before, -1)
    add(after, 1)
  }
  return sum
}

/**
 * Covers the entries in the leaves of an R*Tree, whichever leaf they are in. A node has a 4-byte header that ends with its
 * number of entries, and each entry has an ID and coordinates. The `_rowid` table has each row's leaf and other columns.
 */
function treeSummand(db: DatabaseSync, { name, owner }: Shadow): Summand {
  const rows = `${owner}_rowid`
  // A Geopoly table declares no coordinates, and stores four.
  const declared = columnsOf(db, owner).length + 1 - columnsOf(db, rows).length
  const entryBytes = 8 + 4 * (declared > 0 ? declared : 4)
  const query = db.prepare(`SELECT nodeno FROM ${identifier(rows)} WHERE rowid = ?`)
  query.setReadBigInts(true)
  const leafOf = (id: bigint): unknown => query.get(id)?.['nodeno']
  const seed = hashedWhole(0, name)
  const sumOfNode = (key: Buffer, [, data]: Fields, findLeaf: typeof leafOf): number => {
    const count = data?.bytes.readUInt16BE(2) ?? 0
    if (data === undefined || count === 0 || findLeaf(data.bytes.readBigInt64BE(4)) !== key.readBigInt64BE()) return 0
    let sum = 0
    for (let at = 4; at < 4 + count * entryBytes; at += entryBytes)
      sum += hashedWhole(seed, data.bytes.subarray(at, at + entryBytes))
    return sum
  }
  return (changesOf) => {
    const changes = [...changesOf(rows)]
    const oldLeaves = new Map(
      changes.map(({ key, before }) => [key.readBigInt64BE(), before[1]?.bytes.readBigInt64BE()]),
    )
    const inserted = new Set(changes.filter(({ before }) => before.length === 0).map(({ key }) => key.readBigInt64BE()))
    const oldLeafOf = (id: bigint): unknown => (inserted.has(id) ? undefined : (oldLeaves.get(id) ?? leafOf(id)))
    let sum = sumOfValues(rows, changes, 2, Infinity)
    for (const { key, before, after } of changesOf(name))
      sum = (sum + sumOfNode(key, after, leafOf) - sumOfNode(key, before, oldLeafOf)) >>> 0
    return sum
  }
}

/** The values of a row. An update omits those that are unchanged. */
type Fields = readonly (Field | undefined)[]

interface Field {
  readonly type: number
  readonly bytes: Buffer
}

/** A row that was inserted, updated or deleted. Its first column is the primary key. */
interface RowChange {
  readonly key: Buffer
  readonly before: Fields
  readonly after: Fields
}

const [deleted, inserted] = [9, 18]
const [omitted, text, blob, nullValue] = [0, 3, 4, 5]

/** Reads the changeset of a session that is attached to one table. */
function* changesIn(changeset: Uint8Array): Generator<RowChange> {
  if (changeset.length === 0) return
  const bytes = Buffer.from(changeset.buffer, changeset.byteOffset, changeset.length)
  let at = 1
  const varint = (): number => {
    for (let value = 0; ;) {
      const byte = bytes.readUInt8(at++)
      value = value * 128 + (byte & 127)
      if (byte < 128) return value
    }
  }
  const field = (): Field | undefined => {
    const type = bytes.readUInt8(at++)
    if (type === omitted) return undefined
    const fixedLength = type === nullValue ? 0 : 8
    const length = type === text || type === blob ? varint() : fixedLength
    return { type, bytes: bytes.subarray(at, (at += length)) }
  }
  const length = varint()
  // The header goes on with a flag for each column, and the table's name.
  at = bytes.indexOf(0, at + length) + 1
  while (at < bytes.length) {
    const operation = bytes.readUInt8(at)
    at += 2
    const before = operation === inserted ? [] : Array.from({ length }, field)
    const after = operation === deleted ? [] : Array.from({ length }, field)
    yield { key: (before[0] ?? after[0])?.bytes ?? Buffer.alloc(0), before, after }
  }
}
