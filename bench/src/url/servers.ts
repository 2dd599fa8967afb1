import { randomUUID } from 'node:crypto'
import { freePorts } from '../cluster.ts'
import { Application, processCount } from '../libsql/application.ts'
import type { Access } from '../libsql/workloads.ts'

/** Three members that serve HTTP on loopback. */
export interface Servers extends AsyncDisposable {
  readonly members: Application
  readonly ports: readonly number[]
  readonly leaderPort: number
  readonly token: string
}

/** Where callers send their requests, and with which driver. */
export interface Route {
  readonly name: string
  readonly title: string
  readonly accessTo: (servers: Servers) => Access
}

export const callers = 64

export const routes: readonly Route[] = [
  {
    name: 'on-leader',
    title: 'on the leader',
    accessTo: ({ leaderPort }) => ({ driver: 'minimal', ports: [leaderPort] }),
  },
  { name: 'on-all', title: 'on all members', accessTo: ({ ports }) => ({ driver: 'minimal', ports }) },
  {
    name: 'libsql',
    title: 'on all members, with `@libsql/client`',
    accessTo: ({ ports }) => ({ driver: 'libsql', ports }),
  },
]

/** `library` may be the URL of `synod/libsql` in another clone. */
export async function startServers(folder: string, library: string = 'synod/libsql'): Promise<Servers> {
  const ports = await freePorts(processCount)
  const token = randomUUID()
  const members = await Application.servingUrls(folder, ports, token, library)
  const leader = await members.leaderIndex()

  return {
    members,
    ports,
    leaderPort: ports[leader] ?? 0,
    token,
    [Symbol.asyncDispose]: async () => members[Symbol.asyncDispose](),
  }
}

/** On a busy machine, a starved leader can lose its place under load. */
export async function warnIfLeaderChanged({ members, ports, leaderPort }: Servers): Promise<void> {
  const stillLeads = ports[await members.leaderIndex()] === leaderPort
  if (!stillLeads) console.warn('warning: the leader has changed, so the rows for the leader may be for a follower')
}
