import { dirname, join } from 'node:path/posix'
import { isCode, type SourceFile } from './tidy.ts'

/**
 * Finds cycles of relative imports, so that every file can be read after the files that it imports. Type-only and
 * dynamic imports count too; the linter's rule misses the latter, and knip misses the former.
 */
export function importCycles(files: readonly SourceFile[]): string[] {
  const imports = new Map(files.filter(isCode).map((file) => [file.path, importsOf(file)]))
  const visited = new Set<string>()
  const cyclesFrom = (path: string, importers: readonly string[]): string[] => {
    if (importers.includes(path)) return [[...importers.slice(importers.indexOf(path)), path].join(' → ')]
    if (visited.has(path)) return []

    visited.add(path)
    return [...(imports.get(path) ?? [])].flatMap((imported) => cyclesFrom(imported, [...importers, path]))
  }

  return [...imports.keys()].flatMap((path) => cyclesFrom(path, []))
}

/** Returns the paths that a file imports. Relies on the formatter, which writes every specifier in single quotes. */
export function importsOf({ path, text }: SourceFile): Set<string> {
  const specifiers = text.matchAll(/\b(?:from |import |import\(\s*)'(\.[^']+)'/g)
  return new Set(Array.from(specifiers, ([, specifier = '']) => join(dirname(path), specifier)))
}
