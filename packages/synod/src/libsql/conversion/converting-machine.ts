/**
 * The machine for a history that may begin with the statements of release 0.3.0. It reads those, and converts its file
 * where the log has the switch to pages. Before that, it runs no query and makes no transaction.
 *
 * @module
 */
import { rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Malformed, present, type SnapshotSink, type SnapshotSource } from '../../core/index.ts'
import type { DigestSource, ExtraSums, ExtraSumsKeeper, StorageFiles } from '../../machine/index.ts'
import type { StorageProgress, WriteRecorder } from '../../machine/index.ts'
import { hasMember, syncDirectory } from '../../runtime/index.ts'
import { verifyFile } from '../../sqlite/commands/files/checked-file.ts'
import { orFail } from '../../sqlite/node-sqlite.ts'
import type { StatementOptions } from '../pages/page-storage.ts'
import { ChangedOutside } from '../pages/state/recovery.ts'
import { convertToPages, hasOnlyUserTables, settleDatabase } from '../replay/conversion.ts'
import { ReplayStorage } from '../replay/replay-storage.ts'
import { libsqlMachine, type LibsqlMachine } from '../storage/machine.ts'
import { readProgress, writeProgress } from '../storage/progress-file.ts'
import { LibsqlStorage } from '../storage/storage.ts'
import { catchUpMarker, hasContent, hasDatabase, waysToConvert } from './old-directory.ts'
import { libsqlVersions } from '../versions.ts'
import { undoLogPath } from '../../sqlite/files/page-files.ts'

/** The reader's last save has this record, so that a member that crashes directly after it completes the switch. */
const switchRecord = 'switch to pages'

export function convertingMachine(statementOptions?: StatementOptions): LibsqlMachine {
  const refusal = `the other members replicate statements, as Synod 0.3.0 does, which this release cannot do. ${waysToConvert}`
  return {
    ...libsqlMachine(statementOptions, ConvertingStorage),
    retired: { version: libsqlVersions.replay, refusal },
  }
}

class ConvertingStorage extends LibsqlStorage implements ExtraSumsKeeper {
  /** Set from the switch in the log until the database is converted, which needs Synod's records for the same index. */
  awaitsSaveAfterMigration = false
  /** Undefined once there are pages. */
  private reader: ReplayStorage | undefined
  private isMigrating = false
  /** The snapshots that are being read from the reader's database. */
  private readonly openSnapshots = new Set<SnapshotSource>()

  // Opening

  protected override openSaved(): void {
    super.openSaved()
    if (this.pages !== undefined) return

    const { path } = this
    const progress = readProgress(path)
    if (progress?.isSwitching === true) return this.convert(progress)
    if (!hasDatabase(path)) return

    const hasLostUndoLog = hasMember(dirname(path)) && hasContent(path) && hasOnlyUserTables(path)
    if (hasLostUndoLog) throw new ChangedOutside(`${undoLogPath(path)} is missing`)

    const saved = this.openReader().files?.saved()
    if (saved !== undefined) this.earlyProgress = undefined
    if (saved?.records.has(switchRecord) === true) this.switchFiles()
  }

  private openReader(): ReplayStorage {
    if (this.reader !== undefined) return this.reader

    // Without the marker, the next start would take a database that is created now for that of an unconverted cluster.
    const directory = present(this.options.directory, 'no simulation has a log of statements')
    orFail(() => {
      writeFileSync(join(directory, catchUpMarker), '', { mode: 0o600 })
      syncDirectory(directory)
    })

    this.reader = new ReplayStorage(this.options)
    return this.reader
  }

  private closeReader(): void {
    this.reader?.close()
    this.reader = undefined
  }

  protected override replaceWithPages(createFiles: () => void): void {
    this.closeReader()
    super.replaceWithPages(createFiles)
    orFail(() => rmSync(join(dirname(this.path), catchUpMarker), { force: true }))
  }

