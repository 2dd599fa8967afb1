import fs from 'node:fs'
import { systemFailure } from '../system-error.ts'

/**
 * Windows refuses to sync a directory, but does not need it: NTFS logs changes to names, and commits that log whenever
 * any file on the volume is synced.
 */
function canSyncDirectories(): boolean {
  return process.platform !== 'win32'
}

/** Opens a directory in order to sync it. Returns undefined on a system that cannot do that. */
export function openForSync(directory: string): number | undefined {
  return canSyncDirectories() ? fs.openSync(directory, 'r') : undefined
}

/**
 * Whether the sync of a directory failed only because its file system has no such operation, like some SMB and FUSE
 * mounts. Any other error means that a name may not be durable.
 */
export function isSyncUnsupported(error: unknown): boolean {
  const { code } = systemFailure(error)
  return code === 'EINVAL' || code === 'ENOTSUP'
}

/** Makes the file names in a directory durable, on systems that can sync a directory. Blocks until it is done. */
export function syncDirectory(directory: string): void {
  const descriptor = openForSync(directory)
  if (descriptor === undefined) return

  try {
    fs.fsyncSync(descriptor)
  } catch (error) {
    if (!isSyncUnsupported(error)) throw error
  } finally {
    fs.closeSync(descriptor)
  }
}

/** Like `syncDirectory`, for a directory on another mount, which must not block the member if it hangs. */
export async function syncDirectoryAsync(directory: string): Promise<void> {
  if (!canSyncDirectories()) return

  const handle = await fs.promises.open(directory, 'r')
  try {
    await handle.sync()
  } catch (error) {
    if (!isSyncUnsupported(error)) throw error
  } finally {
    await handle.close()
  }
}
