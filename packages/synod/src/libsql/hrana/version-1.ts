/**
 * Version 1 of the protocol has no streams. `/v1/execute` and `/v1/batch` are a pipeline of that one request and a
 * `close`, whose failure is reported with a status.
 *
 * @module
 */
import { present } from '../../core/assert.ts'
import { controlOf } from '../client/control.ts'
import { httpErrorOf } from './errors.ts'
import type { Step, StreamRequest } from './requests.ts'
import { resultBody, type Reply } from './responses.ts'

/**
 * Django's backend sends a transaction as steps without conditions, and does not look at their errors. Half a
 * transaction would then be committed, and a failed COMMIT would pass for a success. So such a batch runs only up to its
 * first error, which fails the whole request.
 */
function isUncheckedTransaction(request: StreamRequest): request is StreamRequest & { readonly type: 'batch' } {
  if (request.type !== 'batch' || request.steps.some(({ condition }) => condition !== undefined)) return false

  const types = request.steps.map(({ statement: { sql } }) => controlOf(String(sql))?.type)
  const isEndedEarly = types.slice(0, -1).some((type) => type === 'commit' || type === 'rollback')
  return types[0] === 'begin' && types.at(-1) === 'commit' && !isEndedEarly
}

/** Returns the steps in the form in which other clients send a transaction. */
function withConditions(steps: readonly Step[]): Step[] {
  const chained = steps.map(({ statement }, at): Step => ({
    statement,
    condition: at === 0 ? undefined : { type: 'ok', step: at - 1 },
  }))
  const rollback: Step = {
    statement: { sql: 'ROLLBACK', positional: [], named: [], wantsRows: false },
    condition: { type: 'not', part: { type: 'ok', step: steps.length - 1 } },
  }
  return [...chained, rollback]
}

/** Returns what must run for these requests. */
export function guardedRequests(requests: readonly StreamRequest[]): StreamRequest[] {
  return requests.map((request) =>
    isUncheckedTransaction(request) ? { type: 'batch', steps: withConditions(request.steps) } : request,
  )
}

/** Takes the requests as they were sent. Throws an `HttpError` for a failure. */
export function version1Body(requests: readonly StreamRequest[], replies: readonly Reply[]): Uint8Array {
  const reply = present(replies[0], 'the message has a request')
  if (reply.type === 'error') throw httpErrorOf(reply.error)
  if (reply.type !== 'batch' || !requests.some(isUncheckedTransaction)) return resultBody(reply)

  const stepsAsSent = reply.steps.slice(0, -1)
  const failure = stepsAsSent.find((step) => step?.type === 'error')
  if (failure !== undefined) throw httpErrorOf(failure.error)
  return resultBody({ type: 'batch', steps: stepsAsSent })
}
