import { closeSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { messageOf } from '../../../core/index.ts'
import { DatabaseFile } from './database-file.ts'
import { removeWal } from './open-database.ts'
import { emptyDatabase } from './page.ts'
import { field, WalIndex } from './wal-index.ts'

/** Where `PRAGMA user_version` is stored in the first page. */
const userVersionOffset = 60
/** The last frames of the WAL index's first two blocks. */
const blockEnds = [4062, 8158]

/**
 * Returns why the WAL index cannot be written in this directory, or undefined if it can. SQLite maps the index into
 * memory, so writes to the file must show there at once. Only Linux is trusted with that, and only after a trial.
 */
export function obstacleToWritingIndex(directory: string): string | undefined {
  if (process.platform !== 'linux') return 'the operating system is not Linux'

  // At startup, a member deletes the files that end in -aside.
  const path = join(directory, 'probe-aside')
  removeWal(path)
  writeFileSync(path, emptyDatabase(), { mode: 0o600 })

  try {
    tryWritingIndex(path)
    return undefined
  } catch (error) {
    return `a trial in ${directory} has failed: ${messageOf(error)}`
  } finally {
    removeWal(path)
    rmSync(path)
  }
}

/** The directories in whose subdirectories a simulation has passed the trial. */
const provenPlaces = new Set<string>()

/** Like `obstacleToWritingIndex`. A simulation opens dozens of storages side by side, and one trial does for all. */
export function obstacleInSimulation(directory: string): string | undefined {
  const place = dirname(directory)
  if (process.platform === 'linux' && provenPlaces.has(place)) return undefined

  const obstacle = obstacleToWritingIndex(directory)
  if (obstacle === undefined) provenPlaces.add(place)
  return obstacle
}

/** Lets Synod and SQLite commit in turn, and throws unless each sees the other's commits. */
function tryWritingIndex(path: string): void {
  const file = new DatabaseFile(path, true)
  try {
    const reader = file.connect({ readOnly: true })
    const writer = file.connect({ readOnly: false })
    expectUserVersion(reader, 0)

    commitUserVersion(file, 1)
    expectUserVersion(reader, 1)

    writer.exec('PRAGMA synchronous = OFF; PRAGMA user_version = 2')
    if (file.followCommits().get(1) !== 2) throw new Error("the WAL index lacks SQLite's commit")
    const earlier = file.header

    commitUserVersion(file, 3)
    expectUserVersion(writer, 3)

    file.beginRead(reader, earlier, false)
    expectUserVersion(reader, 2)
    reader.exec('COMMIT')

    // SQLite maps the first block by itself. For the later ones, it depends on the size of the kernel's pages.
    for (const lastFrame of blockEnds) {
      skipTo(file, lastFrame)
      commitUserVersion(file, lastFrame)
      expectUserVersion(reader, lastFrame)
    }
    if (file.watch.interferences > 0) throw new Error('SQLite has changed the WAL index in an unknown way')
  } finally {
    file.close()
  }
}

/** Pretends that the WAL has this many frames, without writing megabytes. Their pages do not exist, so nobody reads them. */
function skipTo(file: DatabaseFile, frames: number): void {
  const { header } = file
  const pages = Array.from({ length: frames - file.frames }, (_, at) => 2 + at)
  const frameSum = header.subarray(field.frameSum, field.frameSum + 2)
  const salt = header.subarray(field.salt, field.salt + 2)

  const indexFile = openSync(`${file.path}-shm`, 'r+')
  try {
    file.header = new WalIndex(indexFile).commit(header, pages, { frames, pageCount: 1, frameSum, salt })
  } finally {
    closeSync(indexFile)
  }
}

function commitUserVersion(file: DatabaseFile, version: number): void {
  const image = Buffer.from(emptyDatabase())
  image.writeUInt32BE(version, userVersionOffset)

  file.beginFrames()
  file.addFrame(1, image)
  file.commitFrames(1)
}

function expectUserVersion(db: DatabaseSync, expected: number): void {
  const found = db.prepare('PRAGMA user_version').get()?.['user_version']
  if (found !== expected) throw new Error(`SQLite reads ${String(found)} where ${expected} was written`)
}
