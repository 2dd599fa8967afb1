import { isUtf8 } from 'node:buffer'
import { closeSync, createReadStream, fstatSync, openSync, readSync } from 'node:fs'
import { CommandError, messageOf, UsageError } from './exit.ts'

// Reads the files and the standard input that users give to a command. Sizes are limited, text is decoded strictly, and
// every error names the input.

/**
 * The default size limit for a file or standard input. There must be a limit, because devices and pipes may be endless,
 * and a JavaScript string holds at most 512 MB.
 */
const inputBytesMax = 256_000_000
const chunkBytes = 1 << 20
const newline = 0x0a

/** The input cannot be used as text: either its encoding is invalid, or it exceeds the size limit. */
export class NotText extends UsageError {}

/**
 * A file that a member needs at startup cannot be read. The file may be mounted later, so the member should be started
 * again. That is why this is not a `UsageError`, whose exit code tells a service manager not to retry.
 */
export class UnavailableFile extends CommandError {}

/** A size limit, and the advice that the error message gives if the input is larger. */
export interface InputLimit {
  readonly bytes?: number
  readonly advice?: string
}

/** Reads a text file. `name` is how error messages refer to it. Throws a `UsageError`, which may be a `NotText`. */
export function readText(file: string, name: string = file): string {
  return decodeText(readBytes(file, name), name)
}

/** Like `readText`, for a file that may be binary. */
export function readBytes(file: string, name: string = file, limit: InputLimit = {}): Buffer {
  const input = new LimitedInput(name, limit)
  try {
    const descriptor = openSync(file, 'r')
    try {
      return readToEnd(descriptor, input)
    } finally {
      closeSync(descriptor)
    }
  } catch (error) {
    throw input.errorFor(error)
  }
}

function readToEnd(descriptor: number, input: LimitedInput): Buffer {
  const { size } = fstatSync(descriptor)
  input.checkSize(size)

  // The first read takes all of a regular file. Pipes and devices report the size 0, and are read in chunks.
  let length = size || chunkBytes
  for (;;) {
    const chunk = Buffer.allocUnsafe(length)
    const count = readSync(descriptor, chunk)
    if (count === 0) return input.bytes()

    // Copy a partly filled chunk, so that its unused space can be freed.
    input.add(count === length ? chunk : Buffer.from(chunk.subarray(0, count)))
    length = chunkBytes
  }
}

/** Like `readBytes`, for a file that a member needs at startup. Throws `UnavailableFile`. */
export function readStartupFile(file: string, name: string, limit: InputLimit = {}): Buffer {
  try {
    return readBytes(file, name, limit)
  } catch (error) {
    throw new UnavailableFile(messageOf(error))
  }
}

export async function readStandardInput(): Promise<string> {
  return decodeText(await readStandardBytes(), 'standard input')
}

export async function readStandardBytes(limit: InputLimit = {}): Promise<Buffer> {
  return readStream(process.stdin, new LimitedInput('standard input', limit))
}

/** Like `readBytes`, without blocking the main thread. */
export async function readBytesAsync(file: string, name: string, limit: InputLimit): Promise<Buffer> {
  return readStream(createReadStream(file), new LimitedInput(name, limit))
}

async function readStream(stream: AsyncIterable<Buffer>, input: LimitedInput): Promise<Buffer> {
  try {
    for await (const chunk of stream) input.add(chunk)
  } catch (error) {
    throw input.errorFor(error)
  }
  return input.bytes()
}

/** Collects the chunks of one input, and enforces its size limit. */
class LimitedInput {
  private readonly name: string
  private readonly limit: InputLimit
  private readonly chunks: Buffer[] = []
  private size = 0

  constructor(name: string, limit: InputLimit) {
    this.name = name
    this.limit = limit
  }

  /** Returns the error to throw for a failed read. An error of the size limit is passed on unchanged. */
  errorFor(error: unknown): UsageError {
    if (error instanceof UsageError) return error
    return new UsageError(`${this.name} cannot be read: ${messageOf(error)}`, { cause: error })
  }

