import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { lockDirectory } from './directory-lock.ts'

// Checks how one process treats the lock files of a data directory. `.lock` is empty, and SQLite locks it as a database.

let directory: string
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'synod-lock-'))
})
afterEach(() => {
  vi.restoreAllMocks()
  fs.rmSync(directory, { recursive: true })
})

test('a lock may be released twice, and can then be taken again', async () => {
  const lock = await lockDirectory(directory)
  await expect(lockDirectory(directory)).rejects.toThrow('in use')

  lock.release()
  lock.release()

  const again = await lockDirectory(directory)
  again.release()
})

test('a foreign file with the name of the lock is left alone and reported', async () => {
  fs.writeFileSync(join(directory, '.lock'), 'this is no lock, and longer than a hundred bytes. '.repeat(4))

  await expect(lockDirectory(directory)).rejects.toThrow(/\.lock is not empty: remove it/u)
  expect(fs.readFileSync(join(directory, '.lock'), 'utf8')).toContain('no lock')
})

test('other users cannot access the lock files', async () => {
  const lock = await lockDirectory(directory)

  const groupAndOthers = 0o077
  for (const name of fs.readdirSync(directory))
    expect(fs.statSync(join(directory, name)).mode & groupAndOthers, name).toBe(0)
  lock.release()
})

test('a directory that does not exist is refused with its name', async () => {
  await expect(lockDirectory(join(directory, 'missing'))).rejects.toThrow(join(directory, 'missing'))
})

test('the SQLite warning of Node.js 22 is suppressed, and no other', async () => {
  const sqlite = process.getBuiltinModule('node:sqlite')
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  const loaded = vi.spyOn(process, 'getBuiltinModule').mockImplementation(() => {
    process.emitWarning('SQLite is an experimental feature and might change at any time', 'ExperimentalWarning')
    process.emitWarning('something else', 'ExperimentalWarning')
    return sqlite
  })

  const lock = await lockDirectory(directory)
  lock.release()
  // Once SQLite is loaded, nothing is suppressed any more.
  process.emitWarning('SQLite is an experimental feature, said later')

  const warnings = warned.mock.calls.map(([warning]) => warning)
  warned.mockRestore()
  loaded.mockRestore()

  expect(warnings).toEqual(['something else', 'SQLite is an experimental feature, said later'])
})
