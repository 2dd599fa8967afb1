import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { present, type Logger, type SnapshotSink, type SnapshotSource } from 'synod/internal/core'
import { LibsqlStorage } from '../../../../packages/synod/src/libsql/storage/storage.ts'
import { standaloneRules } from 'synod/internal/machine'
import type { ChangeInputs, Draft, PageWrites, StorageFiles, WriteRecorder } from 'synod/internal/machine'
import { Writes } from '../../../../packages/synod/src/machine/runs/writes.ts'
import { immediately } from '../../../../packages/synod/src/platform/eventual.ts'
import { databaseName } from '../../../../packages/synod/src/sqlite/database-name.ts'
import { SqlError, type SqlContext } from '../../../../packages/synod/src/libsql/sql/contract.ts'
import { SqlSession } from '../../../../packages/synod/src/libsql/sql/session.ts'
import type { PageChange } from '../../../../packages/synod/src/libsql/pages/page-change.ts'
import type { PageStorage, StatementOptions } from '../../../../packages/synod/src/libsql/pages/page-storage.ts'
import { encodeSnapshotHeader } from '../../../../packages/synod/src/libsql/pages/state/snapshot-header.ts'
import { SnapshotHeaderReader } from '../../../../packages/synod/src/libsql/pages/state/snapshot-header.ts'
import { libsqlVersions } from '../../../../packages/synod/src/libsql/versions.ts'

export interface Run {
  readonly type: 'run'
  readonly stamp: number
  readonly pages: PageWrites | undefined
}

export interface Part {
  readonly type: 'part'
  readonly stamp: number
  readonly bytes: Uint8Array
}

export type Entry = Run | Part

interface DriverParts {
  readonly directory: string
  readonly open: () => LibsqlStorage
  /** Returns a number that no other run of the cluster has. */
  readonly nextStamp: () => number
}

/** The time of all transactions. */
const now = Date.UTC(2030, 0, 2, 3, 4, 5)

/** Makes the calls to one member's storage that its machine would make. The owner carries the log's entries. */
export class StorageDriver {
  readonly directory: string
  /** The path of the database. */
  readonly path: string
  /** The number of entries that are applied. */
  index = 0
  /** The runs in the draft, oldest first. */
  pending: Run[] = []
  private readonly parts: DriverParts
  private opened: LibsqlStorage | undefined
  private draft: Draft | undefined

  constructor(parts: DriverParts) {
    this.parts = parts
    this.directory = parts.directory
    this.path = join(parts.directory, databaseName)
  }

  /** Opens the storage from its files alone. */
  start(): void {
    // A member does this before it opens its storage.
    for (const name of readdirSync(this.directory)) if (name.endsWith('-aside')) rmSync(join(this.directory, name))

    this.opened = this.parts.open()
    this.opened.reset(libsqlVersions.pages)

    this.index = this.files.saved()?.index ?? 0
    this.forgetDraft()
  }

  /** Closes the files as the end of the process would. No caller in the product needs that, so the way to it is private. */
  crash(): void {
    this.opened?.['pages']?.abandon()
    this.opened?.close()
  }

  stop(): void {
    this.save()
    this.storage.close()
  }

  /** Stops the member, and returns its database file. */
  finalBytes(): Buffer {
    this.stop()
    return readFileSync(this.path)
  }

  get storage(): LibsqlStorage {
    return present(this.opened, 'the member has started')
  }

  /** For a look at the inner state. */
  get pageStorage(): PageStorage {
    return present(this.storage['pages'], 'the member has a database')
  }

  get files(): StorageFiles {
    return present(this.storage.files, 'the storage has a directory')
  }

  get recorder(): WriteRecorder {
    return present(this.storage.writeRecorder, 'the storage has a version')
  }

  get pages(): NonNullable<WriteRecorder['pages']> {
    return present(this.recorder.pages, 'the storage replicates pages')
  }

  // Making runs

  enter<Result>(work: () => Result): Result {
    const results: Result[] = []
    this.draft ??= this.recorder.openDraft()
    this.draft.enter(() => results.push(work()))
    return results[0] as Result
  }

  begin(mayBeSlow = false, otherInputs: Partial<ChangeInputs> = {}): PageChange {
    let seeds = 0
    const inputs = { now, seed: () => `seed-${++seeds}`, mayBeSlow, ...otherInputs }
    return this.enter(() => this.recorder.beginChange?.(inputs, new Writes()) as PageChange)
  }

  /** Turns the open change into a run. If this throws, the change is still open. */
  finish(change: PageChange): Run {
    return this.enter(() => {
      change.finish()
      const { pages } = change

      this.storage.commit()
      return this.endRun(pages)
    })
  }

  /** Undoes the open change, and makes a run without pages. */
  rollBack(): Run {
    return this.enter(() => {
      this.storage.rollback()
      return this.endRun(undefined)
    })
  }

