import { closeSync, constants, openSync, readdirSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { crc32 } from 'node:zlib'
import { Malformed, present, type SnapshotSource } from '../../../core/index.ts'
import { sourceOf } from '../../../sqlite/files/compacted-copy.ts'
import { release } from '../../../sqlite/files/open-files.ts'
import { damaged, orFail } from '../../../sqlite/node-sqlite.ts'
import { readAt, writeAt } from '../file/io.ts'
import { chunksOfFile } from './file-chunks.ts'
import { afterSyncs } from '../file/syncs.ts'

/** How much of a large transaction has arrived. It is part of the replicated state. */
export interface Staging {
  /** The stamp of the transaction's run. */
  readonly stamp: number
  readonly parts: number
  /** How much of its file the parts take. */
  readonly bytes: number
}

const lengthBytes = 4
const partBytesMax = 2 * 2 ** 20

/** Returns the path of the file with the parts of a run. Each part has its length in front. */
export function stagingPath(databasePath: string, stamp: number): string {
  return `${databasePath}-parts-${stamp}`
}

/** Keeps the parts of a large transaction in a file, so that the log can be compacted before its run arrives. */
export class StagedParts {
  current: Staging | undefined
  private readonly databasePath: string
  /** The descriptor of each file that is still needed, by the stamp. */
  private readonly files = new Map<number, number>()
  /** The CRC-32 of the current run's file. It is not stored, so it covers earlier parts only as the start has found them. */
  private crc = 0

  constructor(databasePath: string, current: Staging | undefined) {
    this.databasePath = databasePath
    this.current = current

    const prefix = `${basename(databasePath)}-parts-`
    const directory = dirname(databasePath)
    const stale = readdirSync(directory).filter((name) => name.startsWith(prefix) && name !== prefix + current?.stamp)
    for (const name of stale) rmSync(join(directory, name))

    if (current === undefined) return

    const file = openSync(stagingPath(databasePath, current.stamp), 'r+')
    this.files.set(current.stamp, file)
    for (const chunk of chunksOfFile(file, current.bytes)) this.crc = crc32(chunk, this.crc)
  }

  countOf(stamp: number): number {
    return this.current?.stamp === stamp ? this.current.parts : 0
  }

  /** A run that is staged for the second time has the same parts, so its file stays valid for an earlier `Staging`. */
  add(stamp: number, part: Uint8Array): void {
    const { parts, bytes } = this.current?.stamp === stamp ? this.current : { parts: 0, bytes: 0 }
    const flags = constants.O_RDWR | constants.O_CREAT
    const file = this.files.get(stamp) ?? openSync(stagingPath(this.databasePath, stamp), flags, 0o600)
    this.files.set(stamp, file)

    const length = Buffer.alloc(lengthBytes)
    length.writeUInt32LE(part.length)
    writeAt(file, length, bytes)
    writeAt(file, part, bytes + lengthBytes)

    const crcBefore = parts === 0 ? 0 : this.crc
    this.crc = crc32(part, crc32(length, crcBefore))
    this.current = { stamp, parts: parts + 1, bytes: bytes + lengthBytes + part.length }
  }

  /** Yields the current run's parts. Each is valid until the next. If they are damaged, it throws after the last. */
  *read(): Generator<Uint8Array, undefined> {
    const staging = present(this.current, 'a run is staged')
    const file = this.descriptorOf(staging)
    const buffer = Buffer.allocUnsafeSlow(partBytesMax)
    let crc = 0

    for (let position = 0; position < staging.bytes;) {
      const prefix = readAt(file, buffer.subarray(0, lengthBytes), position)
      crc = crc32(prefix, crc)

      const length = buffer.readUInt32LE()
      if (length > partBytesMax) throw new Malformed('a staged part of a transaction is too long')

      const part = readAt(file, buffer.subarray(0, length), position + lengthBytes)
      crc = crc32(part, crc)
      yield part
      position += lengthBytes + length
    }
    checkCrc(stagingPath(this.databasePath, staging.stamp), crc, this.crc)
  }

  /** Streams the current run's file as it is now, if there is one. If that is damaged, it throws in place of ending. */
  snapshot(): SnapshotSource | undefined {
    const { current, crc: expected } = this
    if (current === undefined) return undefined

    // An open file stays readable when its run is applied and it is removed.
    const path = stagingPath(this.databasePath, current.stamp)
    const file = openSync(path, 'r')
    const source = sourceOf(checkedChunks(file, path, current.bytes, expected))
    let isOpen = true

    return {
      next: (isBorrowed) => orFail(() => source.next(isBorrowed)),
      close: () => {
        source.close()
        if (isOpen) closeSync(file)
        isOpen = false
      },
    }
  }

  /** Returns the file of the current run, or of one that was saved since the last sync. */
  descriptorOf({ stamp }: Staging): number {
    return present(this.files.get(stamp), 'a staged run has a file')
  }

  /** Removes the files of all runs but the current one and these. */
  removeExcept(...needed: (Staging | undefined)[]): void {
    for (const [stamp, file] of this.files) {
      if ([this.current, ...needed].some((staging) => staging?.stamp === stamp)) continue

      this.files.delete(stamp)
      rmSync(stagingPath(this.databasePath, stamp), { force: true })
      afterSyncs(file, () => release(file))
    }
  }

  close(): void {
    for (const file of this.files.values()) afterSyncs(file, () => closeSync(file))
    this.files.clear()
  }
}

function* checkedChunks(
  file: number,
  path: string,
  length: number,
  expected: number,
): Generator<Uint8Array, undefined> {
  let crc = 0
  for (const chunk of chunksOfFile(file, length)) {
    crc = crc32(chunk, crc)
    yield chunk
  }
  checkCrc(path, crc, expected)
}

function checkCrc(path: string, found: number, expected: number): void {
  if (found !== expected) throw damaged(`${path} does not match its checksum`)
}
