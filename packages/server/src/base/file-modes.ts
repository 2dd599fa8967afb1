import type { Stats } from 'node:fs'

/**
 * Whether this system has POSIX file modes. Windows has access control lists instead, and the modes that Node.js
 * reports there say nothing about who has access.
 */
export function hasFileModes(): boolean {
  return process.platform !== 'win32'
}

/**
 * Whether every user of the machine has some access to the file. Access by the file's group does not count, because
 * that group often contains only the user who runs Synod, above all in a container.
 */
export function isOpenToAll({ mode }: Pick<Stats, 'mode'>): boolean {
  return hasFileModes() && (mode & 0o007) !== 0
}

/** Whether any user but the owner has access. Unlike in `isOpenToAll`, access by the file's group counts. */
export function isOpenToOthers({ mode }: Pick<Stats, 'mode'>): boolean {
  return hasFileModes() && (mode & 0o077) !== 0
}
