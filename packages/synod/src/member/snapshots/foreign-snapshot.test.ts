import { expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { writeContact } from '../membership/contact.ts'
import { isForeignSnapshot } from './foreign-snapshot.ts'

// `isForeignSnapshot` tells whether a snapshot file comes from another cluster. Its arguments are the membership in the
// file, the one in the journal, and whether the file is the last in its chain of incremental snapshots.
//
// Two clusters can have the same member IDs. But each member also publishes a random disk ID in the membership.

const lastFile = true
const earlierFile = false

function withDisks(disks: Readonly<Record<string, string>>): Membership {
  const contacts = Object.entries(disks).map(([id, disk]) => [id, writeContact({ disk })] as const)
  return simpleMembership(Object.keys(disks), Object.fromEntries(contacts))
}

const journal = withDisks({ a: '01', b: '02' })

test('a file with the same members belongs to the journal if its disk IDs are the same or not yet published', () => {
  expect(isForeignSnapshot(journal, journal, lastFile)).toBe(false)
  // These members have not published their disk IDs yet.
  expect(isForeignSnapshot(simpleMembership(['a', 'b']), journal, earlierFile)).toBe(false)
})

test('a cluster that was created with the same settings differs in its disks', () => {
  expect(isForeignSnapshot(withDisks({ a: '03', b: '04' }), journal, earlierFile)).toBe(true)
})

// All members may have been replaced since an earlier file. The last file is from the same moment as the journal.
test('only a file that incremental snapshots continue may have entirely different members', () => {
  const replaced = withDisks({ x: '03' })

  expect(isForeignSnapshot(replaced, journal, lastFile)).toBe(true)
  expect(isForeignSnapshot(replaced, journal, earlierFile)).toBe(false)
})
