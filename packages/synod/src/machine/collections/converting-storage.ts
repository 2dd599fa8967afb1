import type { SnapshotSink, SnapshotSource } from '../../core/index.ts'
import type { PlainStorage } from '../plain-storage.ts'
import type { RecordingStorage, WriteRecorder } from '../runs/write-recorder.ts'
import type { CommandContext, DigestSource, Storage } from '../storage.ts'
import type { TableStorage } from './table-storage.ts'

/**
 * The storage of a machine whose early versions have an immutable state (they are _plain_), and whose later ones have
 * tables. It forwards each call to whichever of the two storages is active, and switches when a migration or a snapshot
 * crosses that border. A command or a migration is _tentative_ until `commit` or `rollback` ends it.
 */
export class ConvertingStorage implements Storage<unknown, unknown, unknown, unknown>, RecordingStorage {
  private readonly plain: PlainStorage
  private readonly tables: TableStorage
  private readonly lastPlainVersion: number
  private active: PlainStorage | TableStorage
  /** Whether the tentative change is a migration from the immutable state to tables. */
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

  /** Only tables can record a command's writes for `execution: 'leader'`, so it is undefined at a plain version. */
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

    // Migrate to the last plain version, from there to the first one with tables, and then to the target.
    this.isConverting = true
    this.plain.migrate(this.lastPlainVersion, context)
    this.tables.adopt(this.plain.next, context)
    this.tables.migrate(version, context)
  }

  /** Keeps the tentative change. Returns false if the state is certainly unchanged. */
  commit(): boolean {
    if (this.isConverting) this.activate(this.tables)
    this.isConverting = false
    return this.active.commit()
  }

  rollback(): void {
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

  close(): void {}

  private storageOf(version: number): PlainStorage | TableStorage {
    return version <= this.lastPlainVersion ? this.plain : this.tables
  }

  private activate(storage: PlainStorage | TableStorage): void {
    this.active = storage

    // Frees the immutable state.
    if (storage === this.tables) this.plain.reset(this.lastPlainVersion)
  }
}
