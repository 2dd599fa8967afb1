import type { Answered, History, HistoryEvent, Invoked, NotAnswered } from '../history.ts'
import { MalformedHistory } from '../history.ts'
import { catalogue, resultOf } from '../models/catalogue.ts'
import type { CatalogueEntry } from '../models/catalogue.ts'
import type { Line } from './lines.ts'
import { expectShape, malformed, parseJson } from './lines.ts'
import { anything, list, literal, literals, mismatch, number, oneOf, record, text, integer } from './shape.ts'
import type { Shape } from './shape.ts'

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

/** Returns the shape of each type of event. `operation` is the shape of the model's operations. */
function eventShapes(operation: Shape): Readonly<Record<string, Shape>> {
  const failure = record({ type: literals('rejected', 'unknown'), time: number, client: text, reason: text })
  const keyChange = oneOf(
    record({ type: literal('put'), key: text, value: text }),
    record({ type: literal('delete'), key: text }),
  )
  return {
    // A client starts an operation.
    invoke: record({ type: literal('invoke'), time: number, client: text, operation }),
    // The operation succeeded. The result's shape depends on the operation, and is checked separately.
    ok: record({ type: literal('ok'), time: number, client: text, result: anything }),
    // The operation failed, and had no effect.
    rejected: failure,
    // The operation failed, but may have had an effect.
    unknown: failure,
    // Not part of an operation: the changes that made up one revision of a key-value store, as seen by a watch.
    observed: record({ type: literal('observed'), time: number, revision: integer, changes: list(keyChange) }),
  }
}

/** An operation that a client has invoked, and that has no response yet. */
interface PendingCall {
  readonly lineNumber: number
  readonly resultShape: Shape
}

/** Parses and validates the events of one history, in order. */
class EventReader {
  /** The shapes of a built-in model's operations and results. Undefined for a user's model, which validates its own. */
  private readonly builtInModel: CatalogueEntry | undefined
  private readonly shapesByType: Readonly<Record<string, Shape>>
  /** Describes a valid line, for error messages. */
  private readonly expectedEvent: string
  /** By client name. Each client has at most one operation in flight. */
  private readonly pendingCalls = new Map<string, PendingCall>()
  private previousTime = Number.NEGATIVE_INFINITY

  constructor(model: string) {
    this.builtInModel = Object.hasOwn(catalogue, model) ? catalogue[model] : undefined
    this.shapesByType = eventShapes(this.builtInModel?.operation ?? anything)
    this.expectedEvent = `an event with the type ${Object.keys(this.shapesByType).join(', ')}`
  }

  read(line: Line): HistoryEvent {
    const value = parseJson(line, this.expectedEvent)
    const type = typeof value === 'object' && value !== null && 'type' in value ? value.type : undefined
    const shape =
      typeof type === 'string' && Object.hasOwn(this.shapesByType, type) ? this.shapesByType[type] : undefined
    if (shape === undefined) throw malformed(line.number, this.expectedEvent, line.text)

    expectShape(line, shape, value)
    const event = value as HistoryEvent

    if (event.time < this.previousTime)
      throw malformed(line.number, `a time of ${this.previousTime} or later`, line.text)
    this.previousTime = event.time

    if (event.type === 'invoke') this.beginCall(event, line)
    else if (event.type !== 'observed') this.endCall(event, line)
    return event
  }

  /** Records that a client has invoked an operation. Throws if that client still awaits an earlier response. */
  private beginCall({ client, operation }: Invoked, line: Line): void {
    const earlierCall = this.pendingCalls.get(client)
    if (earlierCall !== undefined)
      throw malformed(line.number, `a response to ${client}'s call in line ${earlierCall.lineNumber}`, line.text)

    const resultShape = this.builtInModel === undefined ? anything : resultOf(this.builtInModel, operation)
    this.pendingCalls.set(client, { lineNumber: line.number, resultShape })
  }

  /** Matches a response with its client's call. Throws if there is no call, or if the result does not fit the call. */
  private endCall(response: Answered | NotAnswered, line: Line): void {
    const call = this.pendingCalls.get(response.client)
    if (call === undefined) throw malformed(line.number, `a call by ${response.client} before its response`, line.text)
    this.pendingCalls.delete(response.client)

    const { lineNumber, resultShape } = call
    if (response.type === 'ok' && !resultShape.accepts(response.result)) {
      // `mismatch` quotes the shape's description, so extend that description to name the call.
      const expected = `a response to the call in line ${lineNumber}, with the result: ${resultShape.expected}`
      const problem = mismatch({ ...resultShape, expected }, response.result, line.text)
      throw new MalformedHistory(`line ${line.number}: ${problem}`)
    }
  }
}
