import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Store } from 'synod/internal/store'
import { folderWith } from '../../test/fixtures/etcd-files.ts'
import { BboltFile } from './bbolt/bbolt-reader.ts'
import { importedSize } from './imported-size.ts'
import { writeSnapshot } from './write-snapshot.ts'

// `importedSize` measures the database of a running etcd in slices of 256 KiB, and reads a slice again if etcd has
// committed meanwhile.

test('every revision counts once, although the database is read in slices and etcd commits meanwhile', () => {
  // About 1 MB of revisions, so that there are several slices. Each key is written more than once.
  const store = new Store()
  const put = { type: 'put', lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false } as const
  for (let i = 0; i < 1500; i++) store.apply({ ...put, key: Buffer.from(String(i % 700)), value: new Uint8Array(i) })
  const file = join(folderWith({}), 'db')
  writeSnapshot(store, file)

  // etcd seems to commit during the second slice, which must then be read again.
  const hasChanged = vi.spyOn(BboltFile.prototype, 'hasChanged').mockReturnValueOnce(false).mockReturnValueOnce(true)
  onTestFinished(() => hasChanged.mockRestore())

  expect(importedSize(file)).toBe(store.sizeBytes)
  // Each attempt to read a slice asks once, so this confirms that there were several slices.
  expect(hasChanged.mock.calls.length).toBeGreaterThan(3)
})
