import { recognizeInAllCopies } from '../../core/index.ts'
import type { Handlers } from '../declared/handlers.ts'
import type { PlainMachine } from '../plain/plain-machine.ts'
import type { Storage, StorageMachine, StorageOptions } from '../contract/storage.ts'
import { ConvertingStorage } from './converting-storage.ts'
import { TableStorage, type TablesDefinition } from './table-storage.ts'

// A machine keeps all its versions, because a member may have to replay old commands with old code. The earliest
// versions may be _plain_: their state is one immutable value instead of tables.

/** One version of the machine that has tables, with the user's functions and the texts of those functions. */
export type TablesVersion = TablesDefinition & {
  /** The text of the user's code. A member compares it to notice that the code has changed. */
  readonly source: string
}

/** The result of `collections`: all versions of the machine, oldest first. */
export class TablesMachine implements StorageMachine<unknown, unknown, unknown, unknown> {
  static {
    recognizeInAllCopies(this, 'TablesMachine')
  }

  /** The numbers of all versions: first the plain ones, and then those with tables. */
  readonly versions: readonly number[]
  /** The plain versions. There may be none. */
  readonly plain: PlainMachine
  readonly tablesVersions: readonly TablesVersion[]
  /** The declared commands and queries of the newest version. Undefined if it has an `apply` function instead. */
  readonly handlers: Handlers | undefined

  constructor(plain: PlainMachine, tablesVersions: readonly TablesVersion[], handlers: Handlers | undefined) {
    this.handlers = handlers
    this.plain = plain
    this.tablesVersions = tablesVersions
    this.versions = [...plain.versions, ...tablesVersions.map(({ version }) => version)]
  }

  /** Returns the text of this version's code. */
  sourceOf(version: number): string {
    const found = this.findTablesVersion(version)
    return found === undefined ? this.plain.sourceOf(version) : found.source
  }

  /** Returns the text of this version's `migrate`. */
  migrationOf(version: number): string | undefined {
    return this.findTablesVersion(version)?.migration ?? this.plain.migrationOf(version)
  }

  /** Names the kind of storage that this version uses. */
  kindOf(version: number): string {
    return this.plain.versions.includes(version) ? this.plain.kindOf() : 'collections'
  }

  open(options: StorageOptions): Storage<unknown, unknown, unknown, unknown> {
    const tables = new TableStorage(this.tablesVersions, options)
    const lastPlainVersion = this.plain.versions.at(-1)
    if (lastPlainVersion === undefined) return tables

    // This uses the plain storage up to `lastPlainVersion`, and the tables after it.
    return new ConvertingStorage(this.plain.open(options), tables, lastPlainVersion)
  }

  /** Returns undefined for a plain version. */
  private findTablesVersion(version: number): TablesVersion | undefined {
    return this.tablesVersions.find((candidate) => candidate.version === version)
  }
}
