import type { History, HistoryEvent } from '../history.ts'
import { MalformedHistory } from '../history.ts'
import { anything, list, literals, mismatch, number, record, text, integer, boolean } from './shape.ts'

/** An operation as the file has it. */
interface TimedOperation {
  readonly client: number
  /** The time of the invocation. */
  readonly call: number
  /** The time of the response. */
  readonly return: number
  /** The operation's name, such as `write`. `value` is its argument. */
  readonly op: string
  readonly value?: unknown
  readonly result?: unknown
}

interface Case {
  readonly name: string
  readonly model: string
  readonly initial: unknown
  readonly operations: readonly TimedOperation[]
}

/** Validates a `Case`. A field whose name ends in `?` is optional. */
const caseShape = record({
  name: text,
  model: literals('register', 'set', 'nondeterministic-register'),
  'initial?': anything,
  // The verdict that the file's author expects. It is ignored.
  'linearizable?': boolean,
  operations: list(
    record({ client: integer, call: number, return: number, op: text, 'value?': anything, 'result?': anything }),
  ),
})

/** Other names for operations of our models. */
const operationAliases = new Map([
  ['put', 'write'],
  ['get', 'read'],
])

/**
 * Reads one of the formats of `synod check`: a JSON array of small histories (cases), each with a name, a model, an
 * initial state and timed operations. Throws `MalformedHistory`.
 */
export function readCases(value: unknown): History[] {
  if (!Array.isArray(value)) throw new MalformedHistory(`expected a list of cases, ${caseShape.expected}`)
  if (value.length === 0) throw new MalformedHistory('no history found: the list of cases is empty')

  return value.map((item: unknown, i) => {
    if (!caseShape.accepts(item))
      throw new MalformedHistory(`case ${i + 1}: ${mismatch(caseShape, item, JSON.stringify(item))}`)

    const { name, model, initial, operations } = item as Case
    for (const [j, operation] of operations.entries()) {
      const problem = problemOf(operation)
      if (problem !== undefined) throw new MalformedHistory(`case ${i + 1}, operation ${j + 1}: ${problem}`)
    }

    // Order the events by time. Ties matter: if a client's call returns at time 5 and its next call begins at time 5,
    // the response must come first. So first order the operations, each of which yields its invocation and then its
    // response. The second sort is stable, and keeps that order among events with equal times.
    const byInvocation = operations.toSorted((a, b) => a.call - b.call || a.return - b.return)
    const events = byInvocation.flatMap(eventsOf).toSorted((a, b) => a.time - b.time)
    return { name, model, initial, events }
  })
}

/** Describes what is wrong with an operation, or returns undefined if it is valid. */
function problemOf({ call, return: returned, op, result }: TimedOperation): string | undefined {
  if (returned < call) return `it returns at ${returned}, before its call at ${call}`

  const isRead = op === 'get' || op === 'read'
  return isRead && result === undefined ? `${op} has no result` : undefined
}

/** Returns an operation's invocation and its response. The result `"unknown"` stands for an unknown outcome. */
function eventsOf({ client: id, call, return: returned, op, value, result }: TimedOperation): HistoryEvent[] {
  const client = String(id)
  const type = operationAliases.get(op) ?? op
  const operation = value === undefined ? { type } : { type, value }
  const response: HistoryEvent =
    result === 'unknown'
      ? { type: 'unknown', time: returned, client, reason: 'its answer is unknown' }
      : { type: 'ok', time: returned, client, result: result ?? null }
  return [{ type: 'invoke', time: call, client, operation }, response]
}
