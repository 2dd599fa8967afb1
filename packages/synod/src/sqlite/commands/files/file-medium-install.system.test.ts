import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { expect, onTestFinished, test, vi } from 'vitest'
import { copy, folder, open, run, save } from '../../../../test/fixtures/sqlite-store.ts'

// Goal: installing a snapshot replaces a database's file. `open(directory)` starts a storage with the table `t`, `run`
// applies SQL to it as a command, and `save` commits that. `copy(snapshot, store, index)` installs a snapshot.

test('an installation replaces more records than fit in one step', () => {
  // Beside the user's tables, a storage keeps Synod's own records, which are texts by name. An installation replaces
  // them, 500 in each step. The old ones here are named 0 to 1199, and the new ones 600 to 1799. Where they overlap,
  // every second value stays the same. So some records must be deleted, some changed, some kept and some added.
  const recordsFrom = (firstName: number): Map<string, string> => {
    const records = new Map<string, string>()
    for (let i = 0; i < 1200; i++) records.set(`${firstName + i}`, i % 2 === 0 ? 'same' : `${firstName}`)
    return records
  }
  const source = open(folder())
  const target = open(folder())
  const machineVersion = 1
  source.reset(machineVersion)
  source.files?.save(/* log index */ 1, recordsFrom(0))

  // The snapshot is the source's file, so it contains the old records. The new ones are passed to `install`.
  const progress = { index: 5, records: recordsFrom(600) }
  const snapshot = source.snapshot()
  const sink = target.install(machineVersion, progress)
  for (let chunk = snapshot.next(); chunk !== undefined; chunk = snapshot.next()) sink.write(chunk)
  sink.finish()

  // `saved` returns the log index and the records that the file now contains.
  expect(target.files?.saved()).toEqual(progress)
})

test('a snapshot is installed on a file system that cannot sync a directory', () => {
  const source = open(folder())
  run(source, 'INSERT INTO t (v) VALUES (7)')
  save(source, 1)
  const target = open(folder())

  const fsync = vi.spyOn(fs, 'fsyncSync').mockImplementation((descriptor) => {
    if (fs.fstatSync(descriptor).isDirectory()) throw Object.assign(new Error('EINVAL: fsync'), { code: 'EINVAL' })
  })
  // This makes the mock visible to modules that import `fsyncSync` by name.
  syncBuiltinESMExports()
  onTestFinished(() => {
    fsync.mockRestore()
    syncBuiltinESMExports()
  })
  copy(source.snapshot(), target, 1)

  expect(run(target, 'SELECT v FROM t')).toEqual([{ v: 7 }])
})
