/**
 * Drizzle ORM in the commands and queries of a `sqlite` machine. It needs the package `drizzle-orm`.
 *
 * @module
 */
export { readMigrations } from '../sqlite/commands/orm/drizzle-migrations.ts'
export { drizzle, type DrizzleDatabase, type ReadonlyDrizzleDatabase } from '../sqlite/commands/orm/drizzle.ts'
