import { expect, test } from 'vitest'
import { clusterOf, open, patiently } from '../../test/fixtures/libsql/members.ts'
import type { Client } from '../api/libsql.ts'
import { silent } from '../replicate/options.ts'

// Goal: three healthy members start and stop without a warning. Method: real members in one process.

/** Starts a new cluster, and returns once every member has written. */
async function startCluster(): Promise<{ clients: Client[]; warnings: string[]; others: string[] }> {
  const warnings: string[] = []
  const others: string[] = []
  const warn = (message: string): void => void warnings.push(message)
  const debug = (message: string): void => void others.push(message)
  const log = { ...silent, debug, warn, error: warn }

  // On a busy machine, a short election timeout would cause real failovers.
  const configs = Object.values(await clusterOf('a', 'b', 'c'))
  const clients = configs.map((config) => open({ ...config, log, electionTimeout: 2000 }))
  await Promise.all(clients.map(async (client, at) => client.execute(`CREATE TABLE t${at} (v)`)))
  return { clients, warnings, others }
}

test('three members start, and stop all at once, without a warning', async () => {
  const { clients, warnings } = await startCluster()

  await Promise.all(clients.map(async (client) => client.close()))

  expect(warnings).toEqual([])
})

test('three members stop one after another without a warning', async () => {
  const { clients, warnings, others } = await startCluster()
  const [first, ...rest] = clients
  others.length = 0

  await first?.close()
  // Each of the two members dials on three channels, so this is about six failures for each.
  const failures = (): number => others.filter((message) => message.startsWith('no connection to a')).length
  await expect.poll(failures, patiently).toBeGreaterThanOrEqual(36)
  for (const client of rest) await client.close()

  expect(warnings).toEqual([])
})
