/**
 * The one place that chooses between the two ways of replicating the database. The version of the machine says which is
 * in force: 1 replays statements, as release 0.3.0 does, and 2 replicates pages.
 *
 * @module
 */
import { existsSync, mkdtempSync, rmSync, statfsSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import type { Eventual } from '../platform/eventual.ts'
import { Malformed, present, type SnapshotSink, type SnapshotSource } from '../core/index.ts'
import { libsqlVersions, StorageFailure } from '../machine/index.ts'
import type { DatabaseStorage, DigestSource, ExtraSums, ExtraSumsKeeper, RecordingStorage } from '../machine/index.ts'
import type { Storage, StorageFiles, StorageOptions, StorageProgress, WriteRecorder } from '../machine/index.ts'
import type { QueryRequest, QueryResult, SqlAccess, WriteRequest, WriteResult } from '../replicate/admin/sql-access.ts'
import { hasMember } from '../runtime/index.ts'
import { databaseName } from '../sqlite/database-name.ts'
import { keepTemporaryFilesIn } from '../sqlite/files/temporary-directory.ts'
import type { SqlChange, SqlState } from '../sqlite/interactive/contract.ts'
import { failureOf, orFail } from '../sqlite/node-sqlite.ts'
import { runScriptIn } from '../sqlite/operator/write-script.ts'
import { PageStorage, type StatementOptions } from '../sqlite/pages/page-storage.ts'
import { IncomingSnapshot } from '../sqlite/pages/state/incoming-snapshot.ts'
import { ChangedOutside, createEmptyDatabase, hasPageFiles } from '../sqlite/pages/state/recovery.ts'
import { undoLogPath } from '../sqlite/pages/state/undo-log.ts'
import { readProgress, removeProgress, writeProgress } from './progress-file.ts'
import type { ReplayCode } from './replay-code.ts'

type ReplayStorage = InstanceType<ReplayCode['ReplayStorage']>

/** The replay's last save has this record, so that a member that crashes directly after it completes the switch. */
const switchRecord = 'switch to pages'

const damageAdvice =
  'If this member has peers, repair it with `repairFromPeers`. Otherwise restore the archive or a backup into an empty ' +
  'directory'

const noProgress: StorageProgress = { index: 0, records: new Map() }

/** One member's storage for a `libsql` machine. It passes each call to the storage of the current version. */
export class LibsqlStorage
  implements Storage<SqlState, never, never>, DatabaseStorage, RecordingStorage, ExtraSumsKeeper, SqlAccess
{
  readonly state: SqlState = {
    query: (sql, values, context) => this.current.state.query(sql, values, context),
    describe: (sql, context) => this.pages?.state.describe?.(sql, context),
    viewIfSlow: (statements, context) => this.pages?.state.viewIfSlow?.(statements, context),
    beginRead: (context) => this.pages?.state.beginRead?.(context),
    assess: (statements, context) => this.pages?.state.assess?.(statements, context) ?? 'short',
  }
  readonly files: StorageFiles | undefined
  readonly hasOtherLineEnds = false
  /** Set from the switch in the log until the database is converted, which needs Synod's records for the same index. */
  awaitsSaveAfterMigration = false
  private readonly options: StorageOptions
  private readonly replayCode: () => ReplayCode
  private readonly statementOptions: StatementOptions
  // At most one of these is set. A new member has neither until it learns the cluster's version.
  private pages: PageStorage | undefined
  private replay: ReplayStorage | undefined
  /** The last save, for as long as neither storage has one. */
  private earlyProgress: StorageProgress | undefined
  private incoming: IncomingSnapshot | undefined
  private isMigrating = false
  /** How many snapshots and operator's queries are reading the replay's database. */
  private replayReaders = 0
  /** In a simulation, the directory that holds the pages. */
  private temporaryDirectory: string | undefined
  private releaseTemporaryFiles: (() => void) | undefined

  constructor(options: StorageOptions, replayCode: () => ReplayCode, statementOptions: StatementOptions = {}) {
    this.options = options
    this.statementOptions = statementOptions
    this.replayCode = replayCode
    if (options.directory === undefined) return

    this.files = this.createFiles()
    try {
      this.releaseTemporaryFiles = keepTemporaryFilesIn(resolve(options.directory))
      this.openSaved()
    } catch (error) {
      this.close()
      throw this.explained(error)
    }
  }

  /** The path of the database. */
  private get path(): string {
    const { directory } = this.options
    if (directory !== undefined) return resolve(directory, databaseName)

    this.temporaryDirectory ??= mkdtempSync(join(placeForSimulation(), 'synod-'))
    return join(this.temporaryDirectory, databaseName)
  }

  private get current(): PageStorage | ReplayStorage {
    const current = this.pages ?? this.replay
    if (current === undefined) throw new Error('this member has no database yet, because it has never had a quorum')
    return current
  }

  // Opening

  private openSaved(): void {
    const { path } = this
    if (hasPageFiles(path)) return this.openPages(false)

    const progress = readProgress(path)
    if (progress?.isSwitching === true) return this.convert(progress)
    this.earlyProgress = progress ?? noProgress

    if (!hasContent(path) && !hasContent(`${path}-wal`)) return

    const hasLostUndoLog = hasMember(dirname(path)) && hasContent(path) && this.replayCode().hasOnlyUserTables(path)
    if (hasLostUndoLog) throw new ChangedOutside(`${undoLogPath(path)} is missing`)

    const saved = this.openReplay().files?.saved()
    if (saved !== undefined) this.earlyProgress = undefined
    if (saved?.records.has(switchRecord) === true) this.switchFiles()
  }

  private explained(error: unknown): StorageFailure {
    const { message, code } = failureOf(error)
    if (message.startsWith(`${databaseName} in `)) return failureOf(error)

    const remedy = code === 'corrupt' ? `. ${damageAdvice}` : ''
    return new StorageFailure(`${databaseName} in ${this.options.directory}: ${message}${remedy}`, {
      code,
      cause: error,
    })
  }

  private openReplay(): ReplayStorage {
    this.replay ??= new (this.replayCode().ReplayStorage)(this.options)
    return this.replay
  }

  private openPages(isNew: boolean): void {
    const { path, options } = this
    const isDurable = options.directory !== undefined
    this.pages = new PageStorage({ ...this.statementOptions, path, isDurable, isNew, log: options.log })
    this.earlyProgress = undefined
    removeProgress(path)
  }

  /** Closes the current storage, lets `createFiles` make those of a `PageStorage`, and opens that. */
  private replaceWithPages(createFiles: () => void): void {
    this.pages?.abandon()
    this.replay?.close()
    this.replay = undefined

    orFail(() => {
      createFiles()
      this.openPages(true)
    })
  }

  /** The cluster has had no command, so the database is empty, whichever version it has. */
  reset(version: number): void {
    if (this.pages !== undefined) return
    if (version === libsqlVersions.replay) return this.openReplay().reset()

    const progress = this.savedProgress() ?? noProgress
    this.replaceWithPages(() => createEmptyDatabase(this.path, progress))
  }

  // Saving

  private createFiles(): StorageFiles {
    const files = (): StorageFiles | undefined => (this.pages ?? this.replay)?.files

    return {
      saved: () => this.savedProgress(),
      save: (index, changes) => this.save(index, changes),
      isBusy: () => files()?.isBusy?.() === true,
      whenReady: (wake) => files()?.whenReady?.(wake),
      verify: () => files()?.verify?.(),
      sync: (done) => (this.earlyProgress === undefined ? files()?.sync(done) : done(this.syncEarlyProgress())),
    }
  }

  private savedProgress(): StorageProgress | undefined {
    const progress = this.earlyProgress ?? (this.pages ?? this.replay)?.files?.saved()
    return progress?.records.size === 0 ? undefined : progress
  }

  private save(index: number, changes: ReadonlyMap<string, string | undefined>): void {
    const { earlyProgress } = this
    if (this.pages !== undefined) return this.pages.files?.save(index, changes)

    // The replay's first save must have all records.
    const allChanges = new Map([...(earlyProgress?.records ?? []), ...changes])
    if (this.replay === undefined) {
      const records = new Map(
        [...allChanges].flatMap(([key, text]) => (text === undefined ? [] : [[key, text] as const])),
      )
      this.earlyProgress = { index, records }
      return
    }

    if (this.awaitsSaveAfterMigration) allChanges.set(switchRecord, '')
    this.replay.files?.save(index, allChanges)
    this.earlyProgress = undefined

    if (this.awaitsSaveAfterMigration) orFail(() => this.switchFiles())
    this.awaitsSaveAfterMigration = false
  }

  private syncEarlyProgress(): Error | undefined {
    try {
      writeProgress(this.path, { ...present(this.earlyProgress, 'no storage has saved'), isSwitching: false })
      return undefined
    } catch (error) {
      return failureOf(error)
    }
  }

  // The switch to pages

  /** Converting the database would break these reads. */
  get delaysMigration(): boolean {
    return this.replayReaders > 0
  }

  migrate(): void {
    this.isMigrating = true
  }

  /** The replay's files have the state after the switch, with its records. */
  private switchFiles(): void {
    const { path } = this
    const saved = present(this.savedProgress(), 'the replay has saved')
    const progress = {
      index: saved.index,
      records: new Map([...saved.records].filter(([key]) => key !== switchRecord)),
    }

    this.replay?.close()
    this.replay = undefined
    this.replayCode().settleDatabase(path)

    writeProgress(path, { ...progress, isSwitching: true })
    this.convert(progress)
  }

  private convert(progress: StorageProgress): void {
    const { verifyFile, convertToPages } = this.replayCode()

    this.replaceWithPages(() => {
      // The pages are about to get new checksums, and may be sent to all members. A simulated replay keeps no checksum.
      if (this.files !== undefined) verifyFile(this.path)
      convertToPages(this.path, progress)
    })
  }

  /** A simulated replay has its database in memory. */
  private switchInSimulation(): void {
    const source = this.current.snapshot()
    for (let chunk = source.next(); chunk !== undefined; chunk = source.next())
      writeFileSync(this.path, chunk, { flag: 'a' })
    source.close()

    this.convert(noProgress)
  }

  needsAllMigrations(): boolean {
    return false
  }

  refusalOfMigrations(): undefined {
    return undefined
  }

  // Changes

  get writeRecorder(): WriteRecorder | undefined {
    return (this.pages ?? this.replay)?.writeRecorder
  }

  apply(): never {
    if (this.replay !== undefined) this.replay.apply()
    throw new Error("this machine has no commands: use the client's `execute`, `batch` or `transaction`")
  }

  commit(): boolean {
    if (!this.isMigrating) return this.current.commit()

    this.isMigrating = false
    if (this.files === undefined) this.switchInSimulation()
    else this.awaitsSaveAfterMigration = true
    return true
  }

  rollback(): void {
    if (this.isMigrating) this.isMigrating = false
    else this.current.rollback()
  }

  get needsUpkeep(): boolean {
    return this.pages?.needsUpkeep === true
  }

  // Checksums. Pages need only one.

  digest(): DigestSource {
    return (this.pages ?? this.replay)?.digest() ?? { step: () => ({ sum: 0, length: 0 }) }
  }

  extraSums(): ExtraSums {
    return this.replay?.extraSums() ?? []
  }

  get lacksRunningSum(): boolean {
    return this.replay?.lacksRunningSum === true
  }

  resetRunningSum(): void {
    this.replay?.resetRunningSum()
  }

  // An operator's SQL

  async querySaved(request: QueryRequest, signal: AbortSignal): Promise<QueryResult> {
    const endRead = this.beginRead()
    try {
      return await this.current.querySaved(request, signal)
    } finally {
      endRead()
    }
  }

  writeIn(change: SqlChange, request: WriteRequest): Eventual<WriteResult> {
    return runScriptIn(change, request, this.replay === undefined)
  }

  // Snapshots

  snapshot(): SnapshotSource {
    return this.counted(this.current.snapshot())
  }

  compactedSnapshot(scratch: string): SnapshotSource {
    return this.counted(this.current.compactedSnapshot(scratch))
  }

  private counted(source: SnapshotSource): SnapshotSource {
    const endRead = this.beginRead()
    return {
      next: (isBorrowed) => source.next(isBorrowed),
      close: () => {
        endRead()
        source.close()
      },
    }
  }

  /** Returns a function that ends the read. It may be called more than once. */
  private beginRead(): () => void {
    let isCounted = this.replay !== undefined
    if (isCounted) this.replayReaders++

    return () => {
      if (isCounted) this.replayReaders--
      isCounted = false
    }
  }

  install(version: number, progress: StorageProgress): SnapshotSink {
    this.incoming?.abandon()
    if (version === libsqlVersions.pages) return this.installPages(progress)
    if (this.pages !== undefined) throw new Malformed('the snapshot is from before the switch to pages')

    const sink = this.openReplay().install(version, progress)
    return {
      ...sink,
      finish: () => {
        sink.finish()
        this.earlyProgress = undefined
      },
    }
  }

  private installPages(progress: StorageProgress): SnapshotSink {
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
    this.replay?.close()

    this.releaseTemporaryFiles?.()
    this.releaseTemporaryFiles = undefined
    if (this.temporaryDirectory !== undefined) rmSync(this.temporaryDirectory, { recursive: true, force: true })
  }
}

/** SQLite needs real files for a WAL, so a simulation uses some in memory. A container has only 64 MB for those. */
export function placeForSimulation(): string {
  const inMemory = '/dev/shm'
  if (!existsSync(inMemory)) return tmpdir()

  const { bavail: freeBlocks, bsize: blockBytes } = statfsSync(inMemory)
  return freeBlocks * blockBytes >= 2 ** 30 ? inMemory : tmpdir()
}

function hasContent(path: string): boolean {
  return (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 0
}
