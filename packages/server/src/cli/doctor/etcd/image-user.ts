import { existsSync, statSync, type Stats } from 'node:fs'
import type { StartOptions } from '../../../config/start-settings.ts'
import { warning, type Finding } from '../finding.ts'

/** The user and group of the default image in packaging/Containerfile. */
const imageUser = 65_532

/** Permission bits for one class of users. */
const readable = 0o4
const fullAccess = 0o7

/**
 * For `synod doctor --etcd`, when etcd's container names no user: Synod's container image would then run as its own
 * default user. Warns if that user could not open etcd's keys and data.
 */
export function checkImageUser({ dataDir, keyFile, peerKeyFile }: StartOptions): Finding[] {
  const needs = [
    [dataDir, fullAccess],
    [keyFile, readable],
    [peerKeyFile, readable],
  ] as const
  const denied = needs.flatMap(([path, bits]) => (path !== undefined && isDenied(path, bits) ? path : []))
  if (denied.length === 0) return []

  const found = `Synod's default image runs as user ${imageUser}, and would fail to open ${denied.join(', ')}`
  return [warning('image', found, 'use the image that is built with --target etcd, or set runAsUser to their owner')]
}

/** Whether the file exists, and the image's user lacks one of these permission bits on it. */
function isDenied(path: string, bits: number): boolean {
  if (!existsSync(path)) return false
  return (grantedBits(statSync(path)) & bits) !== bits
}

/** The mode, shifted so that its lowest three bits apply to the image's user: as owner, as group, or as other. */
function grantedBits({ mode, uid, gid }: Stats): number {
  if (uid === imageUser) return mode >> 6
  if (gid === imageUser) return mode >> 3
  return mode
}
