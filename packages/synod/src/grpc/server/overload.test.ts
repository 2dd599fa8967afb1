import { expect, test } from 'vitest'
import { Code } from '../status.ts'
import { Overload } from './overload.ts'

// An overload begins when many calls end unserved while the server is busy reading from its clients. It then allows
// only as many open calls as it can serve in half of a new call's timeout.
//
// `overload.refuses(timeout, now)` decides on a call with that timeout which arrives at `now`, both in milliseconds.

const endOfFirstSecond = 1000
const shortlyAfter = 1100
/** The calls that the first second serves, and that it leaves open. */
const servedCalls = 1000
const openCalls = 2000
/** How long a call takes until it is served, or until its client cancels it. */
const servedAfterMs = 100
const cancelledAfterMs = 900

interface FirstSecond {
  /** How much of the second the server spent on reading from its clients. */
  readonly readingMs: number
  /** How many calls their clients cancel. 1,000 other calls are served. */
  readonly cancelled: number
  readonly hasDeadline?: boolean
}

/**
 * Simulates the first second. It shows an overload if at least a fifth of its calls are canceled, and at least a fifth
 * of its time is spent on reading.
 *
 * The throughput is then estimated as 500 calls a second: the average of this second's 1,000 and the initial 0.
 */
function afterFirstSecond({ readingMs, cancelled, hasDeadline = true }: FirstSecond): {
  overload: Overload
  reading: { isBehind: boolean }
} {
  const reading = { total: 0, isBehind: false }
  const overload = new Overload(reading)
  judgeLoad(overload, 0)

  for (let i = 0; i < openCalls + servedCalls + cancelled; i++) overload.opened()
  serve(overload, servedCalls, { hasDeadline })
  for (let i = 0; i < cancelled; i++) overload.ended(Code.cancelled, hasDeadline, cancelledAfterMs)
  reading.total = readingMs
  return { overload, reading }
}

/**
 * Ends a measured period, and begins the next. `Overload` has no timer, and does that only when a call arrives. So this
 * function announces a call, by default without a deadline, and ignores whether it is refused.
 */
function judgeLoad(overload: Overload, now: number, timeoutOfCall?: number): void {
  overload.refuses(timeoutOfCall, now)
}

function serve(overload: Overload, count: number, { hasDeadline = true } = {}): void {
  for (let i = 0; i < count; i++) overload.ended(Code.ok, hasDeadline, servedAfterMs)
}

test('a long queue whose clients still wait is no overload', () => {
  const { overload } = afterFirstSecond({ readingMs: 900, cancelled: 10 })

  expect(overload.refuses(100, endOfFirstSecond)).toBe(false)
})

test('calls that end unserved while the thread has time are no overload', () => {
  const { overload } = afterFirstSecond({ readingMs: 50, cancelled: 1000 })

  expect(overload.refuses(100, endOfFirstSecond)).toBe(false)
})

test('in an overload, a call is refused until the open ones take less than half of its timeout', () => {
  const { overload } = afterFirstSecond({ readingMs: 500, cancelled: 1000 })
  // At 500 calls a second, the 2,000 open calls take four seconds.
  expect(overload.refuses(2000, endOfFirstSecond)).toBe(true)

  serve(overload, openCalls - 600)

  // The 600 open calls take 1,200 ms, which is more than half of the first timeout, and less than half of the second.
  expect(overload.refuses(2000, shortlyAfter)).toBe(true)
  expect(overload.refuses(3000, shortlyAfter)).toBe(false)
})

test('a call without a deadline is given the time after which clients cancel such calls', () => {
  const { overload } = afterFirstSecond({ readingMs: 500, cancelled: 1000, hasDeadline: false })
  judgeLoad(overload, endOfFirstSecond)

  serve(overload, openCalls - 600, { hasDeadline: false })

  // The 600 open calls take 1,200 ms, which is too long for a client that cancels after `cancelledAfterMs`.
  expect(overload.refuses(undefined, shortlyAfter)).toBe(true)
  expect(overload.refuses(3000, shortlyAfter)).toBe(false)
})

test('in an overload, calls that have piled up in the sockets are refused', () => {
  const { overload, reading } = afterFirstSecond({ readingMs: 500, cancelled: 1000 })
  judgeLoad(overload, endOfFirstSecond, 2000)
  serve(overload, openCalls - 1)
  expect(overload.refuses(2000, shortlyAfter)).toBe(false)

  // The server can no longer read requests as fast as they arrive.
  reading.isBehind = true

  expect(overload.refuses(2000, shortlyAfter)).toBe(true)
})

test('an overload ends a while after its last refusal', () => {
  const { overload } = afterFirstSecond({ readingMs: 500, cancelled: 1000 })

  // Each refusal prolongs the overload by two seconds.
  expect(overload.refuses(2000, endOfFirstSecond)).toBe(true)
  expect(overload.refuses(2000, endOfFirstSecond + 1500)).toBe(true)
  expect(overload.refuses(2000, endOfFirstSecond + 4000)).toBe(false)
})
