import { expect, test } from 'vitest'
import type { Revision } from './history.ts'
import { checkWatch } from './watchers.ts'

// The check must accept a correct event stream, and detect each kind of error in one.

const put = (revision: number, key: string): Revision => ({
  revision,
  puts: [{ key, value: String(revision), createRevision: revision, modRevision: revision, version: 1 }],
  deleted: [],
})
const history = [put(2, 'a'), put(3, 'b'), { revision: 4, puts: [], deleted: ['a', 'b'] }]

// The events that a correct watcher receives for that history.
const putA = { revision: 2, change: 'a 2' }
const putB = { revision: 3, change: 'b 3' }
const deleteA = { revision: 4, change: 'a deleted' }
const deleteB = { revision: 4, change: 'b deleted' }

/** A progress notification, which claims that all events up to `revision` have been sent. */
const progress = (revision: number): { revision: number; change: undefined } => ({ revision, change: undefined })

test.each([
  { what: 'everything', received: [putA, progress(2), putB, deleteA, deleteB, progress(9)] },
  { what: 'a prefix of the history', received: [putA] },
])('a watcher that receives $what is accepted', ({ received }) => {
  expect(checkWatch(received, history)).toBeUndefined()
})

test.each([
  { what: 'a gap', received: [putA, deleteA, deleteB], violation: 'received revision 4 when 3 was next' },
  { what: 'a repetition', received: [putA, putA], violation: 'received revision 2 when 3 was next' },
  { what: 'half a revision', received: [putA, putB, deleteA, progress(4)], violation: 'lacks 4' },
  { what: 'a premature progress notification', received: [putA, progress(3), putB], violation: 'lacks 3' },
  { what: 'a spurious event', received: [{ revision: 2, change: 'a 7' }], violation: 'which is not in the history' },
])('a watcher that receives $what is reported', ({ received, violation }) => {
  expect(checkWatch(received, history)).toContain(violation)
})
