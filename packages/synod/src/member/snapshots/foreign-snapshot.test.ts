import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { writeContact } from '../membership/contact.ts'
import { isForeignSnapshot } from './foreign-snapshot.ts'

// The arguments of `isForeignSnapshot` are the membership in the file, the one in the journal, and whether the file is
// the last of its snapshot.

function withDisks(disks: Readonly<Record<string, string>>): Membership {
  const contacts = Object.entries(disks).map(([id, disk]) => [id, writeContact({ disk })] as const)
  return simpleMembership(Object.keys(disks), Object.fromEntries(contacts))
}

const journal = withDisks({ a: '01', b: '02' })

test('a file with the same members and disks belongs to the journal, even if it predates their publication', () => {
  expect(isForeignSnapshot(journal, journal, true)).toBe(false)
  expect(isForeignSnapshot(simpleMembership(['a', 'b']), journal, false)).toBe(false)
})

test('a cluster that was created with the same settings differs in its disks', () => {
  expect(isForeignSnapshot(withDisks({ a: '03', b: '04' }), journal, false)).toBe(true)
})

test('only a file that incremental snapshots continue may have entirely different members', () => {
  const replaced = withDisks({ x: '03' })

  expect(isForeignSnapshot(replaced, journal, true)).toBe(true)
  expect(isForeignSnapshot(replaced, journal, false)).toBe(false)
})
