import type { Stats } from 'node:fs'

/** Windows has access control lists instead. The modes that Node.js reports there say nothing about who has access. */
export function hasFileModes(): boolean {
  return process.platform !== 'win32'
}

/** Whether all users can read the file. Its group may: often it has only the member, above all in a container. */
export function isOpenToAll({ mode }: Pick<Stats, 'mode'>): boolean {
  return hasFileModes() && (mode & 0o007) !== 0
}

/** Whether any user but the owner has access. */
export function isOpenToOthers({ mode }: Pick<Stats, 'mode'>): boolean {
  return hasFileModes() && (mode & 0o077) !== 0
}
