import { readdirSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { isError } from 'synod/internal/core'
import { lockOwner } from 'synod/internal/runtime'

// Collects the facts about a member's data directory that `synod doctor` checks: where it is, how large it is, and
// which process uses it. It only reads, so the member may be running.

export interface DataDirectory {
  readonly path: string
  /** The directory itself, or its nearest existing ancestor. */
  readonly nearestExisting: string
  readonly exists: boolean
  readonly usedBytes: number
  /** The ID of the process that uses the directory, if one can be found. */
  readonly owner: number | undefined
}

/** Collects the facts that the checks need. Throws the system error if the directory cannot be read. */
export function inspectDirectory(directory: string): DataDirectory {
  const given = resolve(directory)
  const exists = pathExists(given)
  const path = exists ? realpathSync(given) : given

  let nearestExisting = path
  while (!pathExists(nearestExisting)) nearestExisting = dirname(nearestExisting)

  const files = exists ? readdirSync(path, { withFileTypes: true }).filter((entry) => entry.isFile()) : []
  const usedBytes = files.reduce((sum, { name }) => sum + sizeOf(join(path, name)), 0)
  return { path, nearestExisting, exists, usedBytes, owner: exists ? findProcessUsing(path) : undefined }
}

export function pathExists(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined
}

/** Returns 0 for a file that a running member has just removed. */
function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0
}

/**
 * Returns the ID of the process that uses the directory. A member records its process ID when it locks the directory,
 * but the record survives a crash, and the ID may be reused. So the process must also be alive and have a file open
 * there.
 */
function findProcessUsing(path: string): number | undefined {
  const pid = lockOwner(path)
  if (pid === undefined || !isAlive(pid)) return undefined

  try {
    const descriptors = `/proc/${pid}/fd`
    const openFiles = readdirSync(descriptors).map((descriptor) => linkTarget(join(descriptors, descriptor)))
    return openFiles.some((file) => file.startsWith(`${path}/`)) ? pid : undefined
  } catch {
    // The process belongs to another user, or this is not Linux. Assume that the directory is in use, because reading
    // it while a member writes could give wrong results.
    return pid
  }
}

function isAlive(pid: number): boolean {
  try {
    // Signal 0 only tests whether the process exists.
    return process.kill(pid, 0)
  } catch (error) {
    // The process exists, and belongs to another user.
    return isError(error) && 'code' in error && error.code === 'EPERM'
  }
}

/** Returns the path of an open file, or an empty string if its descriptor has been closed by now. */
function linkTarget(descriptor: string): string {
  try {
    return readlinkSync(descriptor)
  } catch {
    return ''
  }
}
