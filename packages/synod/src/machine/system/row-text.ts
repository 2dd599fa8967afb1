// The rows of a `TimedTable`, which stores timers or idempotency keys, and the functions that parse them. Rows are kept
// in texts called _pages_, one to a line. A line has the time, the name as JSON, `value` and `unchecked`, separated by
// tabs. Below, `text` is a page, and `start` is the position at which a row begins.

export interface TimedRow {
  readonly name: string
  /** A non-negative integer. */
  readonly time: number
  /** It must not contain a tab or a line break. */
  readonly value: string
  /** A second value of the same form. The table's checksum omits it, so it may differ between members. */
  readonly unchecked: string
}

const tabCode = 0x09
const zeroCode = 0x30
/** Any number of lines, each with a time, a quoted name and two values. */
export const validRows: RegExp = /^(?:\d{1,16}\t"[^\t\n]+"\t[^\t\n]*\t[^\t\n]*\n)*$/

export function rowIn(text: string, start: number): TimedRow {
  const [time, name = '', value = '', unchecked = ''] = text.slice(start, endOf(text, start) - 1).split('\t')
  return { name: JSON.parse(name) as string, time: Number(time), value, unchecked }
}

/** Where the row that begins at `start` ends, which is where the next one begins. */
export function endOf(text: string, start: number): number {
  return text.indexOf('\n', start) + 1
}

/** Parses the time of a row without creating a string. */
export function timeAt(text: string, start: number): number {
  let time = 0
  for (let at = start; text.charCodeAt(at) !== tabCode; at++) time = 10 * time + (text.charCodeAt(at) - zeroCode)
  return time
}

export function earliestTimeIn(text: string): number {
  let earliest = Infinity
  for (let at = 0; at < text.length; at = endOf(text, at)) earliest = Math.min(earliest, timeAt(text, at))
  return earliest
}
