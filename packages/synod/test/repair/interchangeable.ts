import type { ModelRenaming } from '../../src/explorer/model.ts'
import { permutations } from '../../src/explorer/symmetry.ts'

/** The symmetry of a model in which `count` processes from `first` on are alike, and no state refers to a process. */
export function interchangeable<Process, Shared>(
  first: number,
  count: number,
): ModelRenaming<Process, Shared, never>[] {
  return permutations(count)
    .slice(1)
    .map((order) => ({
      number: (process) =>
        process >= first && process < first + count ? first + (order[process - first] ?? 0) : process,
      process: (process) => process,
      shared: (shared) => shared,
      message: (message) => message,
    }))
}
