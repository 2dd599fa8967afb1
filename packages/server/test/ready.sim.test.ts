import { devNull } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { startServer } from '../src/member/server.ts'
import type { RunningServer } from '../src/member/server.ts'
import { configFor, silent } from './fixtures/one-node.ts'
import { inSimulatedTime } from './fixtures/simulated-time.ts'

// A server's `ready` promise must not resolve before the member can serve requests, which takes a quorum. The test runs
// in a simulation, where the clock, the network and the disk are all virtual.

/** Starts a member of a two-member cluster, without logging. A quorum needs both members. */
async function startMember(name: 'a' | 'b'): Promise<RunningServer> {
  const initialCluster = 'a=http://127.0.0.1:2380,b=http://127.0.0.1:2381'
  // No real directory can have this path. The simulated disk accepts any name.
  const dataDir = `${devNull}/${name}`
  return startServer(configFor(name, { initialCluster, dataDir }), silent)
}

test('a member is not ready until it has a quorum', () =>
  inSimulatedTime(async () => {
    // Alone, member a is still not ready after 30 seconds.
    const a = await startMember('a')
    const firstToResolve = await Promise.race([a.ready, sleep(30_000, 'still waiting')])
    expect(firstToResolve).toBe('still waiting')

    // With b, both become ready. Otherwise this wait would never end, and the test would fail.
    const b = await startMember('b')
    await Promise.all([a.ready, b.ready])
  }))
