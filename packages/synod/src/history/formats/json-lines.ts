import type { History, HistoryEvent } from '../history.ts'
import { MalformedHistory } from '../history.ts'
import { catalogue, resultOf } from '../models/catalogue.ts'
import type { CatalogueEntry } from '../models/catalogue.ts'
import type { Line } from './lines.ts'
import { expectShape, malformed, parseJson } from './lines.ts'
import { anything, list, literal, literals, number, oneOf, record, text, integer } from './shape.ts'
import type { Shape } from './shape.ts'

/** The version that is written, and the only one that is read. */
export const historyVersion = 1

/**
 * Serializes a history as JSON lines: a header such as `{"synod":"history","version":1,"model":"store"}`, then one
 * event per line. You can concatenate several histories in one file.
 */
export function writeHistory({ model, initial, name, events }: History): string {
  const header = { synod: 'history', version: historyVersion, model, initial, name }
  return `${[header, ...events].map((line) => JSON.stringify(line)).join('\n')}\n`
}

interface Header {
  readonly synod: 'history'
  readonly version: number
  readonly model: string
  readonly initial?: unknown
  readonly name?: string
}

const headerShape = record({
  synod: literal('history'),
  version: integer,
  model: text,
  'initial?': anything,
  'name?': text,
})

/**
 * Whether the line is the header of a history. Searching its text is not enough: the header's fields may come in any
 * order, and an operation of a user's model may contain the same strings.
 */
export function isHeader(line: string): boolean {
  if (!/"synod"\s*:\s*"history"/.test(line)) return false

  try {
    return Object(JSON.parse(line)).synod === 'history'
  } catch {
    // A damaged line that looks like a header counts as one, so that `readHeader` reports the error.
    return true
  }
}

/** Reads the histories that `writeHistory` wrote. Throws `MalformedHistory` with the line's number. */
export function readJsonLines(lines: readonly Line[]): History[] {
  const histories: { header: Header; events: HistoryEvent[]; reader: EventReader }[] = []
  for (const line of lines) {
    if (isHeader(line.text)) {
      const header = readHeader(line)
      histories.push({ header, events: [], reader: new EventReader(header.model) })
      continue
    }

    const current = histories.at(-1)
    if (current === undefined) throw malformed(line.number, `a history header, ${headerShape.expected}`, line.text)
    current.events.push(current.reader.read(line))
  }
  return histories.map(({ header, events }) => historyOf(header, events))
}

function historyOf({ model, initial, name }: Header, events: readonly HistoryEvent[]): History {
  return { model, ...(initial === undefined ? {} : { initial }), ...(name === undefined ? {} : { name }), events }
}

function readHeader(line: Line): Header {
  const header = parseJson(line, `a history header, ${headerShape.expected}`)
  // Another version may have other fields. So this first check allows unknown fields, by passing a list to collect
  // them, and the strict check follows that of the version.
  if (!headerShape.accepts(header, []))
    throw malformed(line.number, `a history header, ${headerShape.expected}`, line.text)

  const { version } = header as Header
  if (version !== historyVersion) {
    throw new MalformedHistory(
      `line ${line.number}: the history has version ${version}, and this version of Synod reads version ${historyVersion}: ` +
        `check it with the version of Synod that recorded it, or record it again`,
    )
  }

  expectShape(line, headerShape, header)
  return header as Header
}

// The shapes of all events but invocations, whose operation depends on the model.
const time = number
const outcomes = {
  ok: record({ type: literal('ok'), time, client: text, result: anything }),
  other: record({ type: literals('rejected', 'unknown'), time, client: text, reason: text }),
  observed: record({
    type: literal('observed'),
    time,
    revision: integer,
    changes: list(
      oneOf(record({ type: literal('put'), key: text, value: text }), record({ type: literal('delete'), key: text })),
    ),
  }),
}

/** Reads the events of one history: each on its own line, with operation and result as the model expects them. */
class EventReader {
  private readonly shapes: Readonly<Record<string, Shape>>
  /** Undefined for a user's model, which checks its operations itself. */
  private readonly entry: CatalogueEntry | undefined
  /** The call for which each client awaits a response. */
  private readonly waiting = new Map<string, { readonly line: number; readonly result: Shape }>()
  private readonly expected: string
  /** The time of the previous event. */
  private now = Number.NEGATIVE_INFINITY

  constructor(model: string) {
    this.entry = Object.hasOwn(catalogue, model) ? catalogue[model] : undefined
    this.shapes = {
      invoke: record({ type: literal('invoke'), time, client: text, operation: this.entry?.operation ?? anything }),
      ok: outcomes.ok,
      rejected: outcomes.other,
      unknown: outcomes.other,
      observed: outcomes.observed,
    }
    this.expected = `an event with the type ${Object.keys(this.shapes).join(', ')}`
  }

  read(line: Line): HistoryEvent {
    const value = parseJson(line, this.expected)
    const type = typeof value === 'object' && value !== null && 'type' in value ? value.type : undefined
    const shape = typeof type === 'string' && Object.hasOwn(this.shapes, type) ? this.shapes[type] : undefined
    if (shape === undefined) throw malformed(line.number, this.expected, line.text)

    expectShape(line, shape, value)
    const event = value as HistoryEvent
    this.checkSequence(event, line)
    return event
  }

  /** Checks that time does not go back, that calls and responses alternate, and that a result fits its operation. */
  private checkSequence(event: HistoryEvent, line: Line): void {
    if (event.time < this.now) throw malformed(line.number, `a time of ${this.now} or later`, line.text)
    this.now = event.time
    if (event.type === 'observed') return

    const call = this.waiting.get(event.client)
    if (event.type === 'invoke') {
      if (call !== undefined)
        throw malformed(line.number, `a response to ${event.client}'s call in line ${call.line}`, line.text)
      const result = this.entry === undefined ? anything : resultOf(this.entry, event.operation)
      this.waiting.set(event.client, { line: line.number, result })
      return
    }

    if (call === undefined) throw malformed(line.number, `a call by ${event.client} before its response`, line.text)
    this.waiting.delete(event.client)
    if (event.type !== 'ok' || call.result.accepts(event.result)) return

    // The result does not fit, so this throws, with a message that names the call.
    const expected = `a response to the call in line ${call.line}, with the result: ${call.result.expected}`
    expectShape(line, { ...call.result, expected }, event.result)
  }
}
