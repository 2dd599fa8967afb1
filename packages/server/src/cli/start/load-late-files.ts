import { readdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { CachedBundle } from '../code-cache/cached-bundle.ts'
import { isExecutable, retainThreadProgram } from '../../base/package-files.ts'
import { builtSite } from '../../http/site.ts'
import { passwordProgram } from '../../users/passwords.ts'

/**
 * Loads the bundle's files that a member would otherwise read at their first use. An upgrade may have replaced or
 * deleted them by then, while the member keeps running.
 */
export function loadLateFiles(): void {
  const isBundle = import.meta.filename.endsWith('.cjs')
  // The single executable contains these files, and a run from the sources has no bundle.
  if (isExecutable() || !isBundle) return

  // The first call reads the web console's files, and keeps them.
  builtSite('console-page')
  // Keep the program of the thread that hashes passwords.
  retainThreadProgram(passwordProgram())

  // The metrics library, prom-client, is a separate file of the bundle. Loading that file only defines the library. An
  // `import()` of it would also initialize it, which would slow down every restart.
  const load = CachedBundle.running?.load ?? createRequire(import.meta.url)
  for (const name of readdirSync(import.meta.dirname)) if (/^prom-client-.*\.cjs$/.test(name)) load(`./${name}`)
}
