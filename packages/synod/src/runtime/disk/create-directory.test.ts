import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { isWindows } from '../../../test/fixtures/runtime/disk-calls.ts'
import { createDirectory } from './create-directory.ts'

// `createDirectory` creates a member's data directory and any missing parents, or explains why it cannot.

let directory: string
beforeEach(() => {
  directory = fs.mkdtempSync(join(tmpdir(), 'synod-disk-'))
})
afterEach(() => {
  vi.restoreAllMocks()
  fs.rmSync(directory, { recursive: true })
})

test('a new directory is private, and may be created again', () => {
  const inner = join(directory, 'x', 'y')
  createDirectory(inner)
  if (!isWindows) expect(fs.statSync(inner).mode & 0o777).toBe(0o700)

  expect(() => createDirectory(inner)).not.toThrow()
})

test('a path that is a file, or lies below one, is refused', () => {
  fs.writeFileSync(join(directory, 'file'), '')
  expect(() => createDirectory(join(directory, 'file'))).toThrow(join(directory, 'file'))
  expect(() => createDirectory(join(directory, 'file', 'below'))).toThrow(join(directory, 'file', 'below'))
})

test.runIf(process.platform === 'linux')('a directory that cannot be created is refused without looping', () => {
  // Below /proc, `mkdir` fails with ENOENT, which makes Node.js's recursive `mkdir` retry forever.
  expect(() => createDirectory('/proc/synod/data')).toThrow('the directory /proc/synod/data cannot be used')
})

test('a directory on a drive that does not exist is refused', () => {
  // No level of the path exists, not even its root, as can happen on Windows.
  vi.spyOn(fs, 'existsSync').mockReturnValue(false)
  expect(() => createDirectory(join(directory, 'a'))).toThrow('does not exist')
})
