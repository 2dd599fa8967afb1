import { fstatSync } from 'node:fs'
import { open, rm } from 'node:fs/promises'
import { chunkBytes } from '../../../sqlite/medium.ts'
import { orFail } from '../../../sqlite/node-sqlite.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import { pageBytes } from '../file/page.ts'
import type { AppliedPages } from './applied-pages.ts'

/** Writes the applied pages to a new, synced database file, and returns its path. They must not change meanwhile. */
export async function writeAppliedCopy(file: DatabaseFile, applied: AppliedPages): Promise<string> {
  // If a crash leaves this file behind, the next start deletes it, as it does all files that end in -aside.
  const path = `${file.path}-applied-aside`
  const copy = await open(path, 'w', fstatSync(file.descriptor).mode)
  const buffer = new Uint8Array(chunkBytes)

  try {
    for (let first = 1; first <= applied.pageCount && file.isOpen; first += chunkBytes / pageBytes) {
      const chunk = buffer.subarray(0, (applied.pageCount - first + 1) * pageBytes)
      orFail(() => file.readingAhead(() => readPages(applied, first, chunk)))
      await copy.writeFile(chunk)
    }
    await copy.datasync()
    return path
  } catch (error) {
    await rm(path, { force: true })
    throw error
  } finally {
    await copy.close()
  }
}

function readPages(applied: AppliedPages, first: number, into: Uint8Array): void {
  for (let start = 0; start < into.length; start += pageBytes)
    applied.read(first + start / pageBytes, into.subarray(start, start + pageBytes))
}
