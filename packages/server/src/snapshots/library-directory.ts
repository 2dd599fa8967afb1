import { ownerOfDirectory } from 'synod/internal/runtime'
import { UsageError } from '../base/exit.ts'

interface Refusal {
  readonly found: string
  readonly advice: string
}

/** Finds out whether an application keeps its data in the directory. The server would read no keys from it. */
export function findLibraryData(directory: string): Refusal | undefined {
  const owner = ownerOfDirectory(directory)
  if (owner?.program !== 'library') return undefined

  return {
    found: `${directory} belongs to an application that uses synod/libsql or replicate(), and not to the server`,
    advice:
      'start that application instead. To save its data, run `synod replicate backup` while it has a quorum, or ' +
      'else with --data, or call `backupFromDirectory` (docs/replicate/troubleshooting.md#disaster-recovery-from-one-directory)',
  }
}

/** Throws a `UsageError` that names the library's own commands. Writes nothing. */
export function refuseLibraryData(directory: string): void {
  const refusal = findLibraryData(directory)
  if (refusal !== undefined) throw new UsageError(`--data-dir ${refusal.found}. Nothing was changed: ${refusal.advice}`)
}