  checkSize(size: number): void {
    const { bytes = inputBytesMax, advice } = this.limit
    if (size <= bytes) return

    const message = `${this.name} has more than ${bytes / 1_000_000} MB, and no more is read`
    throw new NotText(advice === undefined ? message : `${message}. ${advice}`)
  }

  add(chunk: Buffer): void {
    this.size += chunk.length
    this.checkSize(this.size)
    this.chunks.push(chunk)
  }

  bytes(): Buffer {
    // A single chunk needs no copy.
    const [first, second] = this.chunks
    return first !== undefined && second === undefined ? first : Buffer.concat(this.chunks)
  }
}

/**
 * Decodes text in UTF-8 or UTF-16, and removes its byte-order mark. Throws `NotText` for anything else. Other encodings
 * are not guessed, because a wrong guess could decode two different values to the same one.
 */
export function decodeText(bytes: Buffer, name: string): string {
  // UTF-16 shows in the first two bytes. They are either a byte-order mark, or an ASCII character, of which one byte is
  // zero: the second in little-endian order, and the first in big-endian order.
  const firstTwoBytes = bytes.length < 2 ? undefined : bytes.readUInt16BE(0)
  const isLittleEndian = firstTwoBytes === 0xfffe || (bytes[0] !== 0 && bytes[1] === 0)
  const isBigEndian = firstTwoBytes === 0xfeff || (bytes[0] === 0 && bytes[1] !== 0 && bytes.length > 1)
  if (isLittleEndian) return decodeUtf16(bytes, name)
  if (isBigEndian) return decodeUtf16(toLittleEndian(bytes), name)
  if (isUtf8(bytes)) return bytes.toString('utf8').replace(/^\uFEFF/, '')

  const { line, offset } = firstInvalid(bytes)
  const byte = (bytes[offset] ?? 0).toString(16).padStart(2, '0')
  throw new NotText(
    `${name}: line ${line}: expected UTF-8, found the byte 0x${byte} at offset ${offset} of the file: ` +
      (isBinary(bytes) ? 'this is not a text file' : 'convert it, for example with iconv -f latin1 -t utf-8'),
  )
}

function decodeUtf16(littleEndian: Buffer, name: string): string {
  try {
    return new TextDecoder('utf-16le', { fatal: true }).decode(littleEndian)
  } catch (cause) {
    const message = `${name}: expected UTF-16 because of its first bytes, but part of it is invalid: save it as UTF-8`
    throw new NotText(message, { cause })
  }
}

/** Converts big-endian UTF-16 in place. An odd length is invalid anyway, and is left for the decoder to reject. */
function toLittleEndian(bytes: Buffer): Buffer {
  return bytes.length % 2 === 0 ? bytes.swap16() : bytes
}

/**
 * Whether the bytes have a control character that text does not use. The error message must not advise converting such
 * a file to UTF-8, which would destroy it.
 */
function isBinary(bytes: Uint8Array): boolean {
  // Text may have the characters from bell to carriage return, and escape.
  return bytes.some((byte) => byte < 0x20 && (byte < 0x07 || byte > 0x0d) && byte !== 0x1b)
}

/** Where the first invalid character begins; offsets count from 0, lines from 1. */
function firstInvalid(bytes: Uint8Array): { readonly line: number; readonly offset: number } {
  let line = 1
  let offset = 0
  while (offset < bytes.length) {
    const lead = bytes[offset] ?? 0
    const length = utf8Length(lead)
    if (length > 1 && !isUtf8(bytes.subarray(offset, offset + length))) return { line, offset }
    if (lead === newline) line++
    offset += length
  }
  return { line, offset: bytes.length }
}

/** The length of the UTF-8 character that begins with this byte. */
function utf8Length(lead: number): number {
  if (lead < 0x80) return 1
  if (lead < 0xe0) return 2
  return lead < 0xf0 ? 3 : 4
}
