import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { expect, onTestFinished, test, vi } from 'vitest'
import { copy, folder, open, run, save } from '../../../test/fixtures/sqlite-store.ts'

// Goal: installing a snapshot replaces a database's file. `open(directory)` starts a storage with the table `t`, `run`
// applies SQL to it as a command, and `save` commits that. `copy(snapshot, store, index)` installs a snapshot.

test('an installation replaces more records than fit in one step', () => {
  const store = open(folder())
  const other = open(folder())
  // Beside the user's tables, a storage keeps Synod's own records, which are texts by name. An installation replaces
  // them, 500 in each step. The two sets here overlap by half, and every second value in the overlap stays the same.
  const recordsFrom = (firstName: number): Map<string, string> => {
    const records = new Map<string, string>()
    for (let i = 0; i < 1200; i++) records.set(`${firstName + i}`, i % 2 === 0 ? 'same' : `${firstName}`)
    return records
  }
  const machineVersion = 1
  store.reset(machineVersion)
  store.files?.save(1, recordsFrom(0))

  // The snapshot's file contains the first set of records, and the installation must leave exactly the second.
  const progress = { index: 5, records: recordsFrom(600) }
  const source = store.snapshot()
  const sink = other.install(machineVersion, progress)
  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
  sink.finish()

  expect(other.files?.saved()).toEqual(progress)
})

test('a snapshot is installed on a file system that cannot sync a directory', () => {
  const source = open(folder())
  run(source, 'INSERT INTO t (v) VALUES (7)')
  save(source, 1)
  const target = open(folder())

  const fsync = vi.spyOn(fs, 'fsyncSync').mockImplementation((descriptor) => {
    if (fs.fstatSync(descriptor).isDirectory()) throw Object.assign(new Error('EINVAL: fsync'), { code: 'EINVAL' })
  })
  syncBuiltinESMExports()
  onTestFinished(() => {
    fsync.mockRestore()
    syncBuiltinESMExports()
  })
  copy(source.snapshot(), target, 1)

  expect(run(target, 'SELECT v FROM t')).toEqual([{ v: 7 }])
})
