import { closeSync, constants, fstatSync, mkdirSync, openSync, promises, readFileSync, statSync } from 'node:fs'
import type { Stats } from 'node:fs'
import { dirname, isAbsolute, join } from 'node:path'
import { cachedDataVersionTag } from 'node:v8'
import { crc32 } from 'node:zlib'
import { isOpenToOthers } from '../../base/file-modes.ts'

// To start faster, the `synod` command keeps V8's compiled bytecode between starts, in a file in ~/.cache/synod. This
// module reads and writes that file.
//
// The file begins with a checksum of the rest. Then, for each script, it has a key (the checksum of the script's
// source), the length of the bytecode, and the bytecode. All numbers are unsigned 32-bit, little-endian.

const checksumBytes = 4
const keyBytes = 4
const lengthBytes = 4

/** Compiled scripts, by a checksum of their source. */
export type CompiledCode = ReadonlyMap<number, Buffer>

/** After this time, the file of another installation or Node.js version is removed. */
const retentionMs = 7 * 86_400_000

/**
 * The path of the cache file for the bundle in `folder`. Its name depends on the Node.js version and on V8's flags,
 * because the bytecode does. Returns undefined if the cache is disabled, or if there is no cache or home directory.
 */
export function cacheFileFor(folder: string, environment: NodeJS.ProcessEnv): string | undefined {
  const { NODE_DISABLE_COMPILE_CACHE: disabled = '', XDG_CACHE_HOME: cacheHome = '', HOME: home = '' } = environment
  // An unset variable gives a relative path, which is skipped.
  const base = [cacheHome, join(home, '.cache')].find((path) => isAbsolute(path))
  if (disabled !== '' || base === undefined) return undefined

  // The second argument is the checksum's initial value. It is V8's own hash of its version and flags.
  const installationHash = crc32(
    `${folder} ${process.execPath} ${process.version} ${process.arch}`,
    cachedDataVersionTag(),
  )
  return join(base, 'synod', `code-${installationHash.toString(16)}`)
}

/** Throws unless the file is intact and private, because V8 runs its contents without checking them. */
export function readCacheFile(path: string): CompiledCode {
  const bytes = readPrivateFile(path)
  const isIntact = bytes.length >= checksumBytes && bytes.readUInt32LE() === crc32(bytes.subarray(checksumBytes))
  if (!isIntact) throw new Error(`${path} is damaged`)

  const code = new Map<number, Buffer>()
  for (let offset = checksumBytes; offset < bytes.length;) {
    const key = bytes.readUInt32LE(offset)
    const start = offset + keyBytes + lengthBytes
    const end = start + bytes.readUInt32LE(offset + keyBytes)
    code.set(key, bytes.subarray(start, end))
    offset = end
  }
  return code
}

function readPrivateFile(path: string): Buffer {
  checkPrivate(dirname(path), statSync(dirname(path)))
  // O_NOFOLLOW refuses a symbolic link. O_NONBLOCK keeps the call from hanging if someone has put a FIFO there.
  const descriptor = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  try {
    checkPrivate(path, fstatSync(descriptor))
    return readFileSync(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

function checkPrivate(path: string, stats: Stats): void {
  if (stats.uid !== process.geteuid?.() || isOpenToOthers(stats)) throw new Error(`other users have access to ${path}`)
}

/**
 * Replaces the file with the code that `collect` returns. `collect` is called synchronously, before the first `await`,
 * because the caller may change V8's flags right after this call. It is not called if the directory is unusable.
 */
export async function writeCacheFile(path: string, collect: () => CompiledCode): Promise<void> {
  const directory = dirname(path)
  createOwnDirectory(directory)
  checkPrivate(directory, statSync(directory))

  const body = Buffer.concat(
    [...collect()].flatMap(([key, data]) => [encodeUint32(key), encodeUint32(data.length), data]),
  )

  // Write under another name and rename, so that a concurrent start never reads a partial file.
  const temporary = `${path}-${process.pid}`
  try {
    await promises.writeFile(temporary, [encodeUint32(crc32(body)), body], { mode: 0o600, flag: 'wx' })
    await promises.rename(temporary, path)
  } finally {
    await promises.rm(temporary, { force: true })
  }

  await removeOldCacheFiles(directory)
}

async function removeOldCacheFiles(directory: string): Promise<void> {
  for (const name of await promises.readdir(directory)) {
    const isCacheFile = /^code-[\da-f-]+$/.test(name)
    if (!isCacheFile) continue

    const file = join(directory, name)
    const { mtimeMs } = await promises.stat(file)
    if (mtimeMs < Date.now() - retentionMs) await promises.rm(file, { force: true })
  }
}

/**
 * Creates the directory, but only inside one that belongs to this user. Under sudo, the home directory may be that of
 * another user, who could not use a `.cache` that belongs to root.
 */
function createOwnDirectory(path: string): void {
  if (statSync(path, { throwIfNoEntry: false }) !== undefined) return

  const parent = dirname(path)
  // If the parent (`~/.cache`) does not exist yet, check the owner of the home directory instead.
  const { uid } = statSync(parent, { throwIfNoEntry: false }) ?? statSync(dirname(parent))
  if (uid !== process.geteuid?.()) throw new Error(`${parent} belongs to another user`)
  mkdirSync(path, { recursive: true, mode: 0o700 })
}

function encodeUint32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32LE(value)
  return bytes
}
