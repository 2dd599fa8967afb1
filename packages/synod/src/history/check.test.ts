import { describe, expect, test } from 'vitest'
import { callsOf } from './calls.ts'
import { check, determinize, IncrementalChecker, keyValue, MalformedHistory, Recorder, register, set } from './index.ts'
import type {
  History,
  HistoryEvent,
  KeyValueOperation,
  KeyValueResult,
  Model,
  RegisterOperation,
  RegisterResult,
} from './index.ts'

// Goal: the linearizability checker handles unknown outcomes, equal timestamps and limits correctly, and avoids known
// bugs of other checkers, whose issues the titles name. Method: short histories with an obvious verdict, and large ones
// that are checked under limits. A recorder's methods take the client, the time, and the operation or its result.

type Event = HistoryEvent<RegisterOperation, RegisterResult>

/**
 * Builds a history's events from a short notation, with one text for each call.
 *
 * `w1 a 0 5` means that client a writes 1 from time 0 to 5. `r1` reads 1, and `c12` swaps 1 for 2. The suffix `?` marks
 * an unknown outcome, and `!` a rejection.
 */
function events(...texts: string[]): Event[] {
  return texts.flatMap(eventsOfCall).toSorted((a, b) => a.time - b.time)
}

function eventsOfCall(text: string): Event[] {
  const [call = '', client = '', from, to] = text.split(' ')
  const { operation, result } = parseCall(call)
  const invoke: Event = { type: 'invoke', time: Number(from), client, operation }

  const time = Number(to)
  if (call.endsWith('?')) return [invoke, { type: 'unknown', time, client, reason: 'timeout' }]
  if (call.endsWith('!')) return [invoke, { type: 'rejected', time, client, reason: 'no leader' }]
  return [invoke, { type: 'ok', time, client, result }]
}

function parseCall(call: string): { operation: RegisterOperation; result: RegisterResult } {
  const [first = 0, second = 0] = call.match(/\d/g)?.map(Number) ?? []
  if (call.startsWith('r')) return { operation: { type: 'read' }, result: first }
  if (call.startsWith('w')) return { operation: { type: 'write', value: first }, result: null }
  return { operation: { type: 'cas', from: first, to: second }, result: true }
}

/** Returns the verdict on a register that starts at 0. `check` and the `IncrementalChecker` must agree on it. */
function verdictOn(...texts: string[]): string {
  const history: History<RegisterOperation, RegisterResult> = { model: 'register', events: events(...texts) }
  const verdict = check(history, register(0)).outcome

  const checker = new IncrementalChecker(register(0))
  for (const event of history.events) checker.feed(event)
  expect(checker.verdict, 'the incremental checker').toBe(verdict)
  return verdict
}

describe('an operation of unknown outcome', () => {
  test('may have happened', () => {
    expect(verdictOn('w1? a 0 5', 'r1 b 6 7')).toBe('linearizable')
  })

  test('may not have happened', () => {
    expect(verdictOn('w1? a 0 5', 'r0 b 6 7')).toBe('linearizable')
  })

  test('may happen long after its client gave up', () => {
    expect(verdictOn('w1? a 0 5', 'r0 b 6 7', 'r1 b 8 9')).toBe('linearizable')
  })

  test('happens at most once', () => {
    expect(verdictOn('w1? a 0 5', 'r1 b 6 7', 'w2 b 8 9', 'r1 b 10 11')).toBe('not-linearizable')
  })

  test('does not happen before its invocation', () => {
    expect(verdictOn('r1 b 0 1', 'w1? a 2 3')).toBe('not-linearizable')
  })

  test('includes one that is still in flight when the history ends', () => {
    // The last event, the write's response, is cut off.
    const history = { model: 'register', events: events('w1 a 0 9', 'r1 b 1 2').slice(0, 3) }

    expect(check(history, register(0)).outcome).toBe('linearizable')
  })
})

