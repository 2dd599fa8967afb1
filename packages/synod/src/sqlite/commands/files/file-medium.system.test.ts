import { cpSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { copy, first, folder, open, run, save, type Store } from '../../../../test/fixtures/sqlite-store.ts'
import { silent } from '../../../replicate/options.ts'

// Goal: a database's file is maintained: it shrinks after deletions, and its write-ahead log (WAL) is watched.
//
// `open(directory, machine?, options?)` starts a storage on real files, and throws if they do not match their checksum.
// The default machine, `first`, has the tables `t` and `loose`. `run` applies SQL as a command, and
// `save(store, index)` commits as of that log index. `files.verify` does one step of background maintenance.

const mebibyte = 2 ** 20
const patiently = { timeout: 60_000, interval: 1 }
/** Inserts a row of `size` MiB into `t`. In SQLite, `printf('%.5c', 'x')` repeats the character five times. */
const fill = (store: Store, size: number): unknown =>
  run(store, `INSERT INTO t (at) VALUES (printf('%.${size * mebibyte}c', 'x'))`)

test('the file shrinks after a deletion, and its checksum stays right as it shrinks and grows', async () => {
  const directory = folder()
  const store = open(directory)
  // Checkpoints run in the background, so the file's size (in MiB) is polled until it has followed each change.
  const sizeAfterMaintenance = (): number => {
    store.files?.verify?.()
    return statSync(join(directory, 'state.sqlite')).size / mebibyte
  }
  const sizeAfterSave = (index: number): number => {
    save(store, index)
    return sizeAfterMaintenance()
  }

  for (const round of [1, 2]) {
    // The file grows by 10 MiB. A row of several pages is added behind them, and must move when the file shrinks.
    fill(store, 10)
    const lastRowid = 10 * round
    run(store, `INSERT INTO loose (rowid, v) VALUES (${lastRowid}, printf('%.9000c', 'y'))`)
    await expect.poll(() => sizeAfterSave(round), patiently).toBeGreaterThan(10)

    run(store, 'DELETE FROM t')
    save(store, round)
    await expect.poll(sizeAfterMaintenance, patiently).toBeLessThan(5)

    // `copy` loads a snapshot into another store, which verifies its checksum. The moved row must be there.
    const other = open(folder())
    copy(store.snapshot(), other, 1)
    expect(run(other, 'SELECT max(rowid) AS last FROM loose')).toEqual([{ last: lastRowid }])
  }
})

test('a crash while the file shrinks leaves a valid checksum', () => {
  const directory = folder()
  const crashed = folder()
  const store = open(directory)
  fill(store, 5)
  save(store, 1)
  store.close()

  // Reopen the database, and delete the 5 MiB, so that the file begins to shrink.
  const again = open(directory)
  run(again, 'DELETE FROM t')
  save(again, 2)
  // A copy of the files of an open database is what a crash would leave.
  cpSync(directory, crashed, { recursive: true })

  // `open` would throw if the checksum were wrong.
  expect(open(crashed).files?.saved()?.index).toBe(2)
})

test('a warning tells of an outside reader that makes the WAL grow, but not of a snapshot', async () => {
  const directory = folder()
  const warnings: string[] = []
  const store = open(directory, first, { log: { ...silent, warn: (message) => void warnings.push(message) } })
  /**
   * Inserts `size` MiB, and then saves often enough for several checkpoints to be attempted. A checkpoint copies the
   * WAL into the file, and `whenReady` waits until the storage is no longer busy.
   */
  const write = async (size: number): Promise<void> => {
    fill(store, size)
    for (let i = 0; i < 12; i++) {
      save(store, 1)
      await new Promise<void>((resolve) => store.files?.whenReady?.(resolve))
    }
  }

  await write(1)

  // An open read transaction keeps the WAL from starting over, and a warning is due at 64 MiB. But a snapshot has the
  // same effect, so there is no warning while one is open.
  using reader = new DatabaseSync(join(directory, 'state.sqlite'), { readOnly: true })
  reader.exec('BEGIN; SELECT count(*) FROM t')
  const snapshot = store.snapshot()
  await write(64)
  expect(warnings).toEqual([])

  // Without the snapshot, only the outside reader explains the size of the WAL.
  snapshot.close()
  const warningsAfterSave = (): string[] => {
    save(store, 1)
    return warnings
  }
  await expect.poll(warningsAfterSave, patiently).toEqual([expect.stringContaining('outside reader')])

  // The warning is not repeated while the WAL grows only a little.
  await write(1)
  expect(warnings).toHaveLength(1)
})
