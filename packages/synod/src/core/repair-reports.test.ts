import { expect, test } from 'vitest'
import { awaitedPeers } from './repair-reports.ts'

// The memberships before and after the removal of d, each with the index of its entry. b is under repair.
const withD = { index: 1, members: ['a', 'b', 'c', 'd'] }
const withoutD = { index: 2, members: ['a', 'b', 'c'] }

test('a removed member is awaited until every peer knows that its removal is committed', () => {
  const committed = { memberships: [withoutD] }
  const uncommitted = { memberships: [withD, withoutD] }

  expect(awaitedPeers('b', [withD], { a: committed, c: uncommitted })).toEqual(['d'])
  expect(awaitedPeers('b', [withD], { a: committed, c: committed })).toEqual([])
})
