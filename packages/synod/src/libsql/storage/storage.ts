import { existsSync, mkdtempSync, rmSync, statfsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { assert, present, type SnapshotSink, type SnapshotSource } from '../../core/index.ts'
import { StorageFailure } from '../../machine/index.ts'
import type { DatabaseStorage, DigestSource, RecordingStorage } from '../../machine/index.ts'
import type { Storage, StorageFiles, StorageOptions, StorageProgress, WriteRecorder } from '../../machine/index.ts'
import type { QueryRequest, QueryResult, SqlAccess } from '../../replicate/admin/sql-access.ts'
import { databaseName } from '../../sqlite/database-name.ts'
import type { SqlState } from '../sql/contract.ts'
import { failureOf, orFail } from '../../sqlite/node-sqlite.ts'
import { PageStorage, type StatementOptions } from '../pages/page-storage.ts'
import { IncomingSnapshot } from '../pages/state/incoming-snapshot.ts'
import { createEmptyDatabase } from '../pages/state/recovery.ts'
import { readProgress, removeProgress, writeProgress } from './progress-file.ts'
import { hasPageFiles } from '../../sqlite/files/page-files.ts'

const damageAdvice =
  'If this member has peers, repair it with `repairFromPeers`. Otherwise restore the archive or a backup into an empty ' +
  'directory'

const noProgress: StorageProgress = { index: 0, records: new Map() }

/**
 * One member's storage for a `libsql` machine. It passes each call to a `PageStorage`, which it replaces when a snapshot
 * arrives. A new member has none until it learns the cluster's version.
 */
export class LibsqlStorage implements Storage<SqlState, never, never>, DatabaseStorage, RecordingStorage, SqlAccess {
  readonly state: SqlState = {
    query: (sql, values, context) => this.current.state.query(sql, values, context),
    describe: (sql, context) => this.pages?.state.describe?.(sql, context),
    openView: (context, isTransaction) => this.current.state.openView(context, isTransaction),
    assess: (statements, context) => this.pages?.state.assess?.(statements, context) ?? 'short',
    inProgress: () => this.pages?.state.inProgress?.(),
  }
  readonly files: StorageFiles | undefined
  readonly hasOtherLineEnds = false
  protected readonly options: StorageOptions
  protected pages: PageStorage | undefined
  /** The last save, for as long as no database has one. */
  protected earlyProgress: StorageProgress | undefined
  private readonly statementOptions: StatementOptions
  private incoming: IncomingSnapshot | undefined
  /** In a simulation, the directory that holds the pages. */
  private temporaryDirectory: string | undefined

  /** `open` must follow. */
  constructor(options: StorageOptions, statementOptions: StatementOptions = {}) {
    this.options = options
    this.statementOptions = statementOptions
    if (options.directory !== undefined) this.files = this.createFiles()
  }

  /** The path of the database. */
  protected get path(): string {
    const { directory } = this.options
    if (directory !== undefined) return resolve(directory, databaseName)

    this.temporaryDirectory ??= mkdtempSync(join(placeForSimulation(), 'synod-'))
    return join(this.temporaryDirectory, databaseName)
  }

  private get current(): PageStorage {
    if (this.pages === undefined) throw new Error('this member has no database yet, because it has never had a quorum')
    return this.pages
  }

  // Opening

  open(): this {
    const { directory } = this.options
    if (directory === undefined) return this

    try {
      this.openSaved()
      return this
    } catch (error) {
      this.close()
      throw openingFailure(error, directory)
    }
  }

  protected openSaved(): void {
    if (hasPageFiles(this.path)) this.openPages(false)
    else this.earlyProgress = readProgress(this.path) ?? noProgress
  }

  private openPages(isNew: boolean): void {
    const { path, options } = this
    const isDurable = options.directory !== undefined
    this.pages = new PageStorage({ ...this.statementOptions, path, isDurable, isNew, log: options.log })
    this.earlyProgress = undefined
    removeProgress(path)
  }

  /** Closes the current database, lets `createFiles` make the files of another, and opens that. */
  protected replaceWithPages(createFiles: () => void): void {
    this.pages?.abandon()

    orFail(() => {
      createFiles()
      this.openPages(true)
    })
  }

  /** The cluster has had no command, so the database is empty. */
  reset(_version: number): void {
    if (this.pages !== undefined) return

    const progress = this.savedProgress() ?? noProgress
    this.replaceWithPages(() => createEmptyDatabase(this.path, progress))
  }

  // Saving

  protected get databaseFiles(): StorageFiles | undefined {
    return this.pages?.files
  }

  private createFiles(): StorageFiles {
    return {
      saved: () => this.savedProgress(),
      save: (index, changes) => this.save(index, changes),
      isBusy: () => this.databaseFiles?.isBusy?.() === true,
      whenReady: (wake) => this.databaseFiles?.whenReady?.(wake),
      verify: () => this.databaseFiles?.verify?.(),
      sync: (done) =>
        this.earlyProgress === undefined ? this.databaseFiles?.sync(done) : done(this.syncEarlyProgress()),
    }
  }

  protected savedProgress(): StorageProgress | undefined {
    const progress = this.earlyProgress ?? this.databaseFiles?.saved()
    return progress?.records.size === 0 ? undefined : progress
  }

  protected save(index: number, changes: ReadonlyMap<string, string | undefined>): void {
    if (this.pages !== undefined) return this.pages.files?.save(index, changes)

    const records = new Map(this.earlyProgress?.records)
    for (const [key, text] of changes) {
      if (text === undefined) records.delete(key)
      else records.set(key, text)
    }
    this.earlyProgress = { index, records }
  }

  private syncEarlyProgress(): Error | undefined {
    try {
      writeProgress(this.path, { ...present(this.earlyProgress, 'no storage has saved'), isSwitching: false })
      return undefined
    } catch (error) {
      return failureOf(error)
    }
  }

  // Changes

  get writeRecorder(): WriteRecorder | undefined {
    return this.pages?.writeRecorder
  }

  apply(): never {
    throw new Error("this machine has no commands: use the client's `execute`, `batch` or `transaction`")
  }

  migrate(): void {
    assert(false, 'a machine with one version is never migrated')
  }

  refusalOfMigrations(): undefined {
    return undefined
  }

  commit(): boolean {
    return this.current.commit()
  }

  rollback(): void {
    this.current.rollback()
  }

  get needsUpkeep(): boolean {
    return this.pages?.needsUpkeep === true
  }

  digest(): DigestSource {
    return this.pages?.digest() ?? { step: () => ({ sum: 0, length: 0 }) }
  }

  // An operator's SQL

  async querySaved(request: QueryRequest, signal: AbortSignal): Promise<QueryResult> {
    return this.current.querySaved(request, signal)
  }

  // Snapshots

  snapshot(): SnapshotSource {
    return this.current.snapshot()
  }

  compactedSnapshot(scratch: string): SnapshotSource {
    return this.current.compactedSnapshot(scratch)
  }

  install(_version: number, progress: StorageProgress): SnapshotSink {
    this.incoming?.abandon()
    const incoming = orFail(() => new IncomingSnapshot(this.path, this.files !== undefined))
    this.incoming = incoming

    return {
      write: (bytes) => incoming.write(bytes),
      prepare: () => incoming.prepare(),
      finish: () => {
        incoming.check()
        this.replaceWithPages(() => incoming.replaceDatabase(progress))
      },
    }
  }

  close(): void {
    this.incoming?.abandon()
    this.pages?.close()

    if (this.temporaryDirectory !== undefined) rmSync(this.temporaryDirectory, { recursive: true, force: true })
  }
}

/** Adds the place of the database to an error, and what to do about damage. */
export function openingFailure(error: unknown, directory: string): StorageFailure {
  const { message, code } = failureOf(error)
  if (message.startsWith(`${databaseName} in `)) return failureOf(error)

  const remedy = code === 'corrupt' ? `. ${damageAdvice}` : ''
  return new StorageFailure(`${databaseName} in ${directory}: ${message}${remedy}`, { code, cause: error })
}

/** Threads need real files, so a simulation uses some in memory. A container has only 64 MB for those. */
export function placeForSimulation(): string {
  const inMemory = '/dev/shm'
  if (!existsSync(inMemory)) return tmpdir()

  const { bavail: freeBlocks, bsize: blockBytes } = statfsSync(inMemory)
  return freeBlocks * blockBytes >= 2 ** 30 ? inMemory : tmpdir()
}
