import { describe, expect, test } from 'vitest'
import { check, Recorder, store } from '../index.ts'
import type { StoreOperation, StoreResult } from '../index.ts'

// An operation that timed out has an unknown outcome, which makes the linearizability search slow. But each write
// creates the store's next revision, so the revisions in other responses are evidence of what such an operation did.
// These tests prove that using the evidence ("patching", in etcd's tests) speeds up the check and keeps its verdict.
//
// The store starts at revision 1. The recorder's methods take the client, the time, and the operation or its result.
// `observed(time, revision, changes)` records what a watch saw. `verdict.steps` measures the search's cost.

describe('etcd#19303: patching', () => {
  /** The verdict if a put of "1" times out, revision 2 is observed with `observedValue`, and a read finds "1". */
  const outcomeIfObserved = (observedValue: string): string => {
    const value = '1'
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recorder.invoke('a', 0, { type: 'put', key: 'k', value })
    recorder.unknown('a', 1, 'timeout')
    recorder.observed(2, 2, [{ type: 'put', key: 'k', value: observedValue }])
    recorder.invoke('b', 3, { type: 'get', key: 'k' })
    const kv = { key: 'k', value, createRevision: 2, modRevision: 2, version: 1 }
    recorder.ok('b', 4, { type: 'get', kvs: [kv], revision: 2 })
    return check(recorder.history(), store()).outcome
  }

  test('an unknown write that was observed took effect at that revision', () => {
    expect(outcomeIfObserved('1')).toBe('linearizable')
    expect(outcomeIfObserved('2')).toBe('not-linearizable')
  })

  test('an unknown write gets no return time, and may take effect long after its timeout', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recorder.invoke('a', 0, { type: 'put', key: 'k', value: '1' })
    recorder.unknown('a', 1, 'timeout')
    // The write has not happened by this read, but the next put skips revision 2.
    recorder.invoke('b', 5, { type: 'get', key: 'k' })
    recorder.ok('b', 6, { type: 'get', kvs: [], revision: 1 })
    recorder.invoke('b', 7, { type: 'put', key: 'j', value: '2' })
    recorder.ok('b', 8, { type: 'put', revision: 3 })
    // A lagging watch observes the write late.
    recorder.observed(90, 2, [{ type: 'put', key: 'k', value: '1' }])

    expect(check(recorder.history(), store()).outcome).toBe('linearizable')
  })

  test('writes that no read saw are dropped: a hundred of them cost nothing', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    for (let i = 0; i < 100; i++) {
      recorder.invoke(`a${i}`, i, { type: 'put', key: 'k', value: `lost ${i}` })
      recorder.unknown(`a${i}`, i, 'timeout')
    }
    // The completed writes account for all revisions from 2 to 101, so none is left for an unknown write.
    for (let i = 0; i < 100; i++) {
      recorder.invoke('b', 100 + i, { type: 'put', key: 'k', value: `${i}` })
      recorder.ok('b', 100 + i, { type: 'put', revision: 2 + i })
    }

    const verdict = check(recorder.history(), store())

    expect(verdict.outcome).toBe('linearizable')
    expect(verdict.steps).toBeLessThan(500)
  })

  test('of two equal unknown writes, one may have been observed', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    for (const client of ['a', 'b']) recorder.invoke(client, 0, { type: 'put', key: 'k', value: '1' })
    for (const client of ['a', 'b']) recorder.unknown(client, 1, 'timeout')
    recorder.observed(2, 2, [{ type: 'put', key: 'k', value: '1' }])

    expect(check(recorder.history(), store()).outcome).toBe('linearizable')
  })

  test('a revision far beyond the initial one is reported without listing the revisions in between', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recorder.invoke('a', 0, { type: 'put', key: 'k', value: '1' })
    recorder.unknown('a', 0, 'timeout')
    recorder.invoke('b', 1, { type: 'put', key: 'k', value: '2' })
    recorder.ok('b', 2, { type: 'put', revision: 2 ** 40 })

    expect(check(recorder.history(), store()).outcome).toBe('not-linearizable')
  })
})
