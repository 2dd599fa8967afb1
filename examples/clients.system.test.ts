import { join } from 'node:path'
import { expect, test } from 'vitest'
import { resolveConfig, startServer } from 'synod/server'
import { run, temporaryFolder } from './run-example.ts'

// Runs the examples that use a client against a server of one member.

test("clients: compare-and-set and locks admit one holder at a time, with etcd's client and Synod's", async () => {
  const silent = (): void => undefined
  const config = resolveConfig({
    name: 'example',
    dataDir: join(temporaryFolder(), 'data'),
    listenClientUrls: 'http://127.0.0.1:0',
    listenPeerUrls: 'http://127.0.0.1:0',
    initialClusterToken: 'examples',
    initialClusterState: 'new',
    engine: 'raft',
    heartbeatInterval: 100,
    electionTimeout: 1000,
    quotaBackendBytes: 0,
    snapshotCount: 100_000,
    maxRequestBytes: 1024 * 1024,
    logLevel: 'error',
    logFormat: 'json',
  })
  const server = await startServer(config, { debug: silent, info: silent, warn: silent, error: silent })

  try {
    const url = server.clientUrls[0] ?? ''
    expect(await run('etcd-client.ts', url)).toContain('1 of 2 took the seat; it is taken')

    // Two processes take the lock in turn, and each prints its fencing token.
    const reports = await Promise.all([run('one-at-a-time.ts', url), run('one-at-a-time.ts', url)])
    const tokens = reports.map((text) => Number(/^the report is written, with token (\d+)\n$/.exec(text)?.[1]))
    expect(Math.min(...tokens)).toBeGreaterThan(0)
    expect(tokens[0]).not.toBe(tokens[1])
  } finally {
    await server.stop(1000)
  }
})
