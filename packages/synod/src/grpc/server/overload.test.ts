import { expect, test } from 'vitest'
import { Code } from '../status.ts'
import { Overload } from './overload.ts'

// `overload.refuses(timeout, now)` decides on a call with that timeout which arrives at `now`, both in milliseconds.

interface FirstSecond {
  /** How much of the second the server spent on reading from its clients. */
  readonly readingMs: number
  /** How many calls their clients cancel. 1,000 other calls are served. */
  readonly cancelled: number
  readonly hasDeadline?: boolean
}

/** Plays one second, which leaves 2,000 calls open. Averaged with the idle time before it, 500 a second were served. */
function afterFirstSecond({ readingMs, cancelled, hasDeadline = true }: FirstSecond): {
  overload: Overload
  reading: { isBehind: boolean }
} {
  const reading = { total: 0, isBehind: false }
  const overload = new Overload(reading)
  overload.refuses(undefined, 0)

  for (let i = 0; i < 3000 + cancelled; i++) overload.opened()
  for (let i = 0; i < 1000; i++) overload.ended(Code.ok, hasDeadline, 100)
  for (let i = 0; i < cancelled; i++) overload.ended(Code.cancelled, hasDeadline, 900)
  reading.total = readingMs
  return { overload, reading }
}

function serveAllButOne(overload: Overload): void {
  for (let i = 1; i < 2000; i++) overload.ended(Code.ok, true, 100)
}

test('a long queue whose clients still wait is no overload', () => {
  const { overload } = afterFirstSecond({ readingMs: 900, cancelled: 10 })

  expect(overload.refuses(100, 1000)).toBe(false)
})

test('calls that end unserved while the thread has time are no overload', () => {
  const { overload } = afterFirstSecond({ readingMs: 50, cancelled: 1000 })

  expect(overload.refuses(100, 1000)).toBe(false)
})

test('in an overload, a call is refused until the open ones take less than half of its timeout', () => {
  const { overload } = afterFirstSecond({ readingMs: 500, cancelled: 1000 })
  expect(overload.refuses(2000, 1000)).toBe(true)

  for (let i = 0; i < 1400; i++) overload.ended(Code.ok, true, 100)

  expect(overload.refuses(2000, 1100)).toBe(true)
  expect(overload.refuses(3000, 1100)).toBe(false)
})

test('a call without a deadline is given the time after which clients cancel such calls', () => {
  const { overload } = afterFirstSecond({ readingMs: 500, cancelled: 1000, hasDeadline: false })
  overload.refuses(undefined, 1000)

  for (let i = 0; i < 1400; i++) overload.ended(Code.ok, false, 100)

  expect(overload.refuses(undefined, 1100)).toBe(true)
  expect(overload.refuses(3000, 1100)).toBe(false)
})

test('in an overload, calls that have piled up in the sockets are refused', () => {
  const { overload, reading } = afterFirstSecond({ readingMs: 500, cancelled: 1000 })
  overload.refuses(2000, 1000)
  serveAllButOne(overload)
  expect(overload.refuses(2000, 1100)).toBe(false)

  reading.isBehind = true

  expect(overload.refuses(2000, 1100)).toBe(true)
})

test('an overload ends a while after its last refusal', () => {
  const { overload } = afterFirstSecond({ readingMs: 500, cancelled: 1000 })

  expect(overload.refuses(2000, 1000)).toBe(true)
  expect(overload.refuses(2000, 2500)).toBe(true)
  expect(overload.refuses(2000, 5000)).toBe(false)
})
