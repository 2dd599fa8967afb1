import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { Script } from 'node:vm'
import { crc32 } from 'node:zlib'
import type { Logger } from 'synod/internal/core'
import { readCacheFile, writeCacheFile, type CompiledCode } from './cache-file.ts'

/**
 * Loads the bundle's files with the bytecode that an earlier start has saved. Unlike Node's own compile cache, this one
 * is saved after the code has run, so it includes the functions that V8 compiles at their first call. cached-main.ts
 * loads the command through it, and `synod start` calls `save`.
 */
export class CachedBundle {
  /** The bundle from which this process runs, if it uses the cache. */
  static running: CachedBundle | undefined

  private readonly folder: string
  private readonly cacheFile: string
  private readonly require: NodeJS.Require
  private readonly modules = new Map<string, { exports: unknown }>()
  /** The scripts compiled so far, by the checksum of their source. */
  private readonly scripts = new Map<number, Script>()
  /** The bytecode that was read from the cache file. */
  private code: CompiledCode = new Map()
  /** Why the cache must be written again, if it must. */
  private missReason: string | undefined

  constructor(folder: string, cacheFile: string) {
    this.folder = folder
    this.cacheFile = cacheFile
    this.require = createRequire(join(folder, '/'))
    try {
      this.code = readCacheFile(cacheFile)
    } catch (error) {
      this.missReason = String(error)
    }
  }

  /** Takes the place of `require` in the bundle's files. Names of other modules are passed on to Node.js. */
  readonly load = (name: string): unknown => {
    if (!name.startsWith('./')) return this.require(name)

    // A module must not run twice, whether this class or Node.js has loaded it.
    const known = this.modules.get(name) ?? this.require.cache[join(this.folder, name)]
    if (known !== undefined) return known.exports

    // Run the file as Node.js runs a CommonJS module. It is registered first, in case it is required in a cycle.
    const filename = join(this.folder, name)
    const run = this.compile(filename).runInThisContext() as (...values: unknown[]) => void
    const module = { exports: {} }
    this.modules.set(name, module)
    try {
      run(module.exports, this.load, module, filename, this.folder)
    } catch (error) {
      this.modules.delete(name)
      throw error
    }
    return module.exports
  }

  private compile(filename: string): Script {
    const source = readFileSync(filename)
    // V8 checks only the length of the source against cached code, so the key must cover its contents.
    const key = crc32(source)
    const wrapped = `(function (exports, require, module, __filename, __dirname) {${source.toString()}\n})`
    const script = new Script(wrapped, { filename, cachedData: this.code.get(key) })

    // `cachedDataRejected` is undefined if the cache had no code, and true if V8 refused the code.
    if (script.cachedDataRejected !== false) this.missReason ??= `it had no code for ${filename}`
    this.scripts.set(key, script)
    return script
  }

  /**
   * Saves the code that has run so far, unless the cache had every file. V8's flags must be as they were at startup,
   * but the caller may change them without awaiting the result. A failure only makes the next start slower.
   */
  async save(log: Pick<Logger, 'debug'>): Promise<void> {
    const { cacheFile: file, missReason: reason } = this
    const scripts = [...this.scripts]
    // Free the memory: the cache is saved only once.
    this.scripts.clear()
    this.code = new Map()

    if (reason === undefined) return log.debug('started from the code cache', { file })

    try {
      const collect = (): CompiledCode => new Map(scripts.map(([key, script]) => [key, script.createCachedData()]))
      await writeCacheFile(file, collect)
      log.debug('saved the code cache', { file, reason })
    } catch (error) {
      log.debug('cannot update the code cache', { file, error })
    }
  }
}
