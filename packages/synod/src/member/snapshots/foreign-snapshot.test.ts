import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { writeContact } from '../membership/contact.ts'
import { isForeignSnapshot } from './foreign-snapshot.ts'

// `isForeignSnapshot` tells whether a snapshot file comes from another cluster. Its arguments are the membership in the
// file, the one in the journal, and whether the file is the last in its chain of incremental snapshots.

const lastFile = true
const earlierFile = false

function withDisks(disks: Readonly<Record<string, string>>): Membership {
  const contacts = Object.entries(disks).map(([id, disk]) => [id, writeContact({ disk })] as const)
  return simpleMembership(Object.keys(disks), Object.fromEntries(contacts))
}

const journal = withDisks({ a: '01', b: '02' })

test('a file with the same members and disks belongs to the journal, even if it predates their publication', () => {
  expect(isForeignSnapshot(journal, journal, lastFile)).toBe(false)
  // These members have not published their disk IDs yet.
  expect(isForeignSnapshot(simpleMembership(['a', 'b']), journal, earlierFile)).toBe(false)
})

test('a cluster that was created with the same settings differs in its disks', () => {
  expect(isForeignSnapshot(withDisks({ a: '03', b: '04' }), journal, earlierFile)).toBe(true)
})

test('only a file that incremental snapshots continue may have entirely different members', () => {
  const replaced = withDisks({ x: '03' })

  expect(isForeignSnapshot(replaced, journal, lastFile)).toBe(true)
  expect(isForeignSnapshot(replaced, journal, earlierFile)).toBe(false)
})
