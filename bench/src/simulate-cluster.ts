import { setTimeout as sleep } from 'node:timers/promises'
import { Rejected, Unknown } from '@synod/client'
import { simulateCluster } from '@synod/server/testing'
import type { World } from '@synod/server/testing'

// The cost of a user's test: `npm run bench -- simulate-cluster`. It counts the CPU time of the whole process.

const targetSeconds = 0.2
const firstSeeds = 20
const allSeeds = 200

function tolerate(error: unknown): void {
  if (!(error instanceof Rejected || error instanceof Unknown)) throw error
}

/** Two clients write and read twice a second for a minute, under all types of faults. */
async function scenario(world: World): Promise<void> {
  for (const name of ['a', 'b']) {
    void world.process(name, async () => {
      const client = world.connect()
      for (;;) {
        await client.put(name, 'x').catch(tolerate)
        await client.get(name).catch(tolerate)
        await sleep(500)
      }
    })
  }
  await sleep(60_000)
  await world.heal()
}

export async function main(): Promise<void> {
  console.log(`three members, two clients, one simulated minute (target: ${targetSeconds} s of CPU time per seed)`)
  const began = process.cpuUsage()
  const report = (seeds: number): void => {
    const { user, system } = process.cpuUsage(began)
    const seconds = (user + system) / 1e6 / seeds
    console.log(
      `  a test of ${seeds} seeds: ${seconds.toFixed(3)} s per seed${seconds > targetSeconds ? ', missed' : ''}`,
    )
  }
  await simulateCluster({ members: 3, seeds: allSeeds }, async (world) => {
    await scenario(world)
    // V8 compiles during the first seeds, so a short test costs more per seed than a long one.
    if (world.seed === firstSeeds) report(firstSeeds)
  })
  report(allSeeds)
}