describe('identical operations with an unknown outcome are interchangeable', () => {
  test("unless one must follow its client's previous response", () => {
    // The read of 1 needs a write before it. The write by a cannot be that one, because a starts it after its own read.
    // The write by b can, but only if it starts no later than the read ends.
    expect(verdictOn('r1 a 0 5', 'w1? a 5 9', 'w1? b 5 9')).toBe('linearizable')
    expect(verdictOn('r1 a 0 5', 'w1? a 5 9', 'w1? b 6 9')).toBe('not-linearizable')
  })

  test("so twelve of them are cheap, even if each starts at its client's previous response", () => {
    const recorder = new Recorder<KeyValueOperation, KeyValueResult>('key-value')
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
  expect(verdictOn('w1! a 0 5', 'r1 b 6 7')).toBe('not-linearizable')
  expect(verdictOn('w1! a 0 5', 'r0 b 6 7')).toBe('linearizable')
})

test('an empty history is linearizable', () => {
  expect(verdictOn()).toBe('linearizable')
})

test('unpaired events are rejected with their position', () => {
  const [invoke, ok] = events('w1 a 0 5') as [Event, Event]
  const checking = (all: Event[]) => () => check({ model: 'register', events: all }, register(0))
  const checker = new IncrementalChecker(register(0))

  expect(checking([ok])).toThrow('event 1: a gets a response without an invocation')
  expect(checking([invoke, invoke])).toThrow('event 2: a invokes an operation while another one is in flight')
  expect(checking([invoke, { ...ok, time: -1 }])).toThrow(MalformedHistory)
  expect(() => checker.feed(ok)).toThrow(MalformedHistory)
})

describe('porcupine#40: events at one instant are not ordered', () => {
  test('a read that begins when a write ends may come before it', () => {
    expect(verdictOn('w1 a 0 5', 'r0 b 5 6')).toBe('linearizable')
    expect(verdictOn('w1 a 0 5', 'r0 b 6 7')).toBe('not-linearizable')
  })

  test('operations that take no time are concurrent', () => {
    expect(verdictOn('w1 a 5 5', 'r0 b 5 5', 'r1 c 5 5')).toBe('linearizable')
  })

  test("one client's operations keep their order", () => {
    expect(verdictOn('w1 a 0 5', 'r0 a 5 6')).toBe('not-linearizable')
    expect(verdictOn('w1 a 5 5', 'r0 a 5 5')).toBe('not-linearizable')
  })
})

/**
 * Many clients append at once, and a read then returns an impossible value. Each order of appends gives another state.
 */
function intractable(writes: number): History<KeyValueOperation, KeyValueResult> {
  const recorder = new Recorder<KeyValueOperation, KeyValueResult>('key-value')
  for (let i = 0; i < writes; i++) recorder.invoke(`w${i}`, 0, { type: 'append', key: 'k', value: `${i} ` })
  for (let i = 0; i < writes; i++) recorder.ok(`w${i}`, 1, null)
  recorder.invoke('r', 2, { type: 'get', key: 'k' })
  recorder.ok('r', 3, 'impossible')
  return recorder.history()
}

describe('limits', () => {
  test('porcupine#44, etcd#21606: the time limit holds even if the model is slow', () => {
    let now = 0
    const model = keyValue()
    const slow: typeof model = {
      ...model,
      step(state, operation, result) {
        // Each step of the model takes 5 ms on the fake clock.
        now += 5
        return model.step(state, operation, result)
      },
    }

    const verdict = check(intractable(40), slow, { milliseconds: 1000, clock: () => now })

    expect(verdict).toMatchObject({ outcome: 'unknown', limit: 'time', unfinished: ['k'] })
    expect(now).toBeLessThanOrEqual(1100)
  })

  test('etcd#21928, porcupine#3: estimated memory use stays within the limit', () => {
    for (const megabytes of [1, 4, 16]) {
      const bytes = megabytes * 2 ** 20
      const verdict = check(intractable(40), keyValue(), { bytes })
      expect(verdict).toMatchObject({ outcome: 'unknown', limit: 'memory' })
      expect(verdict.bytes).toBeLessThanOrEqual(bytes)
      expect(verdict.bytes).toBeGreaterThan(bytes / 4)
    }
  })

  test('porcupine#6: the step limit stops an intractable search', () => {
    const verdict = check(intractable(400), keyValue(), { steps: 20_000 })
    expect(verdict).toMatchObject({ outcome: 'unknown', limit: 'steps', steps: 20_000 })
  })

  test('an intractable partition does not hide a violation in another', () => {
    // A partition is a part of the history that is checked by itself, here the calls on one key. The key `hard` has too
    // many orders to search, and the key `wrong` has an obvious violation.
    const recorder = new Recorder<KeyValueOperation, KeyValueResult>('key-value')
    for (let i = 0; i < 30; i++) recorder.invoke(`c${i}`, 0, { type: 'append', key: 'hard', value: `${i} ` })
    recorder.invoke('b', 0, { type: 'get', key: 'wrong' })
    recorder.ok('b', 1, 'never written')
    for (let i = 0; i < 30; i++) recorder.ok(`c${i}`, 2, null)
    recorder.invoke('b', 3, { type: 'get', key: 'hard' })
    recorder.ok('b', 4, 'impossible')

    const verdict = check(recorder.history(), keyValue(), { steps: 10_000 })

    expect(verdict).toMatchObject({ outcome: 'not-linearizable', partition: 'wrong' })
    expect(verdict.steps).toBeLessThan(3000)
  })

  test('a time limit requires a clock', () => {
    expect(() => check(intractable(1), keyValue(), { milliseconds: 1 })).toThrow(TypeError)
  })

  test('the incremental checker reports unknown at its limit', () => {
    const configurationsMax = 100
    const checker = new IncrementalChecker(keyValue(), configurationsMax)

    for (const event of intractable(40).events) checker.feed(event)

    expect(checker.verdict).toBe('unknown')
  })
})

test('knossos#10: the cache key includes the state, not only the placed calls', () => {
  // Both orders of the writes place the same calls, but only one of them leaves the value 1 for the read.
  expect(verdictOn('w1 a 0 9', 'w2 b 0 9', 'r1 c 10 11')).toBe('linearizable')
  expect(verdictOn('w2 a 0 9', 'w1 b 0 9', 'r1 c 10 11')).toBe('linearizable')
  expect(verdictOn('w1 a 0 9', 'w2 b 0 9', 'r1 c 10 11', 'r2 c 12 13')).toBe('not-linearizable')
})

test('knossos#25, #26: an infinite model is evaluated only in the states that are reached', () => {
  let stepCalls = 0
  const counter: Model<'increment', number, number> = {
    name: 'counter',
    initial: 0,
    step(count, _, result) {
      stepCalls++
      return result === undefined || result === count + 1 ? count + 1 : undefined
    },
    encode: String,
    describe: (_, result) => `increment → ${result ?? '?'}`,
  }

  const recorder = new Recorder<'increment', number>('counter')
  for (let i = 1; i <= 100; i++) {
    recorder.invoke('a', 2 * i, 'increment')
    recorder.ok('a', 2 * i + 1, i)
  }
  recorder.invoke('b', 300, 'increment')
  recorder.unknown('b', 301, 'timeout')

  expect(check(recorder.history(), counter).outcome).toBe('linearizable')
  // One step for each completed increment. The unknown one is never needed.
  expect(stepCalls).toBe(100)
})

test('a pure operation that changes the state is reported as a bug in the model', () => {
  // A pure operation is one that only reads. This model wrongly claims that of every operation, even `add`.
  const wrong = { ...set(), isPure: () => true }
  const recorder = new Recorder<{ type: 'add'; value: number }, null>('set')
  recorder.invoke('a', 0, { type: 'add', value: 1 })
  recorder.ok('a', 1, null)

  expect(() => check(recorder.history(), wrong)).toThrow('model: a pure operation must not change the state')
})

test('a non-deterministic model follows every choice', () => {
  const coin = determinize<'toss' | 'look', string | null, string>({
    name: 'coin',
    initial: 'heads',
    steps: (side, operation, result) => {
      if (operation === 'toss') return ['heads', 'tails']
      return result === undefined || result === side ? [side] : []
    },
    encode: (side) => side,
    describe: (operation, result) => `${operation} → ${result ?? '?'}`,
  })

  const verdictAfterSeeing = (...sides: string[]): string => {
    const recorder = new Recorder<'toss' | 'look', string | null>('coin')
    recorder.invoke('a', 0, 'toss')
    recorder.ok('a', 1, null)
    for (const [i, side] of sides.entries()) {
      recorder.invoke('a', 2 * i + 2, 'look')
      recorder.ok('a', 2 * i + 3, side)
    }
    return check(recorder.history(), coin).outcome
  }

  expect(verdictAfterSeeing('heads')).toBe('linearizable')
  expect(verdictAfterSeeing('tails', 'tails')).toBe('linearizable')
  expect(verdictAfterSeeing('tails', 'heads')).toBe('not-linearizable')
})

test('calls are found in the order of their invocation', () => {
  const calls = callsOf({ model: 'register', events: events('w1 a 0 5', 'r1! b 1 2', 'w2? c 3 4') })

  expect(calls.map((call) => [call.client, call.outcome, call.returned])).toEqual([
    ['a', 'ok', 5],
    ['b', 'rejected', 2],
    ['c', 'unknown', Infinity],
  ])
})
