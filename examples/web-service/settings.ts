import { hostname } from 'node:os'
import type { Config } from 'synod/libsql'

// Reads the environment variables. README.md lists them.

const { env } = process

export const http = {
  host: env['HTTP_HOST'] ?? '127.0.0.1',
  port: Number(env['PORT'] ?? 8000),
  /** How long the service keeps serving after SIGTERM, so that load balancers can stop sending it requests. */
  drainSeconds: Number(env['DRAIN_SECONDS'] ?? 0),
}

export const database: Config = { data: env['DATA'] ?? 'data', ...clusterOptions() }

/** Without `MEMBERS`, the service is a single process, which needs none of these options. */
function clusterOptions(): Omit<Config, 'data'> {
  if (env['MEMBERS'] === undefined) return {}

  const adminAddress = env['ADMIN_LISTEN']
  return {
    node: env['MEMBER_NAME'] ?? hostname(),
    members: parseMembers(env['MEMBERS']),
    secret: env['SYNOD_SECRET'],
    create: env['SYNOD_CREATE'],
    listen: env['PEER_LISTEN'],
    clients: adminAddress === undefined ? undefined : { listen: adminAddress },
  }
}

/** Parses a list such as `a=host-a:7000,b=host-b:7000`. */
function parseMembers(list: string): Record<string, string> {
  const entries = list.split(',').map((item) => {
    const [name, address] = item.trim().split('=')
    if (name === undefined || address === undefined) throw new Error(`MEMBERS: expected NAME=HOST:PORT, got "${item}"`)
    return [name, address] as const
  })
  return Object.fromEntries(entries)
}
