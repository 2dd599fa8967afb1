import { expect, test } from 'vitest'
import type { Revision } from './history.ts'
import { checkFence } from './lock-holders.ts'

// The check must detect a fenced write by any client other than the lock holder.

// Each of these describes one change, as a function of the revision at which `history` places it.
const put =
  (key: string, value = '') =>
  (revision: number) => ({
    revision,
    puts: [{ key: `chaos/${key}`, value, createRevision: revision, modRevision: revision, version: 1 }],
    deleted: [],
  })
const end = (key: string) => (revision: number) => ({ revision, puts: [], deleted: [`chaos/${key}`] })
const write = (holder: string): ReturnType<typeof put> => put('fenced', `chaos/lock/${holder} 1`)
const history = (...changes: ((revision: number) => Revision)[]): Revision[] =>
  changes.map((change, i) => change(i + 2))

test.each([
  { what: 'in turn', changes: [put('lock/b'), put('lock/a'), write('b'), end('lock/b'), write('a')], violations: [] },
  {
    what: 'too early',
    changes: [put('lock/b'), put('lock/a'), write('a')],
    violations: ['chaos/lock/a wrote at revision 4, but the lock holder was chaos/lock/b'],
  },
  {
    what: 'too late',
    changes: [put('lock/b'), end('lock/b'), write('b')],
    violations: ['chaos/lock/b wrote at revision 4, but the lock holder was undefined'],
  },
])('holders write $what', ({ changes, violations }) => {
  expect(checkFence(history(...changes))).toEqual(violations)
})
