import { describe, expect, test } from 'vitest'
import { eventsOf, read, write, type CallEvents } from '../../test/fixtures/history/register-calls.ts'
import { check, IncrementalChecker, keyValue, Recorder, register } from './index.ts'
import type { History, KeyValueOperation, KeyValueResult, RegisterOperation, RegisterResult } from './index.ts'

// The linearizability checkers handle unknown outcomes, rejections and equal timestamps correctly, and avoid known bugs
// of other checkers, whose issues the titles name.
//
// `verdictOn` runs both checkers on calls to a register that starts at 0. `read(1, …)` is a read that returns 1. A
// recorder's methods take the client, the time, and the operation or its result.

/** Returns the verdict on a register that starts at 0. `check` and the `IncrementalChecker` must agree on it. */
function verdictOn(...calls: CallEvents[]): string {
  const history: History<RegisterOperation, RegisterResult> = { model: 'register', events: eventsOf(...calls) }
  const verdict = check(history, register(0)).outcome

  const checker = new IncrementalChecker(register(0))
  for (const event of history.events) checker.feed(event)
  expect(checker.verdict, 'the incremental checker').toBe(verdict)
  return verdict
}

describe('an operation of unknown outcome', () => {
  const timedOutWrite = write(1, { client: 'a', from: 0, to: 5, outcome: 'unknown' })

  test('may have happened', () => {
    expect(verdictOn(timedOutWrite, read(1, { client: 'b', from: 6, to: 7 }))).toBe('linearizable')
  })

  test('may not have happened', () => {
    expect(verdictOn(timedOutWrite, read(0, { client: 'b', from: 6, to: 7 }))).toBe('linearizable')
  })

  test('may happen long after its client gave up', () => {
    const verdict = verdictOn(
      timedOutWrite,
      read(0, { client: 'b', from: 6, to: 7 }),
      read(1, { client: 'b', from: 8, to: 9 }),
    )

    expect(verdict).toBe('linearizable')
  })

  test('happens at most once', () => {
    const verdict = verdictOn(
      timedOutWrite,
      read(1, { client: 'b', from: 6, to: 7 }),
      write(2, { client: 'b', from: 8, to: 9 }),
      read(1, { client: 'b', from: 10, to: 11 }),
    )

    expect(verdict).toBe('not-linearizable')
  })

  test('does not happen before its invocation', () => {
    const verdict = verdictOn(
      read(1, { client: 'b', from: 0, to: 1 }),
      write(1, { client: 'a', from: 2, to: 3, outcome: 'unknown' }),
    )

    expect(verdict).toBe('not-linearizable')
  })

  test('includes one that is still in flight when the history ends', () => {
    const events = eventsOf(write(1, { client: 'a', from: 0, to: 9 }), read(1, { client: 'b', from: 1, to: 2 }))
    // Cut off the last event, which is the write's response.
    const history = { model: 'register', events: events.slice(0, -1) }

    expect(check(history, register(0)).outcome).toBe('linearizable')
  })
})

describe('identical operations with an unknown outcome are interchangeable', () => {
  test("unless one must follow its client's previous response", () => {
    // The read of 1 needs a write before it. The write by a cannot be that one, because a starts it after its own read.
    // The write by b can, but only if it starts no later than the read ends.
    const readByA = read(1, { client: 'a', from: 0, to: 5 })
    const writeByA = write(1, { client: 'a', from: 5, to: 9, outcome: 'unknown' })
    const timelyWriteByB = write(1, { client: 'b', from: 5, to: 9, outcome: 'unknown' })
    const lateWriteByB = write(1, { client: 'b', from: 6, to: 9, outcome: 'unknown' })

    expect(verdictOn(readByA, writeByA, timelyWriteByB)).toBe('linearizable')
    expect(verdictOn(readByA, writeByA, lateWriteByB)).toBe('not-linearizable')
  })

  test("so twelve of them are cheap, even if each starts at its client's previous response", () => {
    const recorder = new Recorder<KeyValueOperation, KeyValueResult>('key-value')
    // Each client reads, and then starts an append that never gets a response.
    for (let i = 0; i < 12; i++) {
      recorder.invoke(`c${i}`, i, { type: 'get', key: 'k' })
      recorder.ok(`c${i}`, i + 1, '')
      recorder.invoke(`c${i}`, i + 1, { type: 'append', key: 'k', value: 'x' })
    }
    // No order of the appends gives this value, so the checker must rule them all out.
    recorder.invoke('r', 20, { type: 'get', key: 'k' })
    recorder.ok('r', 21, 'no')

    const verdict = check(recorder.history(), keyValue())

    // Trying the twelve appends in every order would take thousands of steps.
    expect(verdict.outcome).toBe('not-linearizable')
    expect(verdict.steps).toBeLessThan(200)
  })
})

test('a rejected operation certainly did not happen', () => {
  const rejectedWrite = write(1, { client: 'a', from: 0, to: 5, outcome: 'rejected' })

  expect(verdictOn(rejectedWrite, read(1, { client: 'b', from: 6, to: 7 }))).toBe('not-linearizable')
  expect(verdictOn(rejectedWrite, read(0, { client: 'b', from: 6, to: 7 }))).toBe('linearizable')
})

test('an empty history is linearizable', () => {
  expect(verdictOn()).toBe('linearizable')
})

describe('porcupine#40: events at one instant are not ordered', () => {
  const writeUntil5 = write(1, { client: 'a', from: 0, to: 5 })
  const instantWrite = write(1, { client: 'a', from: 5, to: 5 })

  test('a read that begins when a write ends may come before it', () => {
    expect(verdictOn(writeUntil5, read(0, { client: 'b', from: 5, to: 6 }))).toBe('linearizable')
    expect(verdictOn(writeUntil5, read(0, { client: 'b', from: 6, to: 7 }))).toBe('not-linearizable')
  })

  test('operations that take no time are concurrent', () => {
    const verdict = verdictOn(
      instantWrite,
      read(0, { client: 'b', from: 5, to: 5 }),
      read(1, { client: 'c', from: 5, to: 5 }),
    )

    expect(verdict).toBe('linearizable')
  })

  test("one client's operations keep their order", () => {
    expect(verdictOn(writeUntil5, read(0, { client: 'a', from: 5, to: 6 }))).toBe('not-linearizable')
    expect(verdictOn(instantWrite, read(0, { client: 'a', from: 5, to: 5 }))).toBe('not-linearizable')
  })
})

test('knossos#10: the cache key includes the state, not only the placed calls', () => {
  // Both orders of the writes place the same calls, but only one of them leaves the value 1 for the read.
  const byA = { client: 'a', from: 0, to: 9 }
  const byB = { client: 'b', from: 0, to: 9 }
  const readOf1 = read(1, { client: 'c', from: 10, to: 11 })
  const laterReadOf2 = read(2, { client: 'c', from: 12, to: 13 })

  expect(verdictOn(write(1, byA), write(2, byB), readOf1)).toBe('linearizable')
  expect(verdictOn(write(2, byA), write(1, byB), readOf1)).toBe('linearizable')
  expect(verdictOn(write(1, byA), write(2, byB), readOf1, laterReadOf2)).toBe('not-linearizable')
})
