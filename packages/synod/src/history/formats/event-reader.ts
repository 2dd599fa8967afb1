import type { Answered, HistoryEvent, Invoked, NotAnswered } from '../history.ts'
import { MalformedHistory } from '../history.ts'
import { catalogue, resultOf } from '../models/catalogue.ts'
import type { CatalogueEntry } from '../models/catalogue.ts'
import type { Line } from './lines.ts'
import { expectShape, malformed, parseJson } from './lines.ts'
import { anything, integer, list, literal, literals, mismatch, number, oneOf, record, text } from './shape.ts'
import type { Shape } from './shape.ts'

// Reads the event lines of Synod's own history format. A `Shape` validates a JSON value: `accepts(value)` tests the
// value, and `expected` describes the shape for error messages.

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
export class EventReader {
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
    const shape = this.shapeFor(value)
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

  /** Returns the shape that the value's `type` calls for, or undefined if it has no known type. */
  private shapeFor(value: unknown): Shape | undefined {
    if (typeof value !== 'object' || value === null || !('type' in value)) return undefined

    const { type } = value
    // `hasOwn` rules out inherited names, such as "constructor".
    const isKnown = typeof type === 'string' && Object.hasOwn(this.shapesByType, type)
    return isKnown ? this.shapesByType[type] : undefined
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
