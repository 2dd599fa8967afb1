import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { homesOf, reportOf } from './report.ts'
import type { EntryPoint } from './surface.ts'

// Checks and writes the API reports in `packages/*/api-report`, which record the signature of everything that a package
// exports.

/** The text of each report, by its path. */
function reportsOf(entries: readonly EntryPoint[]): Map<string, string> {
  const homes = homesOf(entries)
  return new Map(entries.map((entry) => [join(reportFolder(entry), `${entry.file}.txt`), reportOf(entry, homes)]))
}

function reportFolder({ folder }: EntryPoint): string {
  return join(folder, 'api-report')
}

/** Replaces the reports on disk. */
export function writeReports(entries: readonly EntryPoint[]): void {
  for (const folder of new Set(entries.map(reportFolder))) {
    rmSync(folder, { recursive: true, force: true })
    mkdirSync(folder)
  }
  for (const [path, text] of reportsOf(entries)) writeFileSync(path, text)
}

/** Finds reports that are missing, differ from the code, or belong to no entry point. */
export function staleReports(entries: readonly EntryPoint[]): string[] {
  const wanted = reportsOf(entries)
  const stored = [...new Set(entries.map(reportFolder))]
    .filter((folder) => existsSync(folder))
    .flatMap((folder) => readdirSync(folder).map((file) => join(folder, file)))
  return [...new Set([...wanted.keys(), ...stored])]
    .filter((path) => !existsSync(path) || readFileSync(path, 'utf8') !== wanted.get(path))
    .map((path) => `${path} is out of date: run \`npm run api\`, and review the difference`)
}

/** Finds exports without a doc comment. */
export function missingComments(entries: readonly EntryPoint[]): string[] {
  return entries.flatMap(({ specifier, exports }) =>
    exports
      .filter(({ declaration }) => declaration.comment === '')
      .map(({ name }) => `${name} in ${specifier} has no doc comment`),
  )
}
