/**
 * The frame around every object of an archive:
 *
 *     "SYNODARC", u32 version, u32 length of the header, header, checksum, content, checksum
 *
 * Each checksum is the SHA-256 of the object's key and of all bytes before it. An object is therefore valid only under
 * its own key, and its header can be trusted without reading the content.
 *
 * @module
 */
import { createHash, type Hash } from 'node:crypto'
import { encodeUtf8, Reader, Writer } from '../../core/index.ts'

export const archiveVersion = 1

const magic = encodeUtf8('SYNODARC')
/** The length of the magic, the version and the header's length. */
const prefixBytes = 16
const checksumBytes = 32
/** Keeps a damaged length from making the reader collect a whole snapshot in memory. */
const headerBytesMax = 64 * 2 ** 20

/** An object of the archive is missing, truncated or altered, or belongs to another history. */
export class DamagedObject extends Error {
  override readonly name = 'DamagedObject'
  readonly key: string

  /** `problem` completes the sentence "the archive's object KEY". */
  constructor(key: string, problem: string, cause?: unknown) {
    super(`the archive's object ${key} ${problem}`, cause === undefined ? undefined : { cause })
    this.key = key
  }
}

/** Writes one object. Its bytes are `start`, the content that is passed to `add`, and the result of `end`. */
export class EnvelopeWriter {
  readonly start: Uint8Array
  private readonly hash: Hash

  constructor(key: string, header: Uint8Array) {
    const out = new Writer()
    out.raw(magic)
    out.u32(archiveVersion)
    out.bytes(header)

    this.hash = hashFor(key).update(out.written)
    const checksum = this.hash.copy().digest()
    this.hash.update(checksum)
    out.raw(checksum)
    this.start = out.written
  }

  add(content: Uint8Array): void {
    this.hash.update(content)
  }

  end(): Uint8Array {
    return this.hash.digest()
  }
}

/** Returns a whole object. */
export function seal(key: string, header: Uint8Array, content: Uint8Array = new Uint8Array()): Uint8Array {
  const envelope = new EnvelopeWriter(key, header)
  envelope.add(content)
  return Buffer.concat([envelope.start, content, envelope.end()])
}

/** Reads one object from chunks of any size. Throws `DamagedObject`. */
export class EnvelopeReader {
  /** Undefined until the header has arrived, and has been verified. */
  header: Uint8Array | undefined
  private readonly key: string
  private readonly hash: Hash
  /** The bytes that are not known to be content: an incomplete header, or what may be the last checksum. */
  private held: Uint8Array = new Uint8Array()

  constructor(key: string) {
    this.key = key
    this.hash = hashFor(key)
  }

  /** Takes the next chunk, and returns the next part of the content. The content is verified only by `finish`. */
  push(chunk: Uint8Array): Uint8Array {
    this.held = this.held.length === 0 ? chunk : Buffer.concat([this.held, chunk])
    this.header ??= this.takeHeader()
    if (this.header === undefined) return new Uint8Array()

    const content = this.held.subarray(0, Math.max(0, this.held.length - checksumBytes))
    this.held = this.held.subarray(content.length)
    this.hash.update(content)
    return content
  }

  /** Verifies the content, and returns the header. */
  finish(): Uint8Array {
    if (this.header === undefined || !this.hash.digest().equals(this.held)) throw this.mismatch()
    return this.header
  }

  /** Returns undefined if the header is incomplete. */
  private takeHeader(): Uint8Array | undefined {
    const { held, hash, key } = this
    if (held.length < prefixBytes) return undefined

    const prefix = new Reader(held.subarray(magic.length, prefixBytes))
    const version = prefix.u32()
    const length = prefix.u32()
    if (length > headerBytesMax) throw this.mismatch()

    const end = prefixBytes + length
    if (held.length < end + checksumBytes) return undefined

    const checksum = held.subarray(end, end + checksumBytes)
    hash.update(held.subarray(0, end))
    if (!hash.copy().digest().equals(checksum)) throw this.mismatch()
    hash.update(checksum)

    // The checksum comes first, so that a damaged version number is not blamed on a later release.
    if (version !== archiveVersion)
      throw new Error(
        `the archive's object ${key} has format version ${version}, but this release of Synod supports version ` +
          `${archiveVersion}: use a later release`,
      )

    this.held = held.subarray(end + checksumBytes)
    return held.subarray(prefixBytes, end)
  }

  private mismatch(): DamagedObject {
    return new DamagedObject(this.key, 'is truncated or altered: it does not match its checksum')
  }
}

/** The opposite of `seal`. Throws `DamagedObject`. */
export function unseal(key: string, bytes: Uint8Array): { readonly header: Uint8Array; readonly content: Uint8Array } {
  const envelope = new EnvelopeReader(key)
  const content = envelope.push(bytes)
  return { header: envelope.finish(), content }
}

function hashFor(key: string): Hash {
  return createHash('sha256').update(`${key}\n`)
}
