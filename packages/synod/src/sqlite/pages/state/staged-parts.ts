import { closeSync, constants, openSync, readdirSync, rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { Malformed, present } from '../../../core/index.ts'
import { release } from '../../files/open-files.ts'
import { readAt, writeAt } from '../file/io.ts'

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

  constructor(databasePath: string, current: Staging | undefined) {
    this.databasePath = databasePath
    this.current = current

    const prefix = `${basename(databasePath)}-parts-`
    const directory = dirname(databasePath)
    const stale = readdirSync(directory).filter((name) => name.startsWith(prefix) && name !== prefix + current?.stamp)
    for (const name of stale) rmSync(join(directory, name))

    if (current !== undefined) this.files.set(current.stamp, openSync(stagingPath(databasePath, current.stamp), 'r+'))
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
    this.current = { stamp, parts: parts + 1, bytes: bytes + lengthBytes + part.length }
  }

  /** Yields the current run's parts. Each is valid until the next. */
  *read(): Generator<Uint8Array, undefined> {
    const staging = present(this.current, 'a run is staged')
    const file = this.descriptorOf(staging)
    const buffer = Buffer.allocUnsafeSlow(partBytesMax)

    for (let position = 0; position < staging.bytes;) {
      readAt(file, buffer.subarray(0, lengthBytes), position)
      const length = buffer.readUInt32LE()
      if (length > partBytesMax) throw new Malformed('a staged part of a transaction is too long')

      yield readAt(file, buffer.subarray(0, length), position + lengthBytes)
      position += lengthBytes + length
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
      release(file)
    }
  }

  close(): void {
    for (const file of this.files.values()) closeSync(file)
    this.files.clear()
  }
}
