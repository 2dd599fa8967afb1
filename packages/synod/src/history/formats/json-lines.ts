import type { History, HistoryEvent } from '../history.ts'
import { MalformedHistory } from '../history.ts'
import { EventReader } from './event-reader.ts'
import type { Line } from './lines.ts'
import { expectShape, malformed, parseJson } from './lines.ts'
import { anything, integer, literal, record, text } from './shape.ts'

// A _history_ records the operations that clients ran, and their outcomes, so that it can be checked for
// linearizability. Its _model_, such as a key-value store, defines the valid operations and their results. This file
// writes and reads histories as JSON lines: a header, and then one event per line.
//
//   {"synod":"history","version":1,"model":"store"}
//   {"type":"invoke","time":0,"client":"c1","operation":{...}}
//   {"type":"ok","time":5,"client":"c1","result":{...}}
//
// A file may hold several histories, each of which begins with its own header.

/** The version of the file format. Files with any other version are rejected. */
export const historyVersion = 1

/** Serializes a history as JSON lines. */
export function writeHistory({ model, initial, name, events }: History): string {
  const header = { synod: 'history', version: historyVersion, model, initial, name }
  return `${[header, ...events].map((line) => JSON.stringify(line)).join('\n')}\n`
}

interface Header {
  /** Marks the line as a header. */
  readonly synod: 'history'
  readonly version: number
  readonly model: string
  /** The state before the first event, if it differs from the model's default. */
  readonly initial?: unknown
  /** Distinguishes the histories in one file. */
  readonly name?: string
}

// A `Shape` validates a JSON value: `accepts(value)` tests the value, and `expected` describes the shape for error
// messages. In a `record`, a name that ends in `?` is an optional field.
const headerShape = record({
  synod: literal('history'),
  version: integer,
  model: text,
  'initial?': anything,
  'name?': text,
})
const expectedHeader = `a history header, ${headerShape.expected}`

/** Whether the line is the header of a history. */
export function isHeader(line: string): boolean {
  // This cheap test rules out almost all events without parsing them.
  if (!/"synod"\s*:\s*"history"/.test(line)) return false

  try {
    // The same text could also be nested in an event's operation, so check that it is a top-level field.
    const parsed = JSON.parse(line) as { readonly synod?: unknown } | null
    return parsed?.synod === 'history'
  } catch {
    // A damaged line that looks like a header counts as one, so that `readHeader` reports the error.
    return true
  }
}

/**
 * Reads the histories that `writeHistory` wrote. Throws `MalformedHistory` with the number of the first invalid line.
 */
export function readJsonLines(lines: readonly Line[]): History[] {
  const histories: { header: Header; events: HistoryEvent[]; reader: EventReader }[] = []
  for (const line of lines) {
    if (isHeader(line.text)) {
      const header = readHeader(line)
      histories.push({ header, events: [], reader: new EventReader(header.model) })
    } else {
      const current = histories.at(-1)
      if (current === undefined) throw malformed(line.number, expectedHeader, line.text)
      current.events.push(current.reader.read(line))
    }
  }
  return histories.map(({ header, events }) => historyOf(header, events))
}

/** Builds a history, and leaves out the optional fields that the header does not have. */
function historyOf({ model, initial, name }: Header, events: readonly HistoryEvent[]): History {
  return { model, ...(initial === undefined ? {} : { initial }), ...(name === undefined ? {} : { name }), events }
}

function readHeader(line: Line): Header {
  const header = parseJson(line, expectedHeader)

  // A file of another version may have extra fields, and its error should be about the version, not about those fields.
  // So unknown fields are tolerated at first. Given a list, `accepts` collects their names there instead of failing.
  const toleratedFields: string[] = []
  if (!headerShape.accepts(header, toleratedFields)) throw malformed(line.number, expectedHeader, line.text)

  const { version } = header as Header
  if (version !== historyVersion) {
    throw new MalformedHistory(
      `line ${line.number}: the history has version ${version}, and this version of Synod reads version ${historyVersion}: ` +
        `check it with the version of Synod that recorded it, or record it again`,
    )
  }

  // The version is ours, so now reject unknown fields too.
  expectShape(line, headerShape, header)
  return header as Header
}