  /** Undoes the open change without a run, as before its repetition on a thread. */
  dropChange(): void {
    this.enter(() => this.storage.rollback())
  }

  private endRun(pages: PageWrites | undefined): Run {
    const run = { type: 'run', stamp: this.parts.nextStamp(), pages } as const
    this.draft?.endRun()
    this.pending.push(run)
    return run
  }

  /** Makes a pending commit of these statements, and returns the entries for the log. Throws if one fails. */
  propose(statements: string | readonly string[], context: SqlContext = contextOf()): Entry[] {
    const change = this.begin()
    for (const sql of [statements].flat()) {
      const outcome = immediately(this.enter(() => change.execute(sql, [], context)))
      if (outcome.type === 'failure') throw new SqlError(outcome)
    }

    const run = this.finish(change)
    const parts = Array.from({ length: run.pages?.parts ?? 0 }, (_, position) => this.partOf(run, position))
    return [...parts, run]
  }

  partOf({ stamp }: Run, position: number): Part {
    return { type: 'part', stamp, bytes: this.pages.partAt(position) }
  }

  /** Whether the storage has discarded the draft by itself. */
  get hasLostDraft(): boolean {
    return this.draft?.canGrow === false
  }

  /** Undoes the pending commits. */
  discard(): void {
    this.draft?.discard()
    this.forgetDraft()
  }

  private forgetDraft(): void {
    this.draft = undefined
    this.pending = []
  }

  // Applying the log

  /** No statement may be running on a thread, unless the draft has these runs. */
  apply(entries: readonly Entry[]): void {
    for (const entry of entries) {
      while (this.prepare(entry));

      if (entry.type === 'part') this.pages.stage(entry.stamp, entry.bytes)
      else if (this.canKeep(entry)) this.keep()
      else this.replay(entry)
      this.index++
    }
  }

  /** Does one step of the work for another member's large run. Returns true if more is left. */
  prepare(entry: Entry): boolean {
    const isLarge = entry.type === 'run' && entry.pages !== undefined && entry.pages.parts > 0
    if (!isLarge || this.canKeep(entry)) return false

    this.forgetDraft()
    return this.pages.prepareStaged()
  }

  /** Whether applying this entry leaves the draft in place. */
  keepsDraft(entry: Entry): boolean {
    return entry.type === 'part' || this.canKeep(entry)
  }

  private canKeep(entry: Entry): boolean {
    return entry === this.pending[0] && this.draft?.canKeepRun === true
  }

  private keep(): void {
    this.pending.shift()
    this.draft?.keepRun(now)
  }

  /** Makes the file one that a conversion has left, of which the other members have other bytes. */
  markUnshared(): void {
    this.discard()
    this.save()

    const reader = new SnapshotHeaderReader()
    const pages = chunksOf(this.storage.snapshot()).map((chunk) => reader.read(chunk))
    const header = encodeSnapshotHeader({ ...present(reader.header, 'a snapshot has a header'), isShared: false })
    this.install([header, ...pages], this.index)
  }

  private replay({ pages }: Run): void {
    if (pages === undefined) this.recorder.replay('', { now, random: Math.random })
    else this.pages.replay(pages)

    this.storage.commit()
    this.forgetDraft()
  }

  // Saving

  save(): void {
    this.files.save(this.index, recordsAt(this.index))
  }

  /** Lets the member idle for long enough to ask for a checkpoint. */
  idle(): void {
    for (let tick = 0; tick < 21; tick++) this.files.verify?.()
  }

  receive(chunks: readonly Uint8Array[], index: number): SnapshotSink {
    const sink = this.storage.install(libsqlVersions.pages, { index, records: recordsAt(index) })
    for (const chunk of chunks) sink.write(chunk)
    return sink
  }

  install(chunks: readonly Uint8Array[], index: number, sink: SnapshotSink = this.receive(chunks, index)): void {
    this.discard()
    sink.finish()
    this.index = index
  }
}

export function openStorage(directory: string, log: Logger, limits: StatementOptions): LibsqlStorage {
  const options = { directory, isByzantine: false, checksum: crc32, rules: standaloneRules, log }
  return new LibsqlStorage(options, limits).open()
}

export function contextOf(session: SqlSession = new SqlSession(), isAutocommit = false): SqlContext {
  return { session, hasForeignKeys: true, isAutocommit }
}

/** Stands for Synod's own records at a log index. */
export function recordsAt(index: number): Map<string, string> {
  return new Map([['applied', String(index)]])
}

/** Reads the rest of a snapshot, and closes it. */
export function chunksOf(source: SnapshotSource): Uint8Array[] {
  const chunks: Uint8Array[] = []
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) chunks.push(Uint8Array.from(chunk))

  source.close()
  return chunks
}
