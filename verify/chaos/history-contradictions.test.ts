import { describe, expect, test } from 'vitest'
import {
  aAtRevision2,
  changedAt,
  Recorder,
  rejected,
  twoPuts,
  unchangedAt,
  unknown,
  write,
} from './history-recorder.ts'

// The checker of the chaos runs reports a store's history that contradicts a response, or itself. Each test plants one
// defect, and compares the names of the violated rules. `twoPuts` writes a at revision 2 and b at 3. After that,
// `apply` changes the store without a client's operation, and `record` adds an operation without changing the store.

describe('a response that contradicts the history is reported if', () => {
  test('a rejected write is applied', () => {
    const run = twoPuts()
    run.record(write([{ key: 'a', value: 'refused' }]), rejected)
    run.apply([{ key: 'a', value: 'refused' }])

    expect(run.rules()).toEqual(['a rejected write is never applied'])
  })

  test('a rejected deletion is applied', () => {
    const run = twoPuts()
    run.record({ type: 'delete', key: 'a' }, rejected)
    run.apply([{ key: 'a', value: undefined }])

    expect(run.rules()).toEqual(['every change was requested'])
  })

  test('an acknowledged deletion deleted nothing', () => {
    const run = twoPuts()
    run.record({ type: 'delete', key: 'c' }, changedAt(3))

    expect(run.rules()).toContain('a write is applied atomically')
  })

  test('a deletion reports that an existing key was absent', () => {
    const run = twoPuts()
    run.record({ type: 'delete', key: 'a' }, unchangedAt(3))

    expect(run.rules()).toEqual(['a read is exact at its revision'])
  })

  test.each([
    ['an acknowledged', changedAt(2)],
    ['an unknown', unknown],
  ])('%s write is partly applied', (_what, outcome) => {
    const run = new Recorder()
    run.apply([{ key: 'a', value: '1' }])
    run.record(
      write([
        { key: 'a', value: '1' },
        { key: 'b', value: '2' },
      ]),
      outcome,
      { invoked: 0 },
    )

    expect(run.rules()).toEqual(['a write is applied atomically'])
  })

  test('a comparison has the wrong result', () => {
    const run = twoPuts()
    // The mod revision of a is 2. The first write succeeds although its guard is false, and the second fails although
    // its guard is true.
    run.put('c', '3', { key: 'a', modRevision: 7 })
    run.record(write([{ key: 'c', value: '4' }], { key: 'a', modRevision: 2 }), unchangedAt(4, [aAtRevision2]))

    expect(run.rules()).toEqual(['a comparison has the correct result', 'a comparison has the correct result'])
  })

  test('a write without a condition changed nothing', () => {
    const run = twoPuts()
    run.record(write([{ key: 'a', value: '9' }]), unchangedAt(3))

    expect(run.rules()).toEqual(['a comparison has the correct result'])
  })
})

describe('the history itself is reported if', () => {
  test('it has a gap', () => {
    const run = twoPuts()
    run.history.shift()

    expect(run.rules()).toContain('the history is consistent')
  })

  test('it has an empty revision', () => {
    const run = twoPuts()
    run.history.push({ revision: 4, puts: [], deleted: [] })

    expect(run.rules()).toContain('the history is consistent')
  })

  test('it has a wrong version', () => {
    const run = new Recorder()
    run.put('a', '1')
    run.history[0] = {
      revision: 2,
      deleted: [],
      puts: [{ key: 'a', value: '1', createRevision: 2, modRevision: 2, version: 2 }],
    }

    expect(run.rules()).toContain('the history is consistent')
  })

  test('it has a change that no operation asked for', () => {
    const run = twoPuts()
    run.apply([{ key: 'a', value: 'from nowhere' }])

    expect(run.rules()).toEqual(['every change was requested'])
  })
})
