import { createRequire } from 'node:module'
import { hasFileModes } from '../../base/file-modes.ts'
import { cacheFileFor } from './cache-file.ts'
import { CachedBundle } from './cached-bundle.ts'

// The entry point of the bundled `synod` command. It loads the real program, main.cjs. Where possible, it does so
// through `CachedBundle`, which starts faster because it reuses V8's bytecode from an earlier start.

function canUseCache(): boolean {
  const isNode = process.versions['bun'] === undefined && process.versions['deno'] === undefined
  // The cache file is executed, so it must be private to this user. Checking that takes Unix file modes.
  const canCheckPrivacy = hasFileModes()
  return isNode && canCheckPrivacy
}

const folder = import.meta.dirname
const cacheFile = canUseCache() ? cacheFileFor(folder, process.env) : undefined
// The program finds the loader in this static field when it is time to save the cache.
if (cacheFile !== undefined) CachedBundle.running = new CachedBundle(folder, cacheFile)

const load = CachedBundle.running?.load ?? createRequire(import.meta.url)
load('./main.cjs')
