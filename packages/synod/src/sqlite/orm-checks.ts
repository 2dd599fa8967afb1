import { sharedWeakMap } from '../core/index.ts'
import type { ReadonlyDatabase } from './database.ts'

/**
 * Connects the adapters for Drizzle and Kysely to the command or query in which they are used, so that they can refuse
 * two mistakes that would otherwise go unnoticed: a write that is never run, and a plugin that cannot be applied.
 */
export interface OrmChecks {
  /** Whether the checks apply. A command that runs on every member is checked only if all of them check it. */
  isEnabled(): boolean
  /**
   * The writes that the running command has built but not used yet. Each builder maps to a description such as
   * `insert into "orders"`. Undefined for a query.
   */
  readonly unusedWrites?: Map<object, string>
}

/** The checks of each database that the user's code gets. The storage registers them, and an adapter looks them up. */
export const ormChecksOf: WeakMap<Pick<ReadonlyDatabase, 'prepare'>, OrmChecks> = sharedWeakMap('ormChecks')

/** Throws if a command has left a write unused. Do not reword the error: it becomes the command's stored outcome. */
export function checkWritesUsed(unusedWrites: ReadonlyMap<object, string>): void {
  if (unusedWrites.size === 0) return

  const [first] = unusedWrites.values()
  throw new TypeError(
    `the command has built a Drizzle statement (${first}) but has not run it: end it with run(), all() or get()`,
  )
}

/** Calls `work`, a nested transaction. If it throws, its unused writes are forgotten: they would be undone anyway. */
export function forgetWritesOnError<Result>(unusedWrites: Map<object, string>, work: () => Result): Result {
  const earlier = new Set(unusedWrites.keys())
  try {
    return work()
  } catch (error) {
    for (const write of unusedWrites.keys()) if (!earlier.has(write)) unusedWrites.delete(write)
    throw error
  }
}
