/**
 * A draft in SQLite. Reads, applied commands and the draft share the only connection that can write, so the draft's
 * changes lie on top of the applied ones, in the same transaction. The storage discards the draft before it uses the
 * connection for anything else.
 *
 * Keeping a run costs nothing: it only moves the mark to which `discard` returns. But SQLite can return only to a
 * savepoint, and cannot release the oldest of several. So the draft has a few _layers_, each of which begins with a
 * savepoint. Here, the runs 1 to 3 have been kept:
 *
 *     layer 0        layer 1        layer 2
 *     run 1, run 2   run 3, run 4   run 5
 *                         ^ kept
 *
 * `discard` rolls back to layer 1, repeats run 3 from the redo log, and releases all savepoints.
 *
 * @module
 */
import { assert, present, Queue } from '../../core/index.ts'
import type { Draft } from '../../machine/index.ts'
import type { RowSums } from './checksums/change-checksum.ts'
import { redoBytesMax, type RedoMark } from './redo-log.ts'

/** A point in the connection's open transaction. */
export interface ConnectionMark {
  readonly redo: RedoMark
  readonly sums: RowSums
  /** How often the connection had reloaded its schema and settings. */
  readonly reloadCount: number
}

/** What a draft needs of its connection. */
export interface DraftHost {
  readonly db: { readonly isTransaction: boolean }
  /** Whether a change has begun, and is neither kept nor undone. */
  readonly isChanging: boolean
  mark(): ConnectionMark
  /** Opens a savepoint, and a transaction if there is none. */
  openDraftSavepoint(name: string): void
  /** Undoes everything after the mark, and gives up the change in progress. `statements` do that in the database. */
  returnTo(mark: ConnectionMark, statements: readonly string[]): void
  /** Repeats the steps between two marks, after they were undone by `returnTo`. */
  repeatSteps(steps: readonly (() => void)[], end: ConnectionMark): void
  stepsBetween(start: ConnectionMark, end: ConnectionMark): readonly (() => void)[]
  execWithRedo(sql: string): void
  /** Marks the storage as failed, and returns the error to throw. */
  failStorage(error: unknown): Error
}

/** SQLite copies a page for each layer that writes to it, so a draft with many layers is better begun again. */
const layersMax = 8

interface Layer {
  readonly savepoint: string
  /** The point directly after the savepoint was opened. */
  readonly start: ConnectionMark
}

export class ConnectionDraft implements Draft {
  isOpen = true
  /** Whether `enter` is running. */
  isEntered = false
  private readonly host: DraftHost
  /** Is told the time of each run that is kept. */
  private readonly keptAt: (time: number) => void
  /** The point before the draft. */
  private readonly origin: ConnectionMark
  private readonly wasInTransaction: boolean
  private readonly layers: Layer[] = []
  /** The end of each run that is not kept yet, oldest first. */
  private readonly runEnds = new Queue<ConnectionMark>()
  /** The end of the applied state. Undefined until a run is kept. */
  private kept: ConnectionMark | undefined
  /** Whether a run was kept since the newest layer began. */
  private hasKeptSinceLayer = false

  constructor(host: DraftHost, keptAt: (time: number) => void) {
    this.host = host
    this.keptAt = keptAt
    this.origin = host.mark()
    this.wasInTransaction = host.db.isTransaction
    this.addLayer()
  }

  private addLayer(): void {
    const savepoint = `draft_${this.layers.length}`
    this.host.openDraftSavepoint(savepoint)
    this.layers.push({ savepoint, start: this.host.mark() })
    this.hasKeptSinceLayer = false
  }

  /** A layer for each log entry that is applied leaves `discard` little to repeat. */
  private get needsLayer(): boolean {
    return this.hasKeptSinceLayer && !this.host.isChanging
  }

  get canGrow(): boolean {
    return this.isOpen && !(this.needsLayer && this.layers.length >= layersMax)
  }

  /** `discard` may have to repeat a kept run, which it cannot if the redo log lacks its steps. */
  get canKeepRun(): boolean {
    const end = this.runEnds.first
    return this.isOpen && end !== undefined && end.redo.bytes <= redoBytesMax
  }

  enter(work: () => void): void {
    assert(this.isOpen, 'a discarded draft is not used again')
    if (this.needsLayer) this.addLayer()

    this.isEntered = true
    try {
      work()
    } finally {
      this.isEntered = false
    }
  }

  endRun(): void {
    this.runEnds.push(this.host.mark())
  }

  keepRun(time: number): void {
    this.kept = present(this.runEnds.shift(), 'the draft has a run')
    this.hasKeptSinceLayer = true
    this.keptAt(time)
  }

  discard(): void {
    if (!this.isOpen) return
    this.isOpen = false

    try {
      if (this.kept === undefined) this.undoAll()
      else this.undoAfter(this.kept)
    } catch (error) {
      // Even after a stack overflow, nobody knows which writes are left.
      throw this.host.failStorage(error)
    }
  }

  private undoAll(): void {
    // A transaction that began with the draft also ends with it. Left open, it would block checks and shrinking of the
    // database file until the next save, which may never come.
    const statements = this.wasInTransaction ? ['ROLLBACK TO draft_0', 'RELEASE draft_0'] : ['ROLLBACK']
    this.host.returnTo(this.origin, statements)
  }

  private undoAfter(kept: ConnectionMark): void {
    const { host } = this

    const hasLaterSteps = host.mark().redo.bytes > kept.redo.bytes
    if (hasLaterSteps) {
      const layer = this.layerAt(kept)
      const endsInLayer = layer.start.redo.steps < kept.redo.steps
      const keptSteps = endsInLayer ? host.stepsBetween(layer.start, kept) : []

      host.returnTo(layer.start, [`ROLLBACK TO ${layer.savepoint}`])
      if (endsInLayer) host.repeatSteps(keptSteps, kept)
    }

    host.execWithRedo('RELEASE draft_0')
  }

  /** Returns the newest layer that has nothing after the mark in front of it, apart from its own savepoint. */
  private layerAt({ redo }: ConnectionMark): Layer {
    const beginsInTime = ({ start }: Layer): boolean =>
      start.redo.steps <= redo.steps + 1 && start.redo.bytes <= redoBytesMax
    return present(this.layers.findLast(beginsInTime), 'a kept run lies in a layer')
  }
}
