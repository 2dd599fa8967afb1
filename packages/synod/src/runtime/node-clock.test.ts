import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { NodeClock } from './node-clock.ts'
import { eventually } from '../../test/fixtures/transport/eventually.ts'

// A member has a single alarm, which `clock.alarm(time)` sets. These tests record in `calls` when it fires.

let calls: string[]
let clock: NodeClock
beforeEach(() => {
  calls = []
  clock = new NodeClock(() => void calls.push('alarm'))
})
afterEach(() => {
  clock.close()
  vi.useRealTimers()
})

/** Fake timers and immediates, with a matching clock. */
function useVirtualTime(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'clearImmediate', 'performance'] })
}

test('an alarm fires once, on time', () => {
  useVirtualTime()
  clock.alarm(clock.now() + 50)

  vi.advanceTimersByTime(49)
  expect(calls).toEqual([])

  vi.advanceTimersByTime(10)
  expect(calls).toEqual(['alarm'])

  vi.advanceTimersByTime(1000)
  expect(calls).toEqual(['alarm'])
})

test('a later alarm replaces the current one, and keeps its timer', () => {
  useVirtualTime()
  const begin = clock.now()
  for (let i = 0; i < 100; i++) clock.alarm(begin + 50 + i)
  expect(vi.getTimerCount()).toBe(1)

  // The last alarm is due after 149 ms.
  vi.advanceTimersByTime(148)
  expect(calls).toEqual([])

  vi.advanceTimersByTime(10)
  expect(calls).toEqual(['alarm'])
})

test('an earlier alarm replaces the current one', () => {
  useVirtualTime()
  clock.alarm(clock.now() + 1000)
  clock.alarm(clock.now() + 10)

  vi.advanceTimersByTime(20)
  expect(calls).toEqual(['alarm'])

  vi.advanceTimersByTime(2000)
  expect(calls).toEqual(['alarm'])
})

test('a cancelled alarm does not fire', () => {
  useVirtualTime()
  clock.alarm(clock.now() + 10)
  clock.alarm(undefined)

  vi.advanceTimersByTime(100)
  expect(calls).toEqual([])
})

test('an alarm beyond the limit of a timer does not fire immediately', () => {
  useVirtualTime()
  // A timer of Node.js can wait for at most 2 ** 31 - 1 ms.
  clock.alarm(clock.now() + 2 ** 32)

  vi.advanceTimersByTime(2 ** 31 + 10)
  expect(calls).toEqual([])

  vi.advanceTimersByTime(2 ** 31 + 10)
  expect(calls).toEqual(['alarm'])
})

test('after a pause of the process, the sockets are read before the alarm fires', async () => {
  clock.alarm(clock.now() + 1)
  const heartbeat = new MessageChannel()
  heartbeat.port2.addEventListener('message', () => calls.push('heartbeat'))
  heartbeat.port2.start()
  heartbeat.port1.postMessage('heartbeat')

  const until = clock.now() + 20
  // Block as if the process were suspended, until both the timer and the message are due.
  while (clock.now() < until);

  await eventually(() => expect(calls).toContain('alarm'))
  expect(calls).toEqual(['heartbeat', 'alarm'])
  heartbeat.port1.close()
})
