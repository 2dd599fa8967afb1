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

/** Maintenance/Load: the recent load on this member. */
export function loadReport(etcd: Parts, call: Unary, message: Uint8Array): void {
  const request = decode('LoadRequest', message)
  if (request.seconds > keptSeconds) return refuse(call, tooLong)

  const steps = respond(etcd, call, request)
  // The queue calls this step once per tick, as long as it returns true.
  etcd.responses.steps.add(() => {
    try {
      return !call.cancelled && steps.next().done !== true
    } catch (error) {
      refuse(call, { code: Code.internal, message: `internal error in the load report: ${messageOf(error)}` })
      return false
    }
  })
}

/** Each `yield` waits for a later tick. With `stored`, the client also asks for the stored keys by prefix. */
function* respond({ load, responses }: Parts, call: Unary, { seconds, stored }: Decoded<'LoadRequest'>): Steps<void> {
  // Count the open watches, and the stored keys if asked.
  const waitsUntil = performance.now() + storedWaitMs
  load.watches.refresh()
  if (stored) load.stored.refresh()
  while (load.watches.isCounting) yield
  if (stored) while (load.stored.isCounting && performance.now() < waitsUntil) yield

  const failure = load.watches.failure ?? (stored ? load.stored.failure : undefined)
  if (failure !== undefined) throw failure.error

  // Add up the recent requests and the watches.
  const { milliseconds, slices } = load.requests.last(seconds || defaultSeconds, performance.now())
  const sum = new LoadTables()
  for (const tables of [...slices, load.watches.latest]) {
    if (tables !== undefined) sum.addAll(tables)
    yield
  }

  const storedKeys = stored ? load.stored.latest : undefined
  call.respond(responses.encode('LoadResponse', { milliseconds, ...sum.report(), ...storedKeys }))
}
