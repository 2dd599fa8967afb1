import { describe, expect, test } from 'vitest'
import { check, Recorder, store } from '../index.ts'
import type { StoreOperation, StoreResult } from '../index.ts'

// Goal: evidence about operations with an unknown outcome speeds up the check without changing its verdict. Method:
// small, explicit histories of a store that starts at revision 1, in which each write creates the next revision.
//
// The recorder's methods take the client, the time, and the operation or its result. `observed(time, revision,
// changes)` records what a watch saw. `verdict.steps` measures the search's cost. "Patching" is etcd's word for using
// such evidence.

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

describe('an error carries no revision', () => {
  const recordUnknownPut = (
    recorder: Recorder<StoreOperation, StoreResult>,
    client: string,
    time: number,
    key = 'k',
  ): void => {
    recorder.invoke(client, time, { type: 'put', key, value: '1' })
    recorder.unknown(client, time, 'timeout')
  }
  /** Starts a compaction at revision 2. The test records its outcome. */
  const invokeCompaction = (recorder: Recorder<StoreOperation, StoreResult>, client: string, time: number): void =>
    recorder.invoke(client, time, { type: 'compact', revision: 2 })
  const compacted: StoreResult = { type: 'error', error: 'compacted' }

  test('it can imply a compaction and a revision that no read saw', () => {
    // The error is possible only if the unknown put created revision 2, and the unknown compaction happened.
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recordUnknownPut(recorder, 'a', 0)
    invokeCompaction(recorder, 'b', 2)
    recorder.unknown('b', 3, 'timeout')
    invokeCompaction(recorder, 'b', 4)
    recorder.ok('b', 5, compacted)

    expect(check(recorder.history(), store()).outcome).toBe('linearizable')
  })

  test('unknown compactions that explain no error add no search cost', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    let revision = 1
    let time = 0
    const write = (): void => {
      revision++
      recorder.invoke('a', time++, { type: 'put', key: 'k', value: `${revision}` })
      recorder.ok('a', time++, { type: 'put', revision })
    }
    const compactTo = (through: number, client = 'b'): void =>
      recorder.invoke(client, time++, { type: 'compact', revision: through })

    // Thirty writes, and a compaction that completes.
    for (let i = 0; i < 30; i++) write()
    compactTo(5)
    recorder.ok('b', time++, { type: 'compact', revision })

    // Ten compactions time out, at revisions that exist.
    for (let i = 0; i < 10; i++) {
      compactTo(15 + i, `b${i}`)
      recorder.unknown(`b${i}`, time++, 'timeout')
    }

    // Ten unknown writes alternate with completed ones.
    for (let i = 0; i < 10; i++) {
      // No response has this revision, so an unknown write must have created it.
      recordUnknownPut(recorder, `c${i}`, time++)
      revision++
      write()
    }

    // The first compaction explains this error, and the next success shows that none of the ten has happened.
    compactTo(3)
    recorder.ok('b', time++, compacted)
    compactTo(10)
    recorder.ok('b', time++, { type: 'compact', revision })

    const verdict = check(recorder.history(), store(), { steps: 10_000 })

    expect(verdict.outcome).toBe('linearizable')
    expect(verdict.steps).toBeLessThan(500)
  })

  test('it cannot imply a compaction that was never requested', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recordUnknownPut(recorder, 'a', 0)
    invokeCompaction(recorder, 'b', 4)
    recorder.ok('b', 5, compacted)

    expect(check(recorder.history(), store()).outcome).toBe('not-linearizable')
  })

  test.each(['k', 'j'])('it can imply a branch that depends on an unobserved write to %s', (key) => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recordUnknownPut(recorder, 'a', 0, key)
    // Only the success branch can fail, and it runs only if k was written once.
    recorder.invoke('b', 2, {
      type: 'txn',
      compare: [{ target: 'version', key: 'k', is: '=', operand: 1 }],
      success: [{ type: 'get', key: 'k', revision: 9 }],
      failure: [],
    })
    recorder.ok('b', 3, { type: 'error', error: 'future-revision' })

    expect(check(recorder.history(), store()).outcome).toBe(key === 'k' ? 'linearizable' : 'not-linearizable')
  })

  test('unknown writes that cannot explain it add no search cost', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    for (let i = 0; i < 100; i++) recordUnknownPut(recorder, `a${i}`, 0, `lost ${i}`)
    recorder.invoke('b', 2, { type: 'get', key: 'k', revision: 9 })
    recorder.ok('b', 3, { type: 'error', error: 'future-revision' })
    for (let i = 0; i < 100; i++) {
      recorder.invoke('b', 4 + i, { type: 'put', key: 'k', value: `${i}` })
      recorder.ok('b', 4 + i, { type: 'put', revision: 2 + i })
    }
    invokeCompaction(recorder, 'b', 200)
    recorder.ok('b', 201, { type: 'compact', revision: 101 })
    invokeCompaction(recorder, 'b', 202)
    recorder.ok('b', 203, compacted)
    // The violation: this read misses the key that was just written.
    recorder.invoke('b', 204, { type: 'get', key: 'k' })
    recorder.ok('b', 205, { type: 'get', kvs: [], revision: 101 })

    const verdict = check(recorder.history(), store())

    expect(verdict.outcome).toBe('not-linearizable')
    expect(verdict.steps).toBeLessThan(500)
  })

  test('unknown writes that could explain it are pruned by the revisions of later responses', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    for (let i = 0; i < 100; i++) recordUnknownPut(recorder, `a${i}`, 0, `lost ${i}`)
    recorder.invoke('b', 2, {
      type: 'txn',
      compare: [],
      success: [{ type: 'get', key: 'k', revision: 9 }],
      failure: [],
    })
    recorder.ok('b', 3, { type: 'error', error: 'future-revision' })
    recorder.invoke('b', 4, { type: 'get', key: 'k' })
    recorder.ok('b', 5, { type: 'get', kvs: [], revision: 2 })
    // The violation: the revision goes back.
    recorder.invoke('b', 6, { type: 'get', key: 'k' })
    recorder.ok('b', 7, { type: 'get', kvs: [], revision: 1 })

    const verdict = check(recorder.history(), store(), { steps: 100_000 })

    expect(verdict.outcome).toBe('not-linearizable')
    expect(verdict.steps).toBeLessThan(500)
  })
})
