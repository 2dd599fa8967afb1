import type { History, HistoryEvent } from '../history.ts'
import { MalformedHistory } from '../history.ts'
import type { KeyValueOperation, KeyValueResult } from '../models/key-value.ts'
import { ednMap } from './edn.ts'
import type { EdnMap } from './edn.ts'
import { CallsInFlight } from './foreign.ts'
import type { Line } from './lines.ts'
import { malformed } from './lines.ts'
import { excerpt } from './shape.ts'

// Reads the history format of Porcupine, another linearizability checker. Each line is one event, written as a map in
// EDN, Clojure's data notation:
//
// - `process` identifies the client.
// - `type` says whether the line begins a call (`invoke`) or is its response (`ok`).
// - `f` names the function that is called, such as `put`. In Synod's operations, that name is the field `type`.

/** What a line must look like, for error messages. */
const keyValueForm = '{:process N, :type :invoke or :ok, :f :get, :put or :append, :key "…", :value "…" or nil}'
const keyValueFields = new Set(['process', 'type', 'f', 'key', 'value', 'time', 'index'])

/** Reads Porcupine's key-value test histories, which have one EDN map per line. Line numbers serve as times. */
export function readPorcupineKeyValue(lines: readonly Line[]): History<KeyValueOperation, KeyValueResult> {
  // Remembers each client's call, to check its response. Its method `invoke` returns the operation that it is given.
  const calls = new CallsInFlight<KeyValueOperation>()
  // The highest :time and :index so far. Both fields are optional.
  const highest = { time: -Infinity, index: -Infinity }
  const events = lines.map((line) => {
    const fields = ednMap(line, keyValueForm)
    const unknownField = [...fields.keys()].find((name) => !keyValueFields.has(name))
    if (unknownField !== undefined)
      throw new MalformedHistory(
        `line ${line.number}: unknown field :${excerpt(unknownField)}: expected ${keyValueForm}`,
      )

    // The events are ordered by their line numbers. If :time or :index implied another order, the verdict could be
    // wrong, so neither may decrease.
    for (const name of ['time', 'index'] as const) {
      const value = fields.get(name) ?? highest[name]
      if (typeof value !== 'number' || value < highest[name])
        throw malformed(line.number, `lines in the order of a numeric :${name}`, line.text)
      highest[name] = value
    }

    return keyValueEvent(line, fields, calls)
  })
  return { model: 'key-value', events }
}

function keyValueEvent(
  line: Line,
  fields: EdnMap,
  calls: CallsInFlight<KeyValueOperation>,
): HistoryEvent<KeyValueOperation, KeyValueResult> {
  const process = fields.get('process')
  const key = fields.get('key')
  const value = fields.get('value') ?? null
  const type = keyword(fields.get('type'))
  const f = keyword(fields.get('f'))
  if (typeof process !== 'number' || typeof key !== 'string') throw malformed(line.number, keyValueForm, line.text)

  const time = line.number
  const client = String(process)
  if (type === 'invoke' && f === 'get' && value === null)
    return { type, time, client, operation: calls.invoke(line, client, { type: f, key }) }
  if (type === 'invoke' && (f === 'put' || f === 'append') && typeof value === 'string')
    return { type, time, client, operation: calls.invoke(line, client, { type: f, key, value }) }

  // Anything else must be a response, and the response to a get must have the value that was read.
  if (type !== 'ok' || (f === 'get' && typeof value !== 'string')) throw malformed(line.number, keyValueForm, line.text)

  const matchesResponse = (call: KeyValueOperation): boolean => {
    if (call.type !== f || call.key !== key) return false
    // The response to a write repeats its value, or has none.
    return call.type === 'get' || value === null || value === call.value
  }
  // This throws unless the client has a call in flight that matches.
  calls.respond(line, client, matchesResponse)
  return { type, time, client, result: f === 'get' && typeof value === 'string' ? value : null }
}

/** Returns the name of an EDN keyword, such as `invoke` for `:invoke`, or undefined for any other value. */
function keyword(value: ReturnType<EdnMap['get']>): string | undefined {
  return typeof value === 'object' ? value?.keyword : undefined
}
