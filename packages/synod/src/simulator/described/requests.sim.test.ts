import { assert, expect, test } from 'vitest'
import { check, keyValue, Recorder } from '../../history/index.ts'
import { describeProtocol } from './describe-protocol.ts'
import type { AnyDescription } from './protocol-description.ts'
import { shrink } from '../plan/shrink.ts'
import { anomalyText, type ClientRequest, type Requests } from './requests.ts'
import { simulate } from '../run.ts'
import { drawPlan } from '../swarm.ts'

// Checks how the simulator reports a result that is not linearizable. The protocol under test responds to every request
// with null, although the key-value model expects "" for a missing key.

const model: Requests['model'] = keyValue()
const get = { type: 'get', key: 'k' }

const returnsNull = describeProtocol({
  name: 'returns-null',
  make: (env) => {
    const request = ({ id }: ClientRequest<unknown>): void => env.respond(id, null)
    return { state: {}, request, restore() {}, start() {}, timeout() {}, receive() {} }
  },
  sizes: [1],
  requests: { model, operation: () => get },
})
// One get at 100 ms, in a run that is otherwise idle for 20 s, and has no liveness check (`patience: 0`).
const plan = {
  ...drawPlan(returnsNull, 1, { without: 'all', duration: 20_000 }),
  operations: [{ at: 100, client: 'c', node: 'a', operation: { request: get } }],
  patience: 0,
}

test('a wrong first result is reported with the result that the model expects', () => {
  expect(simulate(returnsNull, plan).violation?.message).toMatch(/get "k" → null.*the model returns ""$/)
})

test('shrinking removes the idle time after a wrong result', () => {
  expect(shrink(returnsNull, plan, 'linearizability')?.plan.duration).toBeLessThan(1000)
})

/** Runs one node that decides nothing. It responds to its first `served` reads with the value of an unwritten key. */
function runWithoutLog(served: number, options: Pick<AnyDescription, 'decidesOnce'> = {}): ReturnType<typeof simulate> {
  const subject = describeProtocol({
    name: 'register',
    make: (env) => {
      const request = ({ id }: ClientRequest<unknown>): void => {
        if (id <= served) env.respond(id, '')
      }
      return { state: {}, request, restore() {}, start() {}, timeout() {}, receive() {} }
    },
    sizes: [1],
    requests: { model, operation: () => get },
    ...options,
  })
  return simulate(subject, { ...drawPlan(subject, 1, { without: 'all', duration: 200 }), operations: plan.operations })
}

test('a protocol that keeps no log passes, and only the checks of its results are in force', () => {
  const { violation, checks = new Map() } = runWithoutLog(Infinity)

  expect(violation).toBeUndefined()
  expect(Object.fromEntries(checks)).toMatchObject({
    progress: true,
    linearizability: true,
    agreement: false,
    integrity: false,
    validity: false,
  })
})

test('a protocol that keeps no log must still respond after the faults have ended', () => {
  expect(runWithoutLog(1).violation?.message).toContain('a has responded to no new request')
})

test('linearizability is not in force if no client gets a result', () => {
  expect(runWithoutLog(0).checks?.get('linearizability')).toBe(false)
})

test('a protocol that is declared to be a log must decide', () => {
  expect(runWithoutLog(Infinity, { decidesOnce: false }).violation?.message).toContain('a has decided no new request')
})

test('a report tells earlier requests from concurrent ones', () => {
  // The recorder's methods take a request's ID, the time, and the operation or its result.
  const recorder = new Recorder<unknown, unknown>(model.name)
  // Request 2 misses the append of request 1, which ended before it began. Request 3 runs during it.
  recorder.invoke('1', 1, { type: 'append', key: 'k', value: 'x' })
  recorder.ok('1', 2, null)
  recorder.invoke('2', 3, get)
  recorder.invoke('3', 4, { type: 'append', key: 'k', value: 'y' })
  recorder.ok('3', 5, null)
  recorder.ok('2', 6, '')

  const verdict = check(recorder.history(), model)

  assert(verdict.outcome === 'not-linearizable')
  expect(anomalyText(verdict, model)).toMatch(/request 2 \(.*\) after request 1 \(.*\), concurrent with request 3/)
})
