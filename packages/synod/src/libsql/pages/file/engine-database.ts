/**
 * Opens ordinary SQLite files with the engine, for imports, exports and backups.
 *
 * @module
 */
import { join } from 'node:path'
import type { SqlValue } from '../../../sqlite/database.ts'
import type { Row, ScratchAuthorizer, ScratchDatabase } from '../../../sqlite/transfer/scratch-database.ts'
import type { ScratchSettings, ScratchSqlite, ScratchStatement } from '../../../sqlite/transfer/scratch-database.ts'
import type { Build } from '../engine/build.ts'
import { verdict } from '../engine/c-api.ts'
import type { Connection } from '../engine/connection.ts'
import { Engine } from '../engine/engine.ts'
import { buildAdvice } from '../sql/missing-features.ts'
import { createTemporaryFile } from './scratch.ts'
import { scratchDisk } from './scratch-disk.ts'

/** SQLite also sorts in this much memory when it builds an index. */
const cacheBytes = 8 * 2 ** 20

/** Returns a new instance of the build. It keeps the temporary files of large sorts in the directory `scratch`. */
export function scratchEngine({ module }: Build, scratch: string): ScratchSqlite {
  const engine = new Engine({
    module,
    // One value of a source may have a gigabyte.
    mayUseMemory: () => true,
    createTemporaryFile: () => createTemporaryFile(join(scratch, 'sort')),
    disk: scratchDisk,
  })

  return {
    open: (path, settings) => new EngineDatabase(engine, path, settings),
    missingPartAdvice: `This build of SQLite lacks features that it needs. ${buildAdvice}.`,
  }
}

export class EngineDatabase implements ScratchDatabase {
  readonly engine: Engine
  readonly connection: Connection

  constructor(engine: Engine, path: string, { allowsTextInDoubleQuotes }: ScratchSettings) {
    this.engine = engine
    this.connection = engine.connectToFile({ path, cacheBytes })
    if (allowsTextInDoubleQuotes) this.connection.allowTextInDoubleQuotes()
  }

  get isTransaction(): boolean {
    return this.connection.isTransaction
  }

  exec(sql: string): void {
    this.connection.exec(sql)
  }

  /** The statement is freed with the connection. */
  prepare(sql: string): ScratchStatement {
    const statement = this.connection.prepare(sql)

    const all = (...values: string[]): Row[] => {
      const rows: Row[] = []
      statement.run(values, (row) => rows.push(rowOf(statement.columns, row)))
      return rows
    }
    return { all, get: (...values) => all(...values)[0], run: (...values) => statement.run(values) }
  }

  setAuthorizer(authorizer: ScratchAuthorizer | null): void {
    this.connection.setAuthorizer(authorizer ?? (() => verdict.allow))
  }

  close(): void {
    this.connection.close()
  }
}

/** Integers become numbers, as in `node:sqlite`. The callers read only counts and flags. */
function rowOf(columns: readonly string[], values: readonly SqlValue[]): Row {
  const plainValues = values.map((value) => (typeof value === 'bigint' ? Number(value) : value))
  return Object.fromEntries(columns.map((name, at) => [name, plainValues[at]]))
}
