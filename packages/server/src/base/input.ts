import { closeSync, createReadStream, fstatSync, openSync, readSync } from 'node:fs'
import { CommandError, messageOf, UsageError } from './exit.ts'
import { decodeText, NotText } from './text-decoding.ts'

// Reads the files and the standard input that users give to a command. Sizes are limited, text is decoded strictly, and
// every error names the input.

/**
 * The default size limit for a file or standard input. There must be a limit, because devices and pipes may be endless,
 * and a JavaScript string holds at most 512 MB.
 */
const inputBytesMax = 256_000_000
const chunkBytes = 1 << 20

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
