import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { exportOrders, statementsToSetUp } from './statements.ts'

/** The cluster's tables in a file in WAL mode. The time of a statement here is the unit T. */
export class LocalFile implements Disposable {
  private readonly db: DatabaseSync

  constructor(folder: string, rows: number) {
    this.db = new DatabaseSync(join(folder, 'local.db'))
    this.db.exec('PRAGMA journal_mode = WAL')
    for (const sql of statementsToSetUp(rows)) this.db.exec(sql)
  }

  /** Returns milliseconds. Those of a write include its checkpoint. */
  timeStatement(sql: string): number {
    const began = performance.now()
    this.db.exec(sql)
    return performance.now() - began
  }

  /** Returns milliseconds. */
  async timeExport(): Promise<number> {
    const began = performance.now()
    this.db.exec('BEGIN')
    await exportOrders(async (sql, ...args) => this.db.prepare(sql).all(...args))
    this.db.exec('COMMIT')
    return performance.now() - began
  }

  [Symbol.dispose](): void {
    this.db.close()
  }
}
