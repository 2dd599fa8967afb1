import { encodeUtf8 } from '../../core/index.ts'

/** How much a command may write, return and request. A log entry has one more mebibyte for the other fields. */
const runBytesMax = 19 * 2 ** 20

/**
 * Collects the writes of one command while the leader runs it. They go into the log, and the members replay them. Each
 * write is one line, in a format that the storage chooses.
 */
export class Writes {
  private lines = ''
  private length = 0

  /** The line must not contain a line break. Throws a `RangeError` once the writes cannot fit into a log entry. */
  add(line: string): void {
    this.length += line.length + 1

    // Fail early, so that the command does not keep the leader busy. If it catches this error, `textBeside` rejects it.
    if (this.length > runBytesMax) throw tooLarge(this.length)
    this.lines += `${line}\n`
  }

  /** Returns the lines. Throws a `RangeError` if they do not fit into a log entry together with the other texts. */
  textBeside(others: readonly string[]): string {
    let length = this.length
    for (const text of others) length += text.length + textOverhead

    // A UTF-16 code unit takes at most three bytes of UTF-8. The exact size is computed only if that could be too much.
    if (3 * length <= runBytesMax) return this.lines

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

/** The most that the encoding adds for a text, such as its length and a timer's time. */
const textOverhead = 16

/** Calls `visit` with each line of a result of `Writes`. */
export function forEachWrite(writes: string, visit: (line: string) => void): void {
  for (let start = 0; start < writes.length;) {
    const end = writes.indexOf('\n', start)
    visit(writes.slice(start, end))
    start = end + 1
  }
}
