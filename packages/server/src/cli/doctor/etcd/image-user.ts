import { existsSync, statSync, type Stats } from 'node:fs'
import type { StartOptions } from '../../../config/start-settings.ts'
import { warning, type Finding } from '../finding.ts'

/** The numeric ID of both the user and the group that Synod's default image runs as (packaging/Containerfile). */
const imageUser = 65_532

// Unix permission bits: r-- and rwx.
const readable = 0o4
const fullAccess = 0o7

/**
 * For `synod doctor --etcd`, when etcd's container names no user: Synod's container image would then run as its own
 * default user. Warns if that user could not open etcd's keys and data.
 */
export function checkImageUser({ dataDir, keyFile, peerKeyFile }: StartOptions): Finding[] {
  const requiredAccess = [
    [dataDir, fullAccess],
    [keyFile, readable],
    [peerKeyFile, readable],
  ] as const
  const denied = requiredAccess.flatMap(([path, bits]) => (path !== undefined && isDenied(path, bits) ? [path] : []))
  if (denied.length === 0) return []

  const found = `Synod's default image runs as user ${imageUser}, and would fail to open ${denied.join(', ')}`
  return [warning('image', found, 'use the image that is built with --target etcd, or set runAsUser to their owner')]
}

/** Whether the file exists, and the image's user lacks one of these permission bits on it. */
function isDenied(path: string, bits: number): boolean {
  if (!existsSync(path)) return false
  return (grantedBits(statSync(path)) & bits) !== bits
}

/**
 * The permissions that the image's user has on a file. A mode has three bits each for the owner, the group and all
 * others, in that order. The three that apply are shifted to the lowest position.
 */
function grantedBits({ mode, uid, gid }: Stats): number {
  if (uid === imageUser) return mode >> 6
  if (gid === imageUser) return mode >> 3
  return mode
}
