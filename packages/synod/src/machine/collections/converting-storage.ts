import type { SnapshotSink, SnapshotSource } from '../../core/index.ts'
import type { PlainStorage } from '../plain/plain-storage.ts'
import type { RecordingStorage, WriteRecorder } from '../runs/write-recorder.ts'
import type { CommandContext } from '../contract/command-context.ts'
import type { DigestSource, Storage } from '../contract/storage.ts'
import type { TableStorage } from './table-storage.ts'

/**
 * The storage of a machine that has changed its kind. Its early versions are _plain_, which means that their state is
 * one immutable value, and its later versions have tables. This class holds one storage of each kind, and forwards each
 * call to the active one. It switches when a migration or a snapshot brings a version of the other kind.
 */
export class ConvertingStorage implements Storage<unknown, unknown, unknown, unknown>, RecordingStorage {
  private readonly plain: PlainStorage
  private readonly tables: TableStorage
  private readonly lastPlainVersion: number
  private active: PlainStorage | TableStorage
  /** Whether the tentative change is a migration from plain to tables. `plain` stays active until it is committed. */
  private isConverting = false

  constructor(plain: PlainStorage, tables: TableStorage, lastPlainVersion: number) {
    this.plain = plain
    this.active = plain
    this.tables = tables
    this.lastPlainVersion = lastPlainVersion
  }

  get state(): unknown {
    return this.active.state
  }

  /** Only the tables have a recorder. */
  get writeRecorder(): WriteRecorder | undefined {
    return this.active === this.tables ? this.tables.writeRecorder : undefined
  }

  apply(command: unknown, context: CommandContext<unknown>): unknown {
    return this.active.apply(command, context)
  }

  migrate(version: number, context: CommandContext<unknown>): void {
    if (this.active === this.storageOf(version)) {
      this.active.migrate(version, context)
      return
    }

    // The conversion has three steps: up to the last plain version, from there into the first version with tables, and
    // on to `version`.
    this.isConverting = true
    this.plain.migrate(this.lastPlainVersion, context)
    const tentativePlainState = this.plain.next
    this.tables.adopt(tentativePlainState, context)
    this.tables.migrate(version, context)
  }

  /** Keeps the tentative change. Returns false if the state is certainly unchanged. */
  commit(): boolean {
    if (this.isConverting) this.activate(this.tables)
    this.isConverting = false
    return this.active.commit()
  }

  rollback(): void {
    // A conversion has changed both storages. The last line rolls back the plain one, which is still active.
    if (this.isConverting) this.tables.rollback()
    this.isConverting = false
    this.active.rollback()
  }

  reset(version: number): void {
    this.activate(this.storageOf(version))
    this.active.reset(version)
  }

  digest(): DigestSource {
    return this.active.digest()
  }

  snapshot(): SnapshotSource {
    return this.active.snapshot()
  }

  /** Returns a sink for a snapshot of this version. The active storage changes only once the snapshot is complete. */
  install(version: number): SnapshotSink {
    const storage = this.storageOf(version)
    const sink = storage.install(version)
    return {
      write: (bytes) => sink.write(bytes),
      prepare: () => sink.prepare?.() === true,
      finish: () => {
        sink.finish()
        this.activate(storage)
      },
    }
  }

  /** Both storages are in memory, so there is nothing to release. */
  close(): void {}

  private storageOf(version: number): PlainStorage | TableStorage {
    return version <= this.lastPlainVersion ? this.plain : this.tables
  }

  private activate(storage: PlainStorage | TableStorage): void {
    this.active = storage

    // The plain state is no longer needed. Resetting it frees its memory.
    if (storage === this.tables) this.plain.reset(this.lastPlainVersion)
  }
}