  override reset(version: number): void {
    if (version === libsqlVersions.pages) super.reset(version)
    else if (this.pages === undefined) this.openReader().reset()
  }

  override close(): void {
    this.closeReader()
    super.close()
  }

  // Saving

  protected override get databaseFiles(): StorageFiles | undefined {
    return (this.reader ?? this.pages)?.files
  }

  protected override save(index: number, changes: ReadonlyMap<string, string | undefined>): void {
    if (this.reader === undefined) return super.save(index, changes)

    // The reader's first save must have all records.
    const allChanges = new Map([...(this.earlyProgress?.records ?? []), ...changes])
    if (this.awaitsSaveAfterMigration) allChanges.set(switchRecord, '')
    this.reader.files?.save(index, allChanges)
    this.earlyProgress = undefined

    if (this.awaitsSaveAfterMigration) orFail(() => this.switchFiles())
    this.awaitsSaveAfterMigration = false
  }

  // The switch to pages

  /** Converting the database would break the snapshots. */
  get delaysMigration(): boolean {
    return this.openSnapshots.size > 0
  }

  override migrate(): void {
    this.isMigrating = true
  }

  /** The reader's files have the state after the switch, with its records. */
  private switchFiles(): void {
    const { path } = this
    const saved = present(this.savedProgress(), 'the reader has saved')
    const progress = {
      index: saved.index,
      records: new Map([...saved.records].filter(([key]) => key !== switchRecord)),
    }

    this.closeReader()
    settleDatabase(path)

    writeProgress(path, { ...progress, isSwitching: true })
    this.convert(progress)
  }

  private convert(progress: StorageProgress): void {
    this.replaceWithPages(() => {
      // The pages are about to get new checksums, and may be sent to all members.
      verifyFile(this.path)
      convertToPages(this.path, progress)
    })
  }

  // The log

  override get writeRecorder(): WriteRecorder | undefined {
    return (this.reader ?? this.pages)?.writeRecorder
  }

  override apply(): never {
    return this.reader?.apply() ?? super.apply()
  }

  override commit(): boolean {
    if (!this.isMigrating) return this.reader?.commit() ?? super.commit()

    this.isMigrating = false
    this.awaitsSaveAfterMigration = true
    return true
  }

  override rollback(): void {
    if (this.isMigrating) this.isMigrating = false
    else if (this.reader === undefined) super.rollback()
    else this.reader.rollback()
  }

  // Checksums. Pages need only one.

  override digest(): DigestSource {
    return this.reader?.digest() ?? super.digest()
  }

  extraSums(): ExtraSums {
    return this.reader?.extraSums() ?? []
  }

  get lacksRunningSum(): boolean {
    return this.reader?.lacksRunningSum === true
  }

  resetRunningSum(): void {
    this.reader?.resetRunningSum()
  }

  // Snapshots

  override snapshot(): SnapshotSource {
    return this.reader === undefined ? super.snapshot() : this.tracked(this.reader.snapshot())
  }

  override compactedSnapshot(scratch: string): SnapshotSource {
    const { reader } = this
    return reader === undefined ? super.compactedSnapshot(scratch) : this.tracked(reader.compactedSnapshot(scratch))
  }

  private tracked(source: SnapshotSource): SnapshotSource {
    this.openSnapshots.add(source)
    return {
      next: (isBorrowed) => source.next(isBorrowed),
      close: () => {
        this.openSnapshots.delete(source)
        source.close()
      },
    }
  }

  override install(version: number, progress: StorageProgress): SnapshotSink {
    if (version === libsqlVersions.pages) return super.install(version, progress)
    if (this.pages !== undefined) throw new Malformed('the snapshot is from before the switch to pages')

    const sink = this.openReader().install(version, progress)
    return {
      ...sink,
      finish: () => {
        sink.finish()
        this.earlyProgress = undefined
      },
    }
  }
}
