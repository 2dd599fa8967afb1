import { expect, test } from 'vitest'
import { eventsOf, read, write, type Event } from '../../test/fixtures/history/register-calls.ts'
import { callsOf } from './calls.ts'
import { check, IncrementalChecker, MalformedHistory, register } from './index.ts'

// A history's invocations and responses are paired into calls. `write` and `read` return the two events of one call.

test('unpaired events are rejected with their position', () => {
  const [invoke, ok] = write(1, { client: 'a', from: 0, to: 5 })
  const checkEvents = (...events: Event[]): unknown => check({ model: 'register', events }, register(0))
  const checker = new IncrementalChecker(register(0))

  expect(() => checkEvents(ok)).toThrow('event 1: a gets a response without an invocation')
  expect(() => checkEvents(invoke, invoke)).toThrow('event 2: a invokes an operation while another one is in flight')
  expect(() => checkEvents(invoke, { ...ok, time: -1 })).toThrow(MalformedHistory)
  expect(() => checker.feed(ok)).toThrow(MalformedHistory)
})

test('calls are found in the order of their invocation', () => {
  const events = eventsOf(
    write(1, { client: 'a', from: 0, to: 5 }),
    read(1, { client: 'b', from: 1, to: 2, outcome: 'rejected' }),
    write(2, { client: 'c', from: 3, to: 4, outcome: 'unknown' }),
  )

  const calls = callsOf({ model: 'register', events })

  expect(calls).toMatchObject([
    { client: 'a', outcome: 'ok', returned: 5 },
    { client: 'b', outcome: 'rejected', returned: 2 },
    // A call with an unknown outcome may take effect at any later time.
    { client: 'c', outcome: 'unknown', returned: Infinity },
  ])
})
