/**
 * Checks the tables from which a transaction may have copied rows, before it is proposed. SQLite does not check the pages
 * that it reads, so a rebuild of a table would otherwise give one disk's damage a valid checksum on all members.
 *
 * Which pages SQLite has read is unknown. So this reads whole tables, but only those that are small beside the
 * transaction. A small write to a large table is not delayed, and not covered.
 *
 * @module
 */
import { setImmediate as nextTick } from 'node:timers/promises'
import type { Eventual } from '../../platform/eventual.ts'
import { orFail } from '../../sqlite/node-sqlite.ts'
import type { DatabaseFile } from './file/database-file.ts'
import { readTree, type PageSource } from './file/b-tree.ts'
import { freePagesIn, newImage, usableBytesIn } from './file/page.ts'
import type { Plans } from './sql/plans.ts'
import type { Statement } from './sql/statement.ts'
import type { TableTrees } from './sql/table-trees.ts'
import type { PendingCommits } from './state/pending-commits.ts'

/** Checking this many pages costs about as much as writing and replicating one. */
const checkedPerWritten = 32
/** One step takes a few milliseconds. */
const pagesPerStep = 1024

interface SourceCheckParts {
  readonly file: DatabaseFile
  readonly pending: PendingCommits
  readonly plans: Plans
}

/** One transaction's check. It must be complete before the commit is captured, because it reads the earlier state. */
export class SourceCheck {
  private readonly parts: SourceCheckParts
  /** The tables and other objects in the statements that may have copied rows. */
  private readonly names = new Set<string>()
  /** The schema before the transaction. Undefined until one of those statements, and if SQLite cannot read it. */
  private trees: TableTrees | undefined
  private hasSchemaStatement = false

  constructor(parts: SourceCheckParts) {
    this.parts = parts
  }

  /** Called before each statement. */
  note(statement: Statement): void {
    this.hasSchemaStatement ||= statement.kind === 'schema'
    if (!this.mayCopyRows(statement)) return

    const trees = this.trees ?? this.parts.plans.trees
    this.trees = trees
    if (trees === undefined) return

    // REINDEX without a name, or with that of a collation, may read every table.
    const names = trees.objectsAmong(statement.names)
    const readsAll = statement.verb === 'REINDEX' && trees.rootsFor(names).length === 0
    for (const name of readsAll ? trees.tables : names) this.names.add(name)
  }

  private mayCopyRows(statement: Statement): boolean {
    if (statement.kind === 'schema') return true

    // A write without either of these reads little besides the pages that it changes.
    const { select, fullTextCommand } = statement.mentions
    if (statement.kind !== 'write' || !(select || fullTextCommand)) return false

    // Plans know neither the transaction's own tables nor temporary ones. For those they have no functions.
    if (this.hasSchemaStatement) return true
    const { isShort, functions } = this.parts.plans.of(statement, true)
    return !isShort || functions === undefined
  }

  /**
   * Called once SQLite has committed. Throws if a page is damaged. With `isStopped`, a long check lets the member do other
   * work in between, until that returns true.
   */
  run(isStopped: (() => boolean) | undefined): Eventual<void> {
    if (this.trees === undefined) return undefined
    const reads = this.readSources(this.trees)

    while (this.step(reads)) if (isStopped !== undefined) return this.continueInSteps(reads, isStopped)
    return undefined
  }

  private async continueInSteps(reads: Iterator<void>, isStopped: () => boolean): Promise<void> {
    do await nextTick()
    while (!isStopped() && this.parts.file.isOpen && this.step(reads))
  }

  /** Returns true if more is left. */
  private step(reads: Iterator<void>): boolean {
    const readSome = (): boolean => {
      for (let page = 0; page < pagesPerStep; page++) if (reads.next().done === true) return false
      return true
    }
    return orFail(() => this.parts.file.readingAhead(readSome))
  }

  private *readSources(trees: TableTrees): Generator<void, void> {
    const { file, pending } = this.parts
    const after = file.peekCommits()
    if (after.frames === 0) return

    const image = newImage()
    const read = (page: number): Uint8Array => pending.readNewest(page, image)
    const firstPage = read(1)
    const source: PageSource = { pageCount: pending.pageCount, usableBytes: usableBytesIn(firstPage), read }

    // A rebuild that leaves out most of the data still frees the whole old table, for which SQLite reads that too.
    const usedBefore = source.pageCount - freePagesIn(firstPage)
    const usedAfter = after.pageCount - freePagesIn(after.firstPage ?? firstPage)
    const pagesMax = checkedPerWritten * after.frames + Math.max(0, usedBefore - usedAfter)

    for (const root of trees.rootsFor(this.names)) yield* readTree(source, root, pagesMax)
  }
}
