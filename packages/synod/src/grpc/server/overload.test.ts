import { expect, test } from 'vitest'
import { Code } from '../status.ts'
import { ConnectionLoad, Overload } from './overload.ts'

// An overload begins when many calls end unserved while the server is busy reading from its clients. It then allows
// only as many open calls as it can serve in half of a new call's timeout.
//
// `refuses(timeout, now)` decides on a call with that timeout which arrives at `now`, both in milliseconds. Unless a
// test names another connection, it arrives on the one whose calls were canceled.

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

/** An `Overload`, with the connection that puts it under load. */
class LoadedServer {
  readonly reading = { total: 0, isBehind: false }
  readonly overload = new Overload(this.reading)
  readonly connection = new ConnectionLoad()
  /** How long the handler lets a call wait. */
  timeoutMax = 7000

  refuses(timeout: number | undefined, now: number, connection = this.connection): boolean {
    return this.overload.refuses(connection, timeout, this.timeoutMax, now)
  }

  /**
   * Ends a measured period, and begins the next. `Overload` has no timer, and does that only when a call arrives. So
   * this method announces a call, and ignores whether it is refused.
   */
  judgeLoad(now: number): void {
    this.refuses(undefined, now)
  }

  serve(count: number, { hasDeadline = true, connection = this.connection } = {}): void {
    for (let i = 0; i < count; i++) this.overload.ended(connection, Code.ok, hasDeadline, servedAfterMs)
  }
}

/**
 * Simulates the first second. It shows an overload if at least a fifth of its calls are canceled, and at least a fifth
 * of its time is spent on reading.
 *
 * The throughput is then estimated as 500 calls a second: the average of this second's 1,000 and the initial 0.
 */
function afterFirstSecond({ readingMs, cancelled, hasDeadline = true }: FirstSecond): LoadedServer {
  const server = new LoadedServer()
  const { overload, connection } = server
  server.judgeLoad(0)

  for (let i = 0; i < openCalls + servedCalls + cancelled; i++) overload.opened()
  server.serve(servedCalls, { hasDeadline })
  for (let i = 0; i < cancelled; i++) overload.ended(connection, Code.cancelled, hasDeadline, cancelledAfterMs)
  server.reading.total = readingMs
  return server
}

test('a long queue whose clients still wait is no overload', () => {
  const server = afterFirstSecond({ readingMs: 900, cancelled: 10 })

  expect(server.refuses(100, endOfFirstSecond)).toBe(false)
})

test('calls that end unserved while the thread has time are no overload', () => {
  const server = afterFirstSecond({ readingMs: 50, cancelled: 1000 })

  expect(server.refuses(100, endOfFirstSecond)).toBe(false)
})

test('in an overload, a call is refused until the open ones take less than half of its timeout', () => {
  const server = afterFirstSecond({ readingMs: 500, cancelled: 1000 })
  // At 500 calls a second, the 2,000 open calls take four seconds.
  expect(server.refuses(2000, endOfFirstSecond)).toBe(true)

  server.serve(openCalls - 600)

  // The 600 open calls take 1,200 ms, which is more than half of the first timeout, and less than half of the second.
  expect(server.refuses(2000, shortlyAfter)).toBe(true)
  expect(server.refuses(3000, shortlyAfter)).toBe(false)
})

test('a call without a deadline is given the time after which such calls are canceled on its connection', () => {
  const server = afterFirstSecond({ readingMs: 500, cancelled: 1000, hasDeadline: false })
  server.judgeLoad(endOfFirstSecond)

  server.serve(openCalls - 600, { hasDeadline: false })

  // The 600 open calls take 1,200 ms, which is too long for a client that cancels after `cancelledAfterMs`.
  expect(server.refuses(undefined, shortlyAfter)).toBe(true)
  expect(server.refuses(3000, shortlyAfter)).toBe(false)
})

test('in an overload, calls that have piled up in the sockets are refused', () => {
  const server = afterFirstSecond({ readingMs: 500, cancelled: 1000 })
  server.judgeLoad(endOfFirstSecond)
  server.serve(openCalls - 1)
  expect(server.refuses(2000, shortlyAfter)).toBe(false)

  // The server can no longer read requests as fast as they arrive.
  server.reading.isBehind = true

  expect(server.refuses(2000, shortlyAfter)).toBe(true)
})

test('an overload ends a while after its last refusal', () => {
  const server = afterFirstSecond({ readingMs: 500, cancelled: 1000 })

  // Each refusal prolongs the overload by two seconds.
  expect(server.refuses(2000, endOfFirstSecond)).toBe(true)
  expect(server.refuses(2000, endOfFirstSecond + 1500)).toBe(true)
  expect(server.refuses(2000, endOfFirstSecond + 4000)).toBe(false)
})

test('a call on another connection is judged only by its own deadline', () => {
  const server = afterFirstSecond({ readingMs: 500, cancelled: 1000, hasDeadline: false })
  server.reading.isBehind = true

  // This connection has canceled one call too, but that is a small share of its calls.
  const patient = new ConnectionLoad()
  server.serve(10, { connection: patient })
  server.overload.ended(patient, Code.cancelled, false, cancelledAfterMs)

  // The open calls take four seconds.
  expect(server.refuses(undefined, endOfFirstSecond, patient)).toBe(false)
  expect(server.refuses(60_000, endOfFirstSecond, patient)).toBe(false)
  expect(server.refuses(2000, endOfFirstSecond, patient)).toBe(true)
})

test('on a connection that loses calls, a long timeout counts only as far as the handler waits', () => {
  const server = afterFirstSecond({ readingMs: 500, cancelled: 1000 })
  // The open calls take four seconds, which is more than half of 7 seconds.
  expect(server.refuses(60_000, endOfFirstSecond)).toBe(true)

  server.timeoutMax = 11_000

  expect(server.refuses(60_000, shortlyAfter)).toBe(false)
})
