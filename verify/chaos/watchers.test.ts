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

const first = { revision: 2, change: 'a 2' }
const second = { revision: 3, change: 'b 3' }
const third = [
  { revision: 4, change: 'a deleted' },
  { revision: 4, change: 'b deleted' },
]
const upTo = (revision: number): { revision: number; change: undefined } => ({ revision, change: undefined })

test.each([
  { what: 'everything', received: [first, upTo(2), second, ...third, upTo(9)], violation: undefined },
  { what: 'a prefix of the history', received: [first], violation: undefined },
  { what: 'a gap', received: [first, ...third], violation: 'received revision 4 when 3 was next' },
  { what: 'a repetition', received: [first, first], violation: 'received revision 2 when 3 was next' },
  { what: 'half a revision', received: [first, second, third[0] ?? first, upTo(4)], violation: 'lacks 4' },
  { what: 'a premature progress notification', received: [first, upTo(3), second], violation: 'lacks 3' },
  { what: 'a spurious event', received: [{ revision: 2, change: 'a 7' }], violation: 'which is not in the history' },
])('a watcher that receives $what is judged correctly', ({ received, violation }) => {
  if (violation === undefined) expect(checkWatch(received, history)).toBeUndefined()
  else expect(checkWatch(received, history)).toContain(violation)
})
