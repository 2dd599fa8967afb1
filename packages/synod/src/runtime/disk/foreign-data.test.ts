import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { strayEntries } from './foreign-data.ts'

// A member warns about "stray" files when it starts empty in a directory that already has other files.

test('the files of a member that has lost its identity file are not stray', () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-stray-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))

  // The directory has no file `identity`, so it looks like a new member's. A snapshot is out of place there.
  writeFileSync(join(directory, 'snapshot-7-1'), '')
  expect(strayEntries(directory)).toEqual(['snapshot-7-1'])

  // The file `openings` shows that a member has run here, and so has lost its identity file. It will halt, and a
  // warning that it starts empty would be wrong.
  writeFileSync(join(directory, 'openings'), '')
  expect(strayEntries(directory)).toEqual([])
})
