import { describe, expect, test } from 'vitest'
import { contentsOf, openWith, record, recorderIn, replay, type Recorded } from '../../../test/fixtures/sqlite-runs.ts'
import { copy, folder, open, save, sumOf, values, type Store } from '../../../test/fixtures/sqlite-store.ts'
import { choose, present, seeded } from '../../core/index.ts'
import { extraSumsKeeperOf, type Draft } from '../../machine/index.ts'
import { sqlite } from './sqlite.ts'

const schema = 'CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE); CREATE VIRTUAL TABLE notes USING fts5(text)'

/** Makes a run in the draft that inserts the value into both tables. It is rejected if `t` has that value already. */
function insert(store: Store, draft: Draft, stamp: number, value: number): Recorded {
  let run: Recorded | undefined
  draft.enter(() => {
    run = record(store, stamp, (db) => {
      db.prepare('INSERT INTO notes VALUES (hex(randomblob(4)))').run()
      db.prepare('INSERT INTO t (v) VALUES (?)').run(value)
    })
    draft.endRun()
  })
  return present(run, 'the command has run')
}

/** Returns a database whose draft has a kept run with the value 1 and an open one with 2, and a follower with the first. */
function withDraft(directory?: string): { store: Store; follower: Store } {
  const store = openWith(schema, directory)
  const follower = openWith(schema)

  const draft = recorderIn(store).openDraft()
  const kept = insert(store, draft, 1, 1)
  insert(store, draft, 2, 2)
  draft.keepRun(0)

  replay(follower, kept)
  return { store, follower }
}

describe('a run that is not kept stays hidden', () => {
  test('from a read', () => {
    const { store } = withDraft()

    expect(values(store)).toEqual([1])
  })

  test('from a digest', () => {
    const { store, follower } = withDraft()

    expect(sumOf(store)).toBe(sumOf(follower))
  })

  test('from the checksum of the virtual tables', () => {
    const { store, follower } = withDraft()

    expect(extraSumsKeeperOf(store)?.extraSums()).toEqual(extraSumsKeeperOf(follower)?.extraSums())
  })

  test('from a snapshot', () => {
    const { store } = withDraft()
    const target = openWith(schema)

    copy(store.snapshot(), target, 1)

    expect(values(target)).toEqual([1])
  })

  test('from a save', () => {
    const directory = folder()
    const { store } = withDraft(directory)

    save(store, 1)
    store.close()

    const reopened = open(directory, sqlite({ migrations: [schema], apply: () => undefined }))
    expect(values(reopened)).toEqual([1])
  })

  test('from the replay of another run', () => {
    const { store, follower } = withDraft()
    const rival = insert(follower, recorderIn(follower).openDraft(), 3, 2)

    replay(store, rival)

    expect(values(store)).toEqual([1, 2])
  })
})

test('a snapshot can replace a database that has a draft', () => {
  const store = openWith(schema)
  const snapshot = openWith(schema).snapshot()
  insert(store, recorderIn(store).openDraft(), 1, 1)

  copy(snapshot, store, 1)

  expect(values(store)).toEqual([])
})

test.each([1, 2, 3])('kept runs give the state of a replay, wherever the draft is discarded, with seed %i', (seed) => {
  const random = seeded(seed)
  const store = openWith(schema)
  const follower = openWith(schema)
  let draft = recorderIn(store).openDraft()
  let inFlight: Recorded[] = []

  for (let stamp = 1; stamp <= 150; stamp++) {
    if (!draft.canGrow || choose(random, 12) === 0) {
      expect(contentsOf(store)).toEqual(contentsOf(follower))
      draft = recorderIn(store).openDraft()
      inFlight = []
    }

    inFlight.push(insert(store, draft, stamp, choose(random, 200)))

    for (const run of inFlight.splice(0, choose(random, 3))) {
      draft.keepRun(0)
      replay(follower, run)
    }
  }

  expect(contentsOf(store)).toEqual(contentsOf(follower))
})
