import { describe, expect, test } from 'vitest'
import { check, Recorder, store } from '../index.ts'
import type { StoreOperation, StoreResult } from '../index.ts'

// An error response does not say at which revision the store was, so it may depend on operations that timed out and
// that no client saw (_unknown_ ones). The linearizability checker must keep the unknown operations that can explain an
// error, and drop the others, which would only slow down the search.
//
// The store starts at revision 1. The recorder's methods take the client, the time, and the operation or its result.
// `verdict.steps` measures the search's cost.

type StoreRecorder = Recorder<StoreOperation, StoreResult>

function recordUnknownPut(recorder: StoreRecorder, client: string, time: number, key = 'k'): void {
  recorder.invoke(client, time, { type: 'put', key, value: '1' })
  recorder.unknown(client, time, 'timeout')
}

const compactAt2: StoreOperation = { type: 'compact', revision: 2 }
/** The error for a compaction at or below the revision of an earlier one. */
const compacted: StoreResult = { type: 'error', error: 'compacted' }

describe('an error response, which carries no revision', () => {
  test('can imply a compaction and a revision that no read saw', () => {
    // The error is possible only if the unknown put created revision 2, and the unknown compaction happened.
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recordUnknownPut(recorder, 'a', 0)
    recorder.invoke('b', 2, compactAt2)
    recorder.unknown('b', 3, 'timeout')
    recorder.invoke('b', 4, compactAt2)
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
    const startCompaction = (through: number, client = 'b'): void =>
      recorder.invoke(client, time++, { type: 'compact', revision: through })

    // Thirty writes, and a compaction that completes.
    for (let i = 0; i < 30; i++) write()
    startCompaction(5)
    recorder.ok('b', time++, { type: 'compact', revision })

    // Ten compactions time out, at the existing revisions 15 to 24.
    for (let i = 0; i < 10; i++) {
      startCompaction(15 + i, `b${i}`)
      recorder.unknown(`b${i}`, time++, 'timeout')
    }

    // Ten unknown writes alternate with completed ones.
    for (let i = 0; i < 10; i++) {
      // No response has this revision, so an unknown write must have created it.
      recordUnknownPut(recorder, `c${i}`, time++)
      revision++
      write()
    }

    // The completed compaction at 5 explains why one at 3 fails. One at 10 succeeds, which it could not after any of
    // the ten. A search that tried those would find that out only here, and would have to backtrack a long way.
    startCompaction(3)
    recorder.ok('b', time++, compacted)
    startCompaction(10)
    recorder.ok('b', time++, { type: 'compact', revision })

    const verdict = check(recorder.history(), store(), { steps: 10_000 })

    expect(verdict.outcome).toBe('linearizable')
    expect(verdict.steps).toBeLessThan(500)
  })

  test('cannot imply a compaction that was never requested', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recordUnknownPut(recorder, 'a', 0)
    recorder.invoke('b', 4, compactAt2)
    recorder.ok('b', 5, compacted)

    expect(check(recorder.history(), store()).outcome).toBe('not-linearizable')
  })

  test.each([
    { key: 'k', outcome: 'linearizable' },
    { key: 'j', outcome: 'not-linearizable' },
  ])('from a branch that needs a write to k is $outcome after an unknown write to $key', ({ key, outcome }) => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    recordUnknownPut(recorder, 'a', 0, key)
    // The success branch reads a future revision, and so causes the error. It runs only if k was written exactly once.
    recorder.invoke('b', 2, {
      type: 'txn',
      compare: [{ target: 'version', key: 'k', is: '=', operand: 1 }],
      success: [{ type: 'get', key: 'k', revision: 9 }],
      failure: [],
    })
    recorder.ok('b', 3, { type: 'error', error: 'future-revision' })

    expect(check(recorder.history(), store()).outcome).toBe(outcome)
  })

  test('unknown writes that cannot explain it add no search cost', () => {
    const recorder = new Recorder<StoreOperation, StoreResult>('store')
    for (let i = 0; i < 100; i++) recordUnknownPut(recorder, `a${i}`, 0, `lost ${i}`)
    // No write can cause this error, because writes never turn an existing revision into a future one.
    recorder.invoke('b', 2, { type: 'get', key: 'k', revision: 9 })
    recorder.ok('b', 3, { type: 'error', error: 'future-revision' })
    for (let i = 0; i < 100; i++) {
      recorder.invoke('b', 4 + i, { type: 'put', key: 'k', value: `${i}` })
      recorder.ok('b', 4 + i, { type: 'put', revision: 2 + i })
    }
    // The completed compaction explains the second one's error, so that error needs no unknown write either.
    recorder.invoke('b', 200, compactAt2)
    recorder.ok('b', 201, { type: 'compact', revision: 101 })
    recorder.invoke('b', 202, compactAt2)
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
    // Unlike a plain read, a transaction may fail because of an unknown write, which can decide the branch it takes.
    recorder.invoke('b', 2, {
      type: 'txn',
      compare: [],
      success: [{ type: 'get', key: 'k', revision: 9 }],
      failure: [],
    })
    recorder.ok('b', 3, { type: 'error', error: 'future-revision' })
    // Revision 2 shows that only one of the hundred writes has happened so far.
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
