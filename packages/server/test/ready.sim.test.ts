import { devNull } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { startServer } from '../src/member/server.ts'
import type { RunningServer } from '../src/member/server.ts'
import { configFor, silent } from './fixtures/one-node.ts'
import { inSimulatedTime } from './fixtures/simulated-time.ts'

/** Starts one of the two members a and b. The disk is simulated, so the data directory need not be a real path. */
async function start(name: string): Promise<RunningServer> {
  const initialCluster = 'a=http://127.0.0.1:2380,b=http://127.0.0.1:2381'
  return startServer(configFor(name, { initialCluster, dataDir: `${devNull}/${name}` }), silent)
}

test('a member is not ready until it has a quorum', () =>
  inSimulatedTime(async () => {
    const a = await start('a')
    expect(await Promise.race([a.ready, sleep(30_000, 'waiting')])).toBe('waiting')

    const b = await start('b')
    await Promise.all([a.ready, b.ready])
  }))
