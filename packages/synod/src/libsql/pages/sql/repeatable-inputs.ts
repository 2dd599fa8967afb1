/**
 * Gives every attempt of a transaction the same time and random numbers, so that a repetition can have the same results.
 *
 * Only the date functions without a time value are replaced. The others are also used in indexes, where SQLite must be
 * able to refuse 'now', and a replacement cannot tell from where it is called.
 *
 * @module
 */
import { createCipheriv, hash, type Cipheriv } from 'node:crypto'
import type { DatabaseSync } from 'node:sqlite'
import type { ChangeInputs } from '../../../machine/index.ts'

/** SQLite's limit for the length of a blob. */
const blobBytesMax = 1_000_000_000
const zeros = new Uint8Array(4096)
const unixEpochAsJulianDay = 2_440_587.5
const msPerDay = 86_400_000

const sharedBlobBytesMax = 65_536
const sharedBlobsMax = 1024

export class RepeatableInputs {
  /** Undefined outside a transaction. */
  private inputs: ChangeInputs | undefined
  /** Applications make tokens with `randomblob()`, so nobody may be able to predict one number from the others. */
  private keystream: Cipheriv | undefined
  private block: Buffer = Buffer.alloc(0)
  private used = 0
  /** The results of `randomblob`, by their length. */
  private readonly blobs = new Map<number, Buffer>()
  private timestamp = { now: Number.NaN, text: '' }

  constructor(db: DatabaseSync) {
    const date = (): string => this.dateTime.slice(0, 10)
    const time = (): string => this.dateTime.slice(11)
    const functions = {
      date,
      current_date: date,
      time,
      current_time: time,
      datetime: () => this.dateTime,
      current_timestamp: () => this.dateTime,
      unixepoch: () => BigInt(Math.floor(this.now / 1000)),
      julianday: () => (this.now + unixEpochAsJulianDay * msPerDay) / msPerDay,
      random: () => this.randomBlob(8).readBigInt64LE(),
    }

    // A function's number of arguments is that of its JavaScript function.
    for (const [name, compute] of Object.entries(functions)) db.function(name, compute)
    db.function('randomblob', (length) => this.randomBlob(Math.max(1, integerOf(length))))
  }

  /** Called before each statement. Without inputs, the time is the real one, and the numbers are not repeatable. */
  use(inputs: ChangeInputs | undefined): void {
    this.inputs = inputs
    this.keystream = undefined
    this.used = this.block.length
  }

  private get now(): number {
    return this.inputs?.now ?? Date.now()
  }

  private get dateTime(): string {
    const { now } = this
    if (now !== this.timestamp.now)
      this.timestamp = { now, text: new Date(now).toISOString().slice(0, 19).replace('T', ' ') }
    return this.timestamp.text
  }

  /**
   * The result is valid until the next call. Node.js keeps every result alive until the statement has ended, so a new
   * array for each row would fill the heap. SQLite copies the bytes at once.
   */
  private randomBlob(length: number): Buffer {
    if (length > blobBytesMax) throw new RangeError('string or blob too big')

    const blob = this.blobs.get(length) ?? Buffer.allocUnsafeSlow(length)
    if (length <= sharedBlobBytesMax && this.blobs.size < sharedBlobsMax) this.blobs.set(length, blob)

    for (let filled = 0; filled < length;) {
      if (this.used === this.block.length) this.nextBlock()

      const count = this.block.copy(blob, filled, this.used)
      filled += count
      this.used += count
    }
    return blob
  }

  private nextBlock(): void {
    if (this.keystream === undefined) {
      const key = hash('sha256', this.inputs?.seed() ?? crypto.randomUUID(), 'buffer')
      this.keystream = createCipheriv('aes-256-ctr', key, zeros.subarray(0, 16))
    }

    this.block = this.keystream.update(zeros)
    this.used = 0
  }
}

/** Converts a value as SQLite does, which takes the digits at the beginning of a text. */
function integerOf(value: unknown): number {
  const number = typeof value === 'number' ? value : Number.parseInt(String(value), 10)
  return Math.trunc(number) || 0
}
