import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { emptyBookmark, writeBookmark } from '../../sqlite/commands/bookmark.ts'
import { CheckedFile } from '../../sqlite/commands/files/checked-file.ts'
import { createPlainFile } from './export.ts'

/** Writes an empty database of a member, and returns its path. */
function writeCopy(scratch: string): string {
  const copy = join(scratch, 'copy')
  const file = new CheckedFile(copy, 'PRAGMA synchronous = OFF')
  file.verifyAll()

  file.db.exec('BEGIN')
  writeBookmark(file.db, emptyBookmark)
  file.commit()
  file.close()
  return copy
}

test('a file that appears while a plain file is written is not replaced', async () => {
  const file = join(folder(), 'plain.db')

  const writing = createPlainFile(file, 'failed', async (scratch) => {
    writeFileSync(file, 'precious')
    return writeCopy(scratch)
  })

  await expect(writing).rejects.toThrow('plain.db exists')
  expect(readFileSync(file, 'utf8')).toBe('precious')
})

test('an abort leaves nothing of a plain file', async () => {
  const directory = folder()
  const signal = AbortSignal.abort(new Error('interrupted'))

  const writing = createPlainFile(join(directory, 'plain.db'), 'failed', async (scratch) => writeCopy(scratch), signal)

  await expect(writing).rejects.toThrow('interrupted')
  expect(readdirSync(directory)).toEqual([])
})
