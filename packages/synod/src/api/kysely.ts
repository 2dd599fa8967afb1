/**
 * Kysely in the commands and queries of a `sqlite` machine. It needs the package `kysely`.
 *
 * @module
 */
export { execute, kysely } from '../sqlite/commands/orm/kysely.ts'
