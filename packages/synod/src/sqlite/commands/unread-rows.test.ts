import { StatementSync } from 'node:sqlite'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openReader, recordingOf, replayOn } from '../../../test/fixtures/sqlite/interactive.ts'
import { recorderIn, type Work } from '../../../test/fixtures/sqlite-runs.ts'
import { context, followedBy, open, tentatively } from '../../../test/fixtures/sqlite-store.ts'
import { Writes } from '../../machine/index.ts'

// Goal: a member does not collect the rows of a RETURNING clause unless a caller reads them. They might not fit into
// its memory.

const insertReturning = 'INSERT INTO loose VALUES (1), (2) RETURNING v'

/** Returns a function that counts how often the rows of `insertReturning` have been collected in an array. */
function countCollections(): () => number {
  const all = vi.spyOn(StatementSync.prototype, 'all')
  onTestFinished(() => all.mockRestore())
  return () =>
    all.mock.contexts.filter((statement) => (statement as StatementSync).sourceSQL === insertReturning).length
}

test('the RETURNING rows of a recorded transaction are not collected', () => {
  const collections = countCollections()

  replayOn(openReader(), recordingOf(['CREATE TABLE loose (v)', insertReturning]))

  expect(collections()).toBe(0)
})

test('only the leader collects the RETURNING rows of a command', () => {
  const leader = open()
  const follower = open()
  const writes = new Writes()
  const collections = countCollections()

  const command: Work = (db) => db.prepare(insertReturning).all()
  tentatively(leader, () => recorderIn(leader).record(command, { ...context, effect: () => undefined }, writes))
  tentatively(follower, () => recorderIn(follower).replay(writes.textIfFitsWith([]), context))

  expect(collections()).toBe(1)
  expect(follower.state.prepare('SELECT count(*) AS count FROM loose').get()).toEqual({ count: 2 })
})

test('a migration does not collect its RETURNING rows', () => {
  const collections = countCollections()

  const store = open(undefined, followedBy(insertReturning))
  tentatively(store, () => store.migrate(2, context))

  expect(collections()).toBe(0)
})
