import type { SessionState } from '../../sql/session.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import type { IndexHeader } from '../file/wal-index.ts'
import type { PendingCommits } from '../state/pending-commits.ts'
import { LocalDatabase, type Database } from './database.ts'
import { SqlConnection } from './sql-connection.ts'

/** Without `writesIndex`, each pending commit needs a connection, so their number is limited. */
export const pendingMaxWithoutIndex = 16

const settings = `PRAGMA writable_schema = ON; PRAGMA cache_size = -${32 * 1024}; PRAGMA writable_schema = RESET`

/** `db` is a new connection that cannot write. */
export function newReader(db: Database): SqlConnection {
  db.exec(settings)
  return new SqlConnection(db)
}

/** A reader that is not fit for a query must be replaced with a new one. */
export function isFit(reader: SqlConnection, wanted: SessionState['settings'], schemaId: number): boolean {
  return reader.canServe(wanted) && reader.canUseSchema(schemaId)
}

/**
 * The connections on which queries run, on the member's thread.
 * Each keeps a read transaction open for as long as its commit is wanted.
 *
 * A query must see the applied state, although the WAL may already have later commits. With `writesIndex`, one
 * connection is enough, because it can begin at any commit. Otherwise one has to begin before each commit.
 */
export class Readers {
  private readonly file: DatabaseFile
  private readonly pending: PendingCommits
  private readonly reading = new Map<IndexHeader, SqlConnection>()
  private idle: SqlConnection[] = []

  constructor(file: DatabaseFile, pending: PendingCommits) {
    this.file = file
    this.pending = pending
  }

  /** Without `writesIndex`, an earlier commit is out of reach once its connection was closed, or a checkpoint has passed it. */
  canSee(header: IndexHeader): boolean {
    const { file } = this
    if (file.canShow(header)) return true

    return !file.writesIndex && !file.isBehindCheckpoint(header) && this.readerAt(header) !== undefined
  }

  private readerAt(header: IndexHeader): SqlConnection | undefined {
    const reader = this.reading.get(header)
    return reader?.db.isOpen === true && reader.db.isTransaction ? reader : undefined
  }

  /** Returns a connection that sees this commit. See `DatabaseFile.beginRead` for `isWriting`, and for when there is none. */
  at(header: IndexHeader, isWriting: boolean): SqlConnection | undefined {
    const { file } = this
    const existing = this.readerAt(header)
    if (existing !== undefined) return existing

    for (const other of this.reading.keys())
      if (file.writesIndex || other === header || !this.pending.mayBecomeApplied(other)) this.endRead(other)

    const reader = this.takeIdle()
    this.reading.set(header, reader)
    if (!file.beginRead(reader.db, header, isWriting)) return undefined
    if (reader.tryAdvanceTo(header)) return reader

    reader.close()
    return this.at(header, isWriting)
  }

  /** Closes the connections on which earlier settings have left a trace that these settings or this schema cannot have. */
  closeUnfit(wanted: SessionState['settings'], schemaId: number): void {
    for (const reader of this.reading.values()) if (!isFit(reader, wanted, schemaId)) reader.close()
    for (const reader of this.idle) if (!isFit(reader, wanted, schemaId)) reader.close()
  }

  /** Whether this connection is one that `at` has returned. */
  has(reader: SqlConnection): boolean {
    return [...this.reading.values()].includes(reader)
  }

  /** Called before each of the member's transactions. */
  keepCurrentCommit(): void {
    if (!this.file.writesIndex) this.at(this.file.header, false)
  }

  private takeIdle(): SqlConnection {
    this.idle = this.idle.filter(({ db }) => db.isOpen)
    return this.idle.pop() ?? this.connect()
  }

  private connect(): SqlConnection {
    const db = this.file.connect({ readOnly: true })
    return newReader(new LocalDatabase(db))
  }

  private endRead(header: IndexHeader): void {
    const reader = this.reading.get(header)
    this.reading.delete(header)
    if (reader?.db.isOpen !== true) return

    reader.endRead()
    this.idle.push(reader)
  }

  endAll(): void {
    for (const header of this.reading.keys()) this.endRead(header)
  }
}
