import { describe, expect, test } from 'vitest'
import { check, IncrementalChecker, keyValue, Recorder } from './index.ts'
import type { History, KeyValueOperation, KeyValueResult } from './index.ts'

// A check that reaches its limit on time, memory or steps stops with the verdict "unknown". The titles name issues of
// other checkers. A recorder's methods take the client, the time, and the operation or its result.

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
    // A step that has begun cannot be interrupted, so allow a little more than the limit.
    expect(now).toBeLessThanOrEqual(1100)
  })

  test('etcd#21928, porcupine#3: estimated memory use stays within the limit', () => {
    for (const megabytes of [1, 4, 16]) {
      const bytes = megabytes * 2 ** 20
      const verdict = check(intractable(40), keyValue(), { bytes })
      expect(verdict).toMatchObject({ outcome: 'unknown', limit: 'memory' })
      expect(verdict.bytes).toBeLessThanOrEqual(bytes)
      // Nor does the search give up far too early.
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
    // The partitions take turns, so the violation is found long before the limit.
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
