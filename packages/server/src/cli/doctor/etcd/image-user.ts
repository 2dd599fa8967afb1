import { existsSync, statSync, type Stats } from 'node:fs'
import type { StartOptions } from '../../../config/start-settings.ts'
import { warning, type Finding } from '../finding.ts'

/** The user and group of the default image in packaging/Containerfile. */
const imageUser = 65_532

/** Permission bits for one class of users. */
const readable = 0o4
const fullAccess = 0o7

/** Warns if Synod's image could not open the keys and the data of an etcd container that names no user. */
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

function isDenied(path: string, bits: number): boolean {
  if (!existsSync(path)) return false
  return (grantedBits(statSync(path)) & bits) !== bits
}

/** The mode, shifted so that its lowest three bits are those that apply to the image's user. */
function grantedBits({ mode, uid, gid }: Stats): number {
  if (uid === imageUser) return mode >> 6
  if (gid === imageUser) return mode >> 3
  return mode
}
