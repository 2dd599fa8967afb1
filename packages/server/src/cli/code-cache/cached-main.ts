import { createRequire } from 'node:module'
import { hasFileModes } from '../../base/file-modes.ts'
import { cacheFileFor } from './cache-file.ts'
import { CachedBundle } from './cached-bundle.ts'

// Runs the bundled command with a code cache where that is possible, and with Node's own loader otherwise.

const folder = import.meta.dirname
const isNode = process.versions['bun'] === undefined && process.versions['deno'] === undefined
// Without Unix file modes, the cache file cannot be checked to be private. And only Node's own loader applies source
// maps.
const canCache = isNode && hasFileModes() && !process.sourceMapsEnabled
const file = canCache ? cacheFileFor(folder, process.env) : undefined
if (file !== undefined) CachedBundle.running = new CachedBundle(folder, file)

const load = CachedBundle.running?.load ?? createRequire(import.meta.url)
load('./main.cjs')
