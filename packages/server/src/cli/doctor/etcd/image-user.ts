import { existsSync, statSync } from 'node:fs'
import type { StartOptions } from '../../../config/start-settings.ts'
import { warning, type Finding } from '../finding.ts'

/** The user and group of the default image in packaging/Containerfile. */
const imageUser = 65_532

/** Checks the keys and the data of a container that names no user. */
export function checkImageUser({ dataDir, keyFile, peerKeyFile }: StartOptions): Finding[] {
  const needs = [
    [dataDir, 0o7],
    [keyFile, 0o4],
    [peerKeyFile, 0o4],
  ] as const
  const closed = needs.flatMap(([path, bits]) => (path !== undefined && isDenied(path, bits) ? path : []))
  if (closed.length === 0) return []
  const found = `Synod's default image runs as user ${imageUser}, and would fail to open ${closed.join(', ')}`
  return [warning('image', found, 'use the image that is built with --target etcd, or set runAsUser to their owner')]
}

function isDenied(path: string, bits: number): boolean {
  if (!existsSync(path)) return false
  const { mode, uid, gid } = statSync(path)
  return ((mode >> (uid === imageUser ? 6 : gid === imageUser ? 3 : 0)) & bits) !== bits
}
