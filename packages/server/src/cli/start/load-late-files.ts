import { readdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { CachedBundle } from '../code-cache/cached-bundle.ts'
import { isExecutable } from '../../base/package-files.ts'
import { retainThreadProgram } from '../../base/thread-programs.ts'
import { builtSite } from '../../http/site.ts'
import { passwordProgram } from '../../users/password-threads.ts'

/**
 * The installed program is a bundle of several files, some of which a member reads only when it first needs them. By
 * then, an upgrade of the package may have replaced or deleted them. So this function loads them at startup.
 */
export function loadLateFiles(): void {
  const isBundle = import.meta.filename.endsWith('.cjs')
  // Synod's single executable has these files inside it, and a run from the sources has no bundle.
  if (isExecutable() || !isBundle) return

  // The web console. The first call of `builtSite` reads its files, and keeps them in memory.
  builtSite('console-page')
  // The program of the thread that hashes passwords.
  retainThreadProgram(passwordProgram())
  loadMetricsLibrary()
}

/**
 * The metrics library, prom-client, is a separate file of the bundle, with a hash in its name. Loading that file only
 * defines the library. An `import()` of the library would also initialize it, which would slow down every restart.
 */
function loadMetricsLibrary(): void {
  // If the bundle was started from its cache of compiled code, it has a loader of its own in place of `require`.
  const load = CachedBundle.running?.load ?? createRequire(import.meta.url)
  for (const name of readdirSync(import.meta.dirname)) {
    if (/^prom-client-.*\.cjs$/.test(name)) load(`./${name}`)
  }
}
