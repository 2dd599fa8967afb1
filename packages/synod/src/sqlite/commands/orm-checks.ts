import { sharedWeakMap } from '../../core/index.ts'
import type { ReadonlyDatabase } from '../database.ts'

/**
 * Connects the adapters for Drizzle and Kysely to the command or query in which they are used, so that they can refuse
 * two mistakes that would otherwise go unnoticed: a write that is never run, and a plugin that cannot be applied.
 */
export interface OrmChecks {
  /** Whether the checks apply. A command that runs on every member is checked only if all of them check it. */
  isEnabled(): boolean
  /**
   * The writes that the running command has built but not used yet, each with the error that rejects the command for it.
   * Do not reword those errors: they become stored outcomes. Undefined for a query.
   */
  readonly unusedWrites?: Map<object, string>
}

/** The checks of each database that the user's code gets. The storage registers them, and an adapter looks them up. */
export const ormChecksOf: WeakMap<Pick<ReadonlyDatabase, 'prepare'>, OrmChecks> = sharedWeakMap('ormChecks')

interface RunningCommand {
  /** Undefined between commands. */
  checks: OrmChecks | undefined
}

/** A builder of Kysely belongs to no database, so it finds the command's checks here. All copies of Synod share this. */
export const runningCommand: RunningCommand = sharedRunningCommand()

function sharedRunningCommand(): RunningCommand {
  const shared = sharedWeakMap<object, RunningCommand>('runningCommand')
  const running = shared.get(globalThis) ?? { checks: undefined }
  shared.set(globalThis, running)
  return running
}

/** Throws if a command has left a write unused. */
export function checkWritesUsed(unusedWrites: ReadonlyMap<object, string>): void {
  if (unusedWrites.size === 0) return

  const [firstError] = unusedWrites.values()
  throw new TypeError(firstError)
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
