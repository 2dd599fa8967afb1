import type { History, HistoryEvent } from '../history.ts'
import type { RegisterOperation, RegisterResult, Value } from '../models/register.ts'
import { CallsInFlight } from './foreign.ts'
import type { Line } from './lines.ts'
import { exactNumber } from './exact-number.ts'
import { malformed } from './lines.ts'

// Reads Jepsen's logs. Each line is one event, with four columns:
//
// - The process, which identifies the client.
// - `type` says whether the line begins a call (`invoke`) or is a response (`ok`, `fail` or `info`).
// - `f` names the function that is called, such as `read`. In Synod's operations, that name is the field `type`.
// - `value` is the argument, the result, or the reason for a failure.

/** What a line must look like, for error messages. */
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
