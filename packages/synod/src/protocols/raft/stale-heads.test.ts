import { expect, test } from 'vitest'
import { at, entries, hardState, head } from '../../../test/fixtures/raft/journal-records.ts'
import { World } from '../../../test/fixtures/raft/world.ts'
import { simpleMembership } from '../../core/index.ts'
import type { Durable } from './messages.ts'

// Goal: a head whose queued records were lost in a power failure can become the journal's first one.
// Method: b starts on a hand-written journal. It later compacts its log, loses the first segment, and starts again.

const snapshot = { index: 6, term: 1, membership: simpleMembership(['a', 'b', 'c']) }
const compaction: Durable = { type: 'snapshot', ...hardState(2), snapshot, through: at(6, 1) }

/** It has the entries 1 to `count` of term 1. */
function firstSegment(count: number): Durable[] {
  const terms = Array.from({ length: count }, () => 1)
  return [head({ inTerm: 0, last: at(0, 0) }), entries({ inTerm: 1, after: at(0, 0), terms })]
}

function started(journal: readonly Durable[]): World {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.member('b').journal = [...journal]
  world.member('b').synced = journal.length
  world.snapshots.set(snapshot.index, { applied: snapshot.index, commands: [] })
  world.start('b')
  return world
}

function recordsWrittenAtStart(journal: readonly Durable[]): Durable[] {
  return started(journal).member('b').journal.slice(journal.length)
}

const staleHead = head({ inTerm: 2, last: at(6, 2) })

test('the entries after a stale head outlast the segment before it', () => {
  const written = recordsWrittenAtStart([...firstSegment(9), staleHead])

  const { status } = started([staleHead, ...written, compaction]).raft('b')

  expect(status).toMatchObject({ compacted: 6, lastIndex: 9, repairing: false })
})

test('the next entry attaches, although a stale head ends at the same index as the log', () => {
  const written = recordsWrittenAtStart([...firstSegment(6), staleHead])
  const next = entries({ inTerm: 2, after: at(6, 1), terms: [2] })

  const { status } = started([staleHead, ...written, next, compaction]).raft('b')

  expect(status).toMatchObject({ compacted: 6, lastIndex: 7, repairing: false })
})

test('a stale head is overridden only once', () => {
  const journal = [...firstSegment(9), staleHead]

  expect(recordsWrittenAtStart([...journal, ...recordsWrittenAtStart(journal)])).toEqual([])
})

test.each([
  { what: 'whose records have followed', rest: [staleHead, entries({ inTerm: 2, after: at(5, 1), terms: [2] })] },
  { what: 'beyond the end of the log', rest: [head({ inTerm: 2, last: at(10, 2) })] },
  { what: 'that matches the log', rest: [head({ inTerm: 2, last: at(9, 1) })] },
])('nothing is written for a head $what', ({ rest }) => {
  expect(recordsWrittenAtStart([...firstSegment(9), ...rest])).toEqual([])
})
