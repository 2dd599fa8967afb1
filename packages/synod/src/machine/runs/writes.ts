import { encodeUtf8, Malformed } from '../../core/index.ts'

/** How many bytes a command may write, return and request in all. A log entry has 1 MiB more for its other fields. */
const runBytesMax = 19 * 2 ** 20

/** The most bytes that the log's encoding adds to one text, such as for its length and a timer's time. */
const textOverhead = 16

/**
 * Collects the writes of one command or transaction while it runs. They go into the log, and the members replay them. Each
 * write is one line, in a format that the storage chooses.
 */
export class Writes {
  private lines = ''
  /** The length of all lines, including any that were refused. */
  private length = 0

  /** Grows with each write. */
  get size(): number {
    return this.length
  }

  /** The line must not contain a line break. Throws a `RangeError` once the writes cannot fit into a log entry. */
  add(line: string): void {
    this.checkSpaceFor(line.length + 1)

    this.length += line.length + 1
    this.lines += `${line}\n`
  }

  /** Throws a `RangeError` unless further lines of this total length, with their line breaks, fit into a log entry. */
  checkSpaceFor(length: number): void {
    if (this.length + length <= runBytesMax) return

    // Fail now, so that an oversized command does not keep the leader busy. The command may catch this error, but
    // `length` stays too high, so `textIfFitsWith` throws it again.
    this.length += length
    throw tooLarge(this.length)
  }

  /**
   * Returns all writes as one text. `others` are the command's other texts, such as its result, which go into the same
   * log entry. Throws a `RangeError` if they do not all fit.
   */
  textIfFitsWith(others: readonly string[]): string {
    let length = this.length
    for (const text of others) length += text.length + textOverhead

    // A UTF-16 code unit takes at most three bytes of UTF-8. The exact size is computed only if that could be too much.
    if (3 * length <= runBytesMax) return this.lines

    // `length` has counted one byte for each code unit. Add the further bytes that UTF-8 needs.
    let bytes = length
    for (const text of [this.lines, ...others]) bytes += encodeUtf8(text).length - text.length
    if (bytes > runBytesMax) throw tooLarge(bytes)
    return this.lines
  }
}

function tooLarge(bytes: number): RangeError {
  const message =
    `the command's writes, result and requests have at least ${bytes} bytes, but a log entry holds ${runBytesMax}: ` +
    'split the work into several commands'
  return Object.assign(new RangeError(message), { code: 'too-large' })
}

/** Calls `visit` with each line of a text that `Writes.textIfFitsWith` has returned. Throws `Malformed`. */
export function forEachWrite(writes: string, visit: (line: string) => void): void {
  for (let start = 0; start < writes.length;) {
    const end = writes.indexOf('\n', start)
    if (end === -1) throw new Malformed('the last write of a run is incomplete')

    visit(writes.slice(start, end))
    start = end + 1
  }
}
