import { expect, test } from 'vitest'
import type { Revision } from './history.ts'
import { checkFence } from './lock-holders.ts'

// The check must detect a fenced write by any client other than the lock holder.

const put =
  (key: string, value = '') =>
  (revision: number) => ({
    revision,
    puts: [{ key: `chaos/${key}`, value, createRevision: revision, modRevision: revision, version: 1 }],
    deleted: [],
  })
const end = (key: string) => (revision: number) => ({ revision, puts: [], deleted: [`chaos/${key}`] })
const write = (holder: string): ReturnType<typeof put> => put('fenced', `chaos/lock/${holder} 1`)
const history = (...changes: ((revision: number) => Revision)[]): Revision[] => changes.map((one, i) => one(i + 2))

test.each([
  { what: 'in turn', changes: [put('lock/b'), put('lock/a'), write('b'), end('lock/b'), write('a')], broken: [] },
  {
    what: 'too early',
    changes: [put('lock/b'), put('lock/a'), write('a')],
    broken: ['chaos/lock/a wrote at revision 4, but the lock holder was chaos/lock/b'],
  },
  {
    what: 'too late',
    changes: [put('lock/b'), end('lock/b'), write('b')],
    broken: ['chaos/lock/b wrote at revision 4, but the lock holder was undefined'],
  },
])('holders write $what', ({ changes, broken }) => {
  expect(checkFence(history(...changes))).toEqual(broken)
})
