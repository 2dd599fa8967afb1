import { createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { askForIntroduction } from 'synod/internal/runtime'
import { expect, test } from 'vitest'
import { startServer } from '../src/member/server.ts'
import { memberConfigs, simulatedEngines } from '../src/simulation/member-configs.ts'
import { simulateCluster } from '../src/simulation/simulate-cluster.ts'

// Goal: joining and stopping work over slow links. Method: simulated machines, with a latency in milliseconds.
// `world.process(host, …)` runs code on that host, and `members: 1` starts a member on the host m1.

const withoutFaults = { seeds: 1, faults: [] } as const

// The whole exchange takes longer than the timeout of 1,000 ms, but each step takes less. TLS is not simulated, so a
// latency of 300 ms stands in for a real link whose handshake has more steps.
test('a seed peer may take longer than the timeout, if each step is within it', async () => {
  await simulateCluster({ ...withoutFaults, members: 1, latency: 300 }, async (world) => {
    // This host accepts connections, and never responds.
    await world.process('frozen', async () => void createServer().listen(2380))

    await world.process('joining', async () => {
      // A joining member first asks a seed peer to describe the cluster.
      const timeoutMs = 1000
      const ask = async (host: string): Promise<unknown> =>
        askForIntroduction({ host, port: 2380, secure: false }, timeoutMs)
      expect(await ask('m1')).toMatchObject({ protocol: 'raft' })
      await expect(ask('frozen')).rejects.toThrow('no response within 1000 ms')
    })
  })
})

test.each(simulatedEngines)('a %s leader that stops waits for its distant successor', async (engine) => {
  const lines: string[] = []
  const record = (line: string): void => void lines.push(line)
  const log = { debug: record, info: record, warn: record, error: record }

  // The test starts the three members itself, so that it can read their log and stop the leader.
  await simulateCluster({ ...withoutFaults, members: 0, latency: 150 }, async (world) => {
    const members = memberConfigs(3, engine).map(async (config) =>
      world.process(config.name, async () => {
        const server = await startServer(config, log)
        await server.ready
        await sleep(3000)

        const election = lines.find((line) => line.startsWith('elected leader'))
        const isLeader = election?.startsWith(`elected leader ${config.name}`) === true
        const graceMs = 5000
        if (isLeader) await server.stop(graceMs)
      }),
    )
    await Promise.all(members)
  })

  // A leader that gave up waiting would log that it stops "without a successor".
  expect(lines.filter((line) => /successor|transferred leadership/.test(line))).toEqual(['transferred leadership'])
})
