import { join } from 'node:path'
import { freePorts } from '../cluster.ts'
import type { Placement } from '../replicate/services.ts'

/** Chooses free ports on loopback for three members, whose data directories are in `parent`. */
export async function placeMembers(parent: string): Promise<Placement[]> {
  const ports = await freePorts(3)
  const members = Object.fromEntries(['a', 'b', 'c'].map((node, index) => [node, `127.0.0.1:${ports[index]}`]))

  return Object.entries(members).map(([node, listen]) => ({ node, listen, members, data: join(parent, node) }))
}
