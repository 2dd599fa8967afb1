import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { Script } from 'node:vm'
import { crc32 } from 'node:zlib'
import type { Logger } from 'synod/internal/core'
import { readCacheFile, writeCacheFile, type CompiledCode } from './cache-file.ts'

/**
 * A CommonJS loader for the files of the bundled `synod` command, which speeds up the start by reusing V8's bytecode
 * from an earlier start.
 *
 * Node.js has a compile cache of its own, but that misses the functions that V8 compiles only at their first call. This
 * cache includes them, because `synod start` calls `save` after the code has run.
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
  private cachedCode: CompiledCode = new Map()
  /** Why the cache file could not supply all bytecode, and so must be written again. Undefined if it could. */
  private missReason: string | undefined

  constructor(folder: string, cacheFile: string) {
    this.folder = folder
    this.cacheFile = cacheFile
    // The trailing slash tells `createRequire` that this is a directory.
    this.require = createRequire(join(folder, '/'))
    try {
      this.cachedCode = readCacheFile(cacheFile)
    } catch (error) {
      // A missing or unusable cache is not an error. The files are then compiled from source.
      this.missReason = String(error)
    }
  }

  /** Takes the place of `require` in the bundle's files. Those refer to each other as `./NAME`. */
  readonly load = (name: string): unknown => {
    // Other modules, such as Node's own, are loaded as usual.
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
    const script = new Script(wrapped, { filename, cachedData: this.cachedCode.get(key) })

    // `cachedDataRejected` is false only if the bytecode was used: it is true if V8 refused it, and undefined without
    // any.
    if (script.cachedDataRejected !== false) this.missReason ??= `it had no code for ${filename}`
    this.scripts.set(key, script)
    return script
  }

  /**
   * Saves the bytecode of everything that has run so far, unless the cache was complete. A failure is only logged,
   * because it only makes the next start slower.
   *
   * Bytecode is valid only for the V8 flags under which it was produced, so call this before changing any. The bytecode
   * is collected before the first `await`, so the caller need not wait for the result.
   */
  async save(log: Pick<Logger, 'debug'>): Promise<void> {
    const { cacheFile: file, missReason: reason } = this
    const scripts = [...this.scripts]
    // Free the memory: the cache is saved only once.
    this.scripts.clear()
    this.cachedCode = new Map()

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
