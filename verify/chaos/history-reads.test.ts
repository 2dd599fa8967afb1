import { describe, expect, test } from 'vitest'
import { aAtRevision2, Recorder, twoPuts, unchangedAt, unknown, write } from './history-recorder.ts'

// The checker of the chaos runs reports stale and wrong reads. Each test records a correct history, adds a wrong
// response with `record`, and compares the names of the violated rules. `twoPuts` writes a at revision 2 and b at 3.
//
// `record(request, response)` only adds a call to the history, and `apply` only changes the store. `read` makes a
// correct read. `unchangedAt(revision, found)` is the response of a read that saw the keys `found` at that revision. A
// `serializable` read may be stale, but must still be exact at the revision that it reports.

describe('a read is reported if', () => {
  test('it misses a write that was acknowledged before it began', () => {
    const run = twoPuts()
    run.record({ type: 'read', keys: ['a'], serializable: false }, unchangedAt(2, [aAtRevision2]))

    expect(run.rules()).toEqual(['a read is never stale'])
  })

  test('it returns older data than an earlier read', () => {
    const run = new Recorder()
    // The write takes effect at revision 2, but its outcome is unknown. So only the first read proves that it happened.
    run.record(write([{ key: 'a', value: '1' }]), unknown)
    run.apply([{ key: 'a', value: '1' }])
    run.read('a')

    // The second read sees the empty store of revision 1.
    run.record({ type: 'read', keys: ['a'], serializable: false }, unchangedAt(1))

    expect(run.rules()).toEqual(['a read is never stale'])
  })

  test.each([
    ['a wrong value', { value: '9' }],
    ['a wrong mod revision', { modRevision: 3 }],
    ['a wrong create revision', { createRevision: 1 }],
    ['a wrong version', { version: 2 }],
  ])('it returns %s', (_what, wrong) => {
    const run = twoPuts()
    const shown = { ...aAtRevision2, ...wrong }
    run.record({ type: 'read', keys: ['a'], serializable: true }, unchangedAt(3, [shown]))

    expect(run.rules()).toEqual(['a read is exact at its revision'])
  })

  test('it omits a key, or returns one that was not requested', () => {
    const run = twoPuts()
    run.record({ type: 'read', keys: ['a'], serializable: false }, unchangedAt(3))
    run.record({ type: 'read', keys: [], serializable: false }, unchangedAt(3, [aAtRevision2]))

    expect(run.rules()).toEqual(['a read is exact at its revision', 'a read is exact at its revision'])
  })
})
