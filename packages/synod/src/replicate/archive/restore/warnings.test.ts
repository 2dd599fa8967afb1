import { expect, test } from 'vitest'
import { startTime, WrittenLineage } from '../../../../test/fixtures/replicate/written-lineage.ts'
import { listLineage } from '../reading.ts'
import { Survey, surveyLineage } from './survey.ts'
import { readFamily } from './family.ts'
import { passedOverLineages, restoreWarnings } from './warnings.ts'

// Goal: a restore that may hold less than the user expects says so, and no other does.
// Method: lineages in memory, in which the entry at index N has the time 00:00:N.

function pointAt(index: number) {
  return { index, time: startTime + index * 1000 }
}

/** Has a snapshot at index 2, and segments that end at 100 and 200. The store dates them `aheadMs` earlier. */
async function surveyWithClocksAhead(aheadMs: number): Promise<Survey> {
  const lineage = new WrittenLineage()
  lineage.snapshot(2)
  lineage.segment(2, 100)
  lineage.segment(100, 200)

  const listing = await listLineage(lineage.store, lineage.name)
  const segments = listing.segments.map((segment) => Object.assign(segment, { modifiedAt: segment.time - aheadMs }))
  return new Survey(lineage.name, { ...listing, segments }, undefined)
}

test('a restore to a time warns if the store had later entries by then', async () => {
  const survey = await surveyWithClocksAhead(90_000)
  const { time } = pointAt(50)

  expect(restoreWarnings(survey, { time }, pointAt(50))).toEqual([expect.stringContaining('up to index 100 by then')])
  expect(restoreWarnings(survey, { index: 50 }, pointAt(50))).toEqual([])
})

test('clocks that differ a little cause no warning', async () => {
  const survey = await surveyWithClocksAhead(5000)

  expect(restoreWarnings(survey, { time: pointAt(99).time }, pointAt(99))).toEqual([])
})

test('a restore of the newest state warns only about a log that lacks its snapshot', async () => {
  const lineage = new WrittenLineage()
  lineage.snapshot(2)
  lineage.segment(2, 6)
  const complete = await surveyLineage(lineage.store, lineage.name, {})
  lineage.gap(6, 10)
  lineage.segment(10, 12)
  const incomplete = await surveyLineage(lineage.store, lineage.name, {})

  // A segment may end with an entry of the engine, which a replay does not see.
  expect(restoreWarnings(complete, undefined, pointAt(5))).toEqual([])
  expect(restoreWarnings(incomplete, undefined, pointAt(6))).toEqual([expect.stringContaining('(index 12)')])
})

test('a lineage that has only a log is named if it was written after the restored one', async () => {
  const writtenLater = new WrittenLineage()
  const { store } = writtenLater
  const restored = new WrittenLineage(store, 1)
  const writtenEarlier = new WrittenLineage(store, 2)
  writtenLater.segment(2, 6)
  restored.snapshot(5)
  writtenEarlier.segment(2, 4)

  const family = await readFamily(store, {})

  expect(passedOverLineages(family, family[1])).toEqual([expect.stringContaining(writtenLater.name)])
  expect(passedOverLineages(family, undefined)).toHaveLength(2)
})
