import { importsOf } from './import-cycles.ts'
import { isCode, type SourceFile } from './tidy.ts'

/** A folder, and the folders that its source files must not depend on. Each path ends with a slash. */
interface Boundary {
  readonly folder: string
  readonly forbidden: readonly string[]
}

/**
 * Finds the chains of relative imports that lead from a folder into a forbidden one. The linter sees only direct
 * imports. Type-only and dynamic imports count too, but tests may import anything.
 */
export function forbiddenChains(files: readonly SourceFile[], { folder, forbidden }: Boundary): string[] {
  const sources = files.filter((file) => isCode(file) && !file.path.endsWith('.test.ts'))
  const imports = new Map(sources.map((file) => [file.path, importsOf(file)]))

  // For each file that is reached, the shortest chain to it. The loop below also visits the entries that it adds.
  const starts = sources.filter(({ path }) => path.startsWith(folder))
  const chains = new Map(starts.map(({ path }) => [path, path]))
  const found: string[] = []

  for (const [path, chain] of chains) {
    for (const imported of imports.get(path) ?? []) {
      const longerChain = `${chain} → ${imported}`
      const isForbidden = forbidden.some((other) => imported.startsWith(other))

      if (isForbidden) found.push(longerChain)
      else if (!chains.has(imported)) chains.set(imported, longerChain)
    }
  }

  return found
}
