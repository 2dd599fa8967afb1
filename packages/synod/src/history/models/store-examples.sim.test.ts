import { describe, expect, test } from 'vitest'
import { check, IncrementalChecker, Recorder, store } from '../index.ts'
import type { History, StoreOperation, StoreResult } from '../index.ts'

// The checker's verdicts on small, explicit histories of the `store` model. An empty store is at revision 1, so the
// first write creates revision 2.
//
// The recorder's methods take the client, the time, and the operation or its result. `observed(time, revision,
// changes)` records an _observation_: what a watch saw.

function expectNotLinearizable(history: History<StoreOperation, StoreResult>): void {
  expect(check(history, store(), { steps: 1_000_000 }).outcome).toBe('not-linearizable')
}

describe('these histories are not linearizable', () => {
  test('an acknowledged write that is lost', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recorder.invoke('a', 0, { type: 'put', key: 'k', value: '1' })
    recorder.ok('a', 1, { type: 'put', revision: 2 })
    recorder.invoke('b', 2, { type: 'get', key: 'k' })
    recorder.ok('b', 3, { type: 'get', kvs: [], count: 0, revision: 1 })

    expectNotLinearizable(recorder.history())
  })

  test('an observed revision that differs from the write that created it', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recorder.invoke('a', 0, { type: 'put', key: 'k', value: '1' })
    recorder.ok('a', 1, { type: 'put', revision: 2 })
    recorder.observed(2, 2, [{ type: 'put', key: 'k', value: '2' }])

    expectNotLinearizable(recorder.history())
  })

  test('an observed revision that no write made', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recorder.observed(0, 2, [{ type: 'put', key: 'k', value: '1' }])

    expectNotLinearizable(recorder.history())
  })

  test('a read that misses a write that a watch had already seen', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recorder.invoke('a', 0, { type: 'put', key: 'k', value: '1' })
    recorder.observed(1, 2, [{ type: 'put', key: 'k', value: '1' }])
    recorder.invoke('b', 2, { type: 'get', key: 'k' })
    recorder.ok('b', 3, { type: 'get', kvs: [], revision: 1 })

    expectNotLinearizable(recorder.history())
  })
})

describe('a serializable read', () => {
  const stale = ({ isSerializable }: { isSerializable: boolean }): History<StoreOperation, StoreResult> => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recorder.invoke('a', 0, { type: 'put', key: 'k', value: '1' })
    recorder.ok('a', 1, { type: 'put', revision: 2 })
    recorder.invoke('b', 2, { type: 'get', key: 'k', serializable: isSerializable })
    recorder.ok('b', 3, { type: 'get', kvs: [], revision: 1 })
    return recorder.history()
  }

  test('may return stale data, unlike a linearizable read', () => {
    expect(check(stale({ isSerializable: true }), store()).outcome).toBe('linearizable')
    expect(check(stale({ isSerializable: false }), store()).outcome).toBe('not-linearizable')
  })
})

describe('observations', () => {
  test('with the same timestamp are checked together, at their newest revision', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    // Two clients each put the key of their own name, and get no response. At time 2, a watch sees both puts.
    for (const key of ['a', 'b']) {
      recorder.invoke(key, 0, { type: 'put', key, value: '1' })
      recorder.unknown(key, 0, 'timeout')
    }
    recorder.observed(2, 2, [{ type: 'put', key: 'b', value: '1' }])
    recorder.observed(2, 3, [{ type: 'put', key: 'a', value: '1' }])

    expect(check(recorder.history(), store()).outcome).toBe('linearizable')
  })

  test("that exceed the incremental checker's limit change its verdict to unknown", () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    // A read and two puts overlap, and the puts get no response. The checker must therefore keep several orders open.
    recorder.invoke('a', 0, { type: 'get', key: 'a', revision: 1 })
    recorder.invoke('b', 0, { type: 'put', key: 'b', value: 'y' })
    recorder.observed(0, 2, [{ type: 'put', key: 'b', value: 'y' }])
    recorder.ok('a', 1, { type: 'get', kvs: [], count: 0, revision: 2 })
    recorder.invoke('c', 1, { type: 'put', key: 'b', value: 'x' })
    recorder.observed(1, 3, [{ type: 'put', key: 'b', value: 'x' }])
    // No client wrote this one, so the history is not linearizable.
    recorder.observed(1, 4, [{ type: 'put', key: 'a', value: 'x' }])

    // A configuration is one way in which the calls so far may have taken effect. This history needs more than three,
    // so the checker gives up before it can prove the violation.
    const configurationsMax = 3
    const checker = new IncrementalChecker(store(), configurationsMax)
    for (const event of recorder.history().events) checker.feed(event)

    expect(checker.verdict).toBe('unknown')
  })
})
