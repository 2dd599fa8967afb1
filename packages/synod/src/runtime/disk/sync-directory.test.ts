import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { syncDirectory, syncDirectoryAsync } from './sync-directory.ts'

// Syncing a directory makes its file names durable. A failure may be ignored only if the system has no such operation.

afterEach(() => void vi.restoreAllMocks())

/** Makes every sync fail with this error code, and pretends that the process runs on `platform`. */
async function failSyncs(code: string, platform: NodeJS.Platform = 'linux'): Promise<void> {
  const error = Object.assign(new Error(`${code}: fsync`), { code })
  // Node.js does not export the class of file handles, so any open file serves to reach its prototype.
  await using handle = await fs.promises.open(import.meta.filename)
  const fileHandles = Object.getPrototypeOf(handle) as fs.promises.FileHandle

  vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  vi.spyOn(fileHandles, 'sync').mockRejectedValue(error)
  vi.spyOn(fs, 'fsyncSync').mockImplementation(() => {
    throw error
  })
}

describe.each([
  ['syncDirectory', async (directory: string): Promise<void> => syncDirectory(directory)],
  ['syncDirectoryAsync', syncDirectoryAsync],
])('%s', (_, sync) => {
  const directory = tmpdir()

  test('does nothing on Windows', async () => {
    await failSyncs('EPERM', 'win32')
    await expect(sync(directory)).resolves.toBeUndefined()
  })

  test.each(['EINVAL', 'ENOTSUP'])('succeeds on a file system that returns %s', async (code) => {
    await failSyncs(code)
    await expect(sync(directory)).resolves.toBeUndefined()
  })

  test.each(['EIO', 'ENOSPC', 'EPERM'])('reports %s', async (code) => {
    await failSyncs(code)
    await expect(sync(directory)).rejects.toThrow(code)
  })
})
