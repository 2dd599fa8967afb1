/**
 * Notices that the file from which a database was imported has been written to since. A tool or a second library that
 * still opens that file succeeds, but nobody reads its changes.
 *
 * @module
 */
import { createHash } from 'node:crypto'
import { createReadStream, existsSync } from 'node:fs'
import { readFile, rename, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

/** The name of the fingerprint's file in the data directory. */
const recordName = 'imported'

export interface Fingerprint {
  /** The sizes and the times of modification. While these stay the same, the contents are not read again. */
  readonly stats: string
  readonly sha256: string
}

export async function fingerprintOf(file: string): Promise<Fingerprint> {
  const stats = await statsOf(file)

  const hash = createHash('sha256')
  for (const path of await partsOf(file)) {
    for await (const chunk of createReadStream(path)) hash.update(chunk as Uint8Array)
  }
  return { stats, sha256: hash.digest('hex') }
}

/** A program that only reads the database may leave an empty WAL. */
async function partsOf(file: string): Promise<string[]> {
  const wal = `${file}-wal`
  const hasFrames = existsSync(wal) && (await stat(wal)).size > 0
  return hasFrames ? [file, wal] : [file]
}

async function statsOf(file: string): Promise<string> {
  const parts = await Promise.all((await partsOf(file)).map(async (path) => stat(path)))
  return parts.map(({ size, mtimeMs }) => `${size} ${mtimeMs}`).join(' ')
}

export async function recordFingerprint(data: string, fingerprint: Fingerprint): Promise<void> {
  const path = join(data, recordName)
  await writeFile(`${path}-aside`, JSON.stringify(fingerprint), { mode: 0o600, flush: true })
  await rename(`${path}-aside`, path)
}

/** Returns false if the file is gone, or if the directory has no fingerprint, as after an import by Synod 0.3.0. */
export async function hasChangedSinceImport(file: string, data: string): Promise<boolean> {
  const path = join(data, recordName)
  if (!existsSync(path) || !existsSync(file)) return false

  const recorded = JSON.parse(await readFile(path, 'utf8')) as Fingerprint
  if ((await statsOf(file)) === recorded.stats) return false

  // A copy of the file, as in a new container image, has another time.
  const { sha256 } = await fingerprintOf(file)
  return sha256 !== recorded.sha256
}
