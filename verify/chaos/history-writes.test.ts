import { describe, expect, test } from 'vitest'
import { changedAt, Recorder, twoPuts, unknown, write } from './history-recorder.ts'
import { check } from './history.ts'

// The checker of the chaos runs compares the clients' `operations` with the store's `history` of revisions, and reports
// lost, repeated and misplaced writes. Each test plants one defect, and looks at the names of the violated `rules()`.
//
// - `twoPuts()` begins a correct run, which writes a at revision 2 and b at 3. `put` adds another correct write.
// - `apply(changes)` changes the store without a client's operation. An undefined value deletes the key.
// - `record(request, outcome)` adds an operation, after all earlier ones, without changing the store. The outcome
//   `changedAt(3)` acknowledges it at revision 3. With `unknown`, it may or may not have been applied.

describe('a lost write is reported if', () => {
  test('an acknowledged write is missing', () => {
    const run = twoPuts()
    run.record(write([{ key: 'a', value: 'lost' }]), changedAt(3))

    expect(run.rules()).toContain('an acknowledged write is never lost')
  })

  test('the last acknowledged write is missing, and its revision with it', () => {
    const run = twoPuts()
    run.history.pop()

    expect(run.rules()).toEqual(['an acknowledged revision is never lost'])
  })

  test('an acknowledged write is not at the revision in its response', () => {
    const run = twoPuts()
    // The write is at revision 4, but its response says 5. Revision 5 exists too, and belongs to another write.
    run.apply([{ key: 'a', value: 'moved' }])
    run.record(write([{ key: 'a', value: 'moved' }]), changedAt(5))
    run.apply([{ key: 'c', value: 'between' }])
    run.record(write([{ key: 'c', value: 'between' }]), unknown)

    expect(run.rules()).toContain('an acknowledged write is never lost')
  })
})

describe('a repeated or misplaced change is reported if', () => {
  test('a write is applied twice', () => {
    const run = twoPuts()
    run.record(write([{ key: 'a', value: 'again' }]), unknown)
    run.apply([{ key: 'a', value: 'again' }])
    run.apply([{ key: 'a', value: 'again' }])

    const violations = check(run.operations, run.history)
    expect(violations.map(({ rule }) => rule)).toContain('a write is applied at most once')
    const repeatedWrite = run.operations.at(-1)
    expect(violations[0]?.operations).toEqual([repeatedWrite])
  })

  test('an unknown deletion is applied twice', () => {
    const run = twoPuts()
    run.record({ type: 'delete', key: 'a' }, unknown)
    run.apply([{ key: 'a', value: undefined }])
    run.put('a', '3')
    run.apply([{ key: 'a', value: undefined }])

    // One request can explain only one of the two deletions.
    expect(run.rules()).toEqual(['every change was requested'])
  })

  test('two writes are acknowledged at the same revision', () => {
    const run = twoPuts()
    // The two puts ran at the times 0 to 1 and 2 to 3. This write begins with the second, so that the order in real
    // time is not violated.
    run.record(write([{ key: 'b', value: '2' }]), changedAt(3), { invoked: 2 })

    expect(run.rules()).toContain('a revision belongs to one write')
  })

  test('a write is acknowledged at a revision that existed before it began', () => {
    const run = twoPuts()
    const [first] = run.operations
    if (first === undefined) throw new Error('nothing was recorded')
    // Move the put of revision 2 to a time long after that of revision 3.
    run.operations[0] = { ...first, invoked: 90, completed: 91 }

    expect(run.rules()).toEqual(['revisions respect real time'])
  })

  test('an unknown write is ordered before a write that completed before it began', () => {
    // The store has the change of a first, although its request began only after the put of b had completed.
    const run = new Recorder()
    run.apply([{ key: 'a', value: 'early' }])
    run.put('b', '2')
    run.record(write([{ key: 'a', value: 'early' }]), unknown)

    expect(run.rules()).toEqual(['revisions respect real time'])
  })

  test('an unknown deletion is ordered before a write that completed before it began', () => {
    const run = twoPuts()
    run.apply([{ key: 'a', value: undefined }])
    run.put('b', '3')
    run.record({ type: 'delete', key: 'a' }, unknown)

    // The request began too late to explain the deletion. Unlike a put, a deletion has no unique value that would tie
    // it to that request, so it is reported as unrequested.
    expect(run.rules()).toEqual(['every change was requested'])
  })
})
