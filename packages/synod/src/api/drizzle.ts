/**
 * Drizzle ORM in the commands and queries of a `sqlite` machine. It needs the package `drizzle-orm`.
 *
 * @module
 */
export { readMigrations } from '../sqlite/orm/drizzle-migrations.ts'
export { drizzle, type DrizzleDatabase, type ReadonlyDrizzleDatabase } from '../sqlite/orm/drizzle.ts'
