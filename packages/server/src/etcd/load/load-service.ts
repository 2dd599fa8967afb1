import { Code, type Unary } from 'synod/internal/grpc'
import type { Steps } from 'synod/internal/store'
import { messageOf } from '../../base/exit.ts'
import { decode } from '../../proto/codec.ts'
import type { Decoded } from '../../proto/message-types.ts'
import { refuse } from '../failures.ts'
import type { Needs } from '../parts.ts'
import { LoadTables } from './load-tables.ts'
import { keptSeconds } from './recent-load.ts'

type Parts = Needs<'load' | 'responses'>

const defaultSeconds = 10
/** How long a call waits for a new count of the stored keys. After that it reports the previous count. */
const storedWaitMs = 2000

const tooLong = {
  code: Code.invalidArgument,
  message: `etcdserver: a load report covers at most ${keptSeconds} seconds`,
}

/** Handles Maintenance/Load, which reports the recent requests, the open watches and, if asked, the stored keys. */
export function loadReport(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decode('LoadRequest', message)
  if (request.seconds > keptSeconds) return refuse(call, tooLong)

  const responding = respond(etcd, call, request)
  // `responses.steps` is a queue of background work. It calls this function once per tick, as long as it returns true.
  etcd.responses.steps.add(() => {
    try {
      return !call.cancelled && responding.next().done !== true
    } catch (error) {
      refuse(call, { code: Code.internal, message: `internal error in the load report: ${messageOf(error)}` })
      return false
    }
  })
}

/** Builds and sends the report. Each `yield` waits for a later tick. */
function* respond({ load, responses }: Parts, call: Unary, request: Decoded<'LoadRequest'>): Steps<void> {
  const { seconds, stored: wantsStoredKeys } = request
  const { watches: watchCensus, stored: keyCensus } = load

  // A census counts in the background, and keeps its latest result. `refresh` starts a new count if one is due.
  const keyDeadline = performance.now() + storedWaitMs
  watchCensus.refresh()
  if (wantsStoredKeys) keyCensus.refresh()

  while (watchCensus.isCounting) yield
  if (wantsStoredKeys) {
    while (keyCensus.isCounting && performance.now() < keyDeadline) yield
  }

  const failure = watchCensus.failure ?? (wantsStoredKeys ? keyCensus.failure : undefined)
  if (failure !== undefined) throw failure.error

  // Requests are recorded in slices of a few seconds. Each slice has the same tables as the count of the watches, so
  // all of them can be added up. A `seconds` of 0 means that the client has not chosen a period.
  const { milliseconds, slices } = load.requests.last(seconds || defaultSeconds, performance.now())
  const total = new LoadTables()
  for (const tables of [...slices, watchCensus.latest]) {
    if (tables !== undefined) total.addAll(tables)
    yield
  }

  const storedKeys = wantsStoredKeys ? keyCensus.latest : undefined
  call.respond(responses.encode('LoadResponse', { milliseconds, ...total.report(), ...storedKeys }))
}
