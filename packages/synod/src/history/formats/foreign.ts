// Readers for the history formats of two other checkers, Porcupine and Jepsen. In both, a line is one event:
//
// - `process` identifies the client.
// - `type` says whether the line begins a call (`invoke`) or is a response, such as `ok`.
// - `f` names the function that is called, such as `put`. In Synod's operations, that name is the field `type`.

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

/** What a line must look like, for error messages. */
const keyValueForm = '{:process N, :type :invoke or :ok, :f :get, :put or :append, :key "…", :value "…" or nil}'
const keyValueFields = new Set(['process', 'type', 'f', 'key', 'value', 'time', 'index'])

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

/**
 * The call that each process has in flight. In these formats a response repeats its call, so the two can be compared.
 */
class CallsInFlight<Operation extends { readonly type: string }> {
  private readonly inFlight = new Map<string, { readonly line: number; readonly operation: Operation }>()

  /** Begins the process's call, and returns `operation`. Throws `MalformedHistory` if it already has one in flight. */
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

  /** The error for a line that should have been the response to `call`, but is not. */
  private unanswered(line: Line, call: { readonly line: number; readonly operation: Operation }): MalformedHistory {
    return malformed(line.number, `a response to the :${call.operation.type} call in line ${call.line}`, line.text)
  }
}

const jepsenForm =
  'INFO  jepsen.util - PROCESS<tab>:invoke, :ok, :fail or :info<tab>:read, :write or :cas<tab>nil, a number, [from to] or :timed-out'

/**
 * Reads a Jepsen 0.0.x log of a register with the operations read, write and cas (compare and set). Line numbers serve
 * as times. The lines of the _nemesis_, which is Jepsen's fault injector, are skipped.
 */
export function readJepsenLog(lines: readonly Line[]): History<RegisterOperation, RegisterResult> {
  const calls = new CallsInFlight<RegisterOperation>()
  const events = lines.flatMap((line): HistoryEvent<RegisterOperation, RegisterResult>[] => {
    const found = /^INFO\s+jepsen\.util - (\S+)\s+:(invoke|ok|fail|info)\s+:([\w-]+)\s+(.*)$/.exec(line.text)
    if (found === null) throw malformed(line.number, jepsenForm, line.text)
    const [, client = '', type = '', f = '', value = ''] = found
    if (client === ':nemesis') return []

    const time = line.number
    if (type === 'invoke')
      return [{ type, time, client, operation: calls.invoke(line, client, registerOperation(line, f, value)) }]

    // A response normally repeats the arguments of its call, such as `3` or `[3 4]`. A response other than :ok may give
    // a reason in their place, such as :timed-out. Then only the function can be compared with the call.
    const looksLikeArguments = /^(?:-?\d+|\[.*\])$/.test(value)
    const hasReason = type !== 'ok' && !looksLikeArguments
    calls.respond(line, client, (call) => {
      if (hasReason) return call.type === f
      return JSON.stringify(call) === JSON.stringify(registerOperation(line, f, value))
    })

    return [jepsenOutcome(line, { client, type, f, value, hasReason })]
  })
  return { model: 'cas-register', events }
}

/** The columns of a line that ends a call. */
interface JepsenResponse {
  readonly client: string
  /** `ok`, `fail` or `info`. */
  readonly type: string
  readonly f: string
  readonly value: string
  /** Whether `value` is the reason for a failure, such as :timed-out. */
  readonly hasReason: boolean
}

function jepsenOutcome(
  line: Line,
  { client, type, f, value, hasReason }: JepsenResponse,
): HistoryEvent<RegisterOperation, RegisterResult> {
  const time = line.number

  // :info is Jepsen's word for an unknown outcome. A cas that timed out may have taken effect, even if it says :fail.
  const isUnknown = type === 'info' || (type === 'fail' && f === 'cas' && value === ':timed-out')
  if (isUnknown) return { type: 'unknown', time, client, reason: value }

  // A cas also says :fail, but without a reason, if the register held another value. Such a cas has completed, with the
  // result false. Every other failure means that the operation did not take effect.
  const isRejected = type === 'fail' && (f !== 'cas' || hasReason)
  if (isRejected) return { type: 'rejected', time, client, reason: value }

  if (f === 'cas') return { type: 'ok', time, client, result: type === 'ok' }
  return { type: 'ok', time, client, result: f === 'write' ? null : registerValue(line, value) }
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
