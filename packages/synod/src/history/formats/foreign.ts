// Readers for the history formats of two other checkers, Porcupine and Jepsen. In both, a _process_ is a client, and
// `f` is the name of the function that it calls.

import type { History, HistoryEvent } from '../history.ts'
import { MalformedHistory } from '../history.ts'
import type { KeyValueOperation, KeyValueResult } from '../models/key-value.ts'
import type { RegisterOperation, RegisterResult, Value } from '../models/register.ts'
import { ednMap } from './edn.ts'
import type { EdnMap } from './edn.ts'
import type { Line } from './lines.ts'
import { exactNumber, malformed } from './lines.ts'
import { excerpt } from './shape.ts'

/** Reads Porcupine's key-value test histories, which have one EDN map per line. Line numbers serve as times. */
export function readPorcupineKeyValue(lines: readonly Line[]): History<KeyValueOperation, KeyValueResult> {
  const calls = new Calls<KeyValueOperation>()
  // The highest :time and :index so far. Both fields are optional.
  const newest = { time: -Infinity, index: -Infinity }
  const events = lines.map((line) => {
    const fields = ednMap(line, keyValueForm)
    const unknownField = [...fields.keys()].find((name) => !keyValueFields.has(name))
    if (unknownField !== undefined)
      throw new MalformedHistory(
        `line ${line.number}: unknown field :${excerpt(unknownField)}: expected ${keyValueForm}`,
      )

    // Only the line order is used, so timestamps that contradict it would lead to a wrong verdict.
    for (const name of ['time', 'index'] as const) {
      const value = fields.get(name) ?? newest[name]
      if (typeof value !== 'number' || value < newest[name])
        throw malformed(line.number, `lines in the order of a numeric :${name}`, line.text)
      newest[name] = value
    }

    return keyValueEvent(line, fields, calls)
  })
  return { model: 'key-value', events }
}

/** What a line must look like, for error messages. */
const keyValueForm = '{:process N, :type :invoke or :ok, :f :get, :put or :append, :key "…", :value "…" or nil}'
const keyValueFields = new Set(['process', 'type', 'f', 'key', 'value', 'time', 'index'])

function keyValueEvent(
  line: Line,
  fields: EdnMap,
  calls: Calls<KeyValueOperation>,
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

  if (type !== 'ok' || (f === 'get' && typeof value !== 'string')) throw malformed(line.number, keyValueForm, line.text)

  calls.respond(line, client, (call) => {
    if (call.type !== f || call.key !== key) return false
    // The response to a write repeats its value, or has none.
    return call.type === 'get' || value === null || value === call.value
  })
  return { type, time, client, result: f === 'get' && typeof value === 'string' ? value : null }
}

/** Returns the name of an EDN keyword, such as `invoke` for `:invoke`, or undefined for any other value. */
function keyword(value: ReturnType<EdnMap['get']>): string | undefined {
  return typeof value === 'object' ? value?.keyword : undefined
}

/** The call that each process has in flight. In these formats a response repeats its call, so the two can be compared. */
class Calls<Operation extends { readonly type: string }> {
  private readonly inFlight = new Map<string, { readonly line: number; readonly operation: Operation }>()

  invoke(line: Line, process: string, operation: Operation): Operation {
    const call = this.inFlight.get(process)
    if (call !== undefined) throw this.unanswered(line, call)
    this.inFlight.set(process, { line: line.number, operation })
    return operation
  }

  /** Ends the process's call. Throws `MalformedHistory` if it has none, or if `matches` rejects its operation. */
  respond(line: Line, process: string, matches: (operation: Operation) => boolean): void {
    const call = this.inFlight.get(process)
    if (call === undefined) throw malformed(line.number, `a call of process ${process} before its response`, line.text)
    if (!matches(call.operation)) throw this.unanswered(line, call)
    this.inFlight.delete(process)
  }

  private unanswered(line: Line, call: { readonly line: number; readonly operation: Operation }): MalformedHistory {
    return malformed(line.number, `a response to the :${call.operation.type} call in line ${call.line}`, line.text)
  }
}

const jepsenForm =
  'INFO  jepsen.util - PROCESS<tab>:invoke, :ok, :fail or :info<tab>:read, :write or :cas<tab>nil, a number, [from to] or :timed-out'

/**
 * Reads a Jepsen 0.0.x log of a compare-and-set register. A cas with `:fail` completed and found another value, and
 * `:info` is an unknown outcome. Nemesis lines are skipped. Line numbers serve as times.
 */
export function readJepsenLog(lines: readonly Line[]): History<RegisterOperation, RegisterResult> {
  const calls = new Calls<RegisterOperation>()
  const events = lines.flatMap((line): HistoryEvent<RegisterOperation, RegisterResult>[] => {
    const found = /^INFO\s+jepsen\.util - (\S+)\s+:(invoke|ok|fail|info)\s+:([\w-]+)\s+(.*)$/.exec(line.text)
    if (found === null) throw malformed(line.number, jepsenForm, line.text)
    const [, client = '', type = '', f = '', value = ''] = found
    if (client === ':nemesis') return []

    const time = line.number
    if (type === 'invoke')
      return [{ type, time, client, operation: calls.invoke(line, client, registerOperation(line, f, value)) }]

    // A response repeats the arguments of its call. One that is not :ok may give a reason instead, such as :timed-out.
    const hasReason = type !== 'ok' && !/^(?:-?\d+|\[.*\])$/.test(value)
    calls.respond(line, client, (call) =>
      hasReason ? call.type === f : JSON.stringify(call) === JSON.stringify(registerOperation(line, f, value)),
    )

    // A cas that failed without a reason has completed, and its result is false. One that timed out is unknown. Any
    // other failure means that the operation did not take effect.
    if (type === 'info') return [{ type: 'unknown', time, client, reason: value }]
    if (type === 'fail' && f === 'cas' && value === ':timed-out')
      return [{ type: 'unknown', time, client, reason: value }]
    if (type === 'fail' && (f !== 'cas' || hasReason)) return [{ type: 'rejected', time, client, reason: value }]
    if (f === 'cas') return [{ type: 'ok', time, client, result: type === 'ok' }]
    return [{ type: 'ok', time, client, result: f === 'write' ? null : registerValue(line, value) }]
  })
  return { model: 'cas-register', events }
}

function registerOperation(line: Line, f: string, value: string): RegisterOperation {
  if (f === 'read') return { type: 'read' }
  if (f === 'write') return { type: 'write', value: registerValue(line, value) }

  const [, from, to] = /^\[(\S+) (\S+)\]$/.exec(value) ?? []
  if (f !== 'cas' || from === undefined || to === undefined) throw malformed(line.number, jepsenForm, line.text)
  return { type: 'cas', from: registerValue(line, from), to: registerValue(line, to) }
}

function registerValue(line: Line, value: string): Value {
  if (value === 'nil') return null
  if (!/^-?\d+$/.test(value)) throw malformed(line.number, jepsenForm, line.text)
  return exactNumber(line.number, value)
}
