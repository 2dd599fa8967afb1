/** A state machine on a SQLite database, through `node:sqlite`. */
export type {
  Database,
  PrepareOptions,
  Query,
  ReadonlyDatabase,
  SqlParameters,
  SqlRow,
  SqlValue,
  Statement,
} from './database.ts'
export { sqlite, type SqliteMachine, type SqliteOptions } from './commands/sqlite.ts'
