import net from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { noClusterNoFaults, timelineOf } from '../../../../test/fixtures/simulation/service-reports.ts'
import { simulateCluster } from '../../simulate-cluster.ts'

// A simulated process gets signals, and shuts down, as under `docker stop`. The fault `shutdown` sends SIGTERM, and
// keeps the process from restarting until the fault is ended. `timelineOf` runs a scenario, and returns the report that
// lists its events.

describe('shutdown', () => {
  test("process.emit calls the process's own signal handlers", async () => {
    await simulateCluster(noClusterNoFaults, async (world) => {
      let calls = 0

      await world.process('api', async () => {
        process.on('SIGHUP', () => calls++).emit('SIGHUP', 'SIGHUP')
      })

      expect(calls).toBe(1)
    })
  })

  test('ends a process that has survived a signal from itself', async () => {
    const timeline = await timelineOf(async (world) => {
      await world.process('api', async () => {
        net.createServer().listen(80)
        // The process sends itself SIGTERM, and ignores it. It ignores the SIGTERM of the shutdown too.
        process.on('SIGTERM', () => undefined).kill(process.pid)
      })

      world.inject('shutdown', 'api')
      await sleep(11_000)
    })

    expect(timeline).toContain('was killed 10 s after SIGTERM')
  })

  test.each<{ outcome: string; onSigterm: (server: net.Server) => unknown }>([
    { outcome: 'exited with code 0', onSigterm: (server) => server.close() },
    { outcome: 'exited with code 3', onSigterm: async () => sleep(5).then(() => process.exit(3)) },
    // The handler runs only once, so the second SIGTERM is not handled.
    { outcome: 'was killed by SIGTERM', onSigterm: () => process.kill(process.pid) },
    { outcome: 'was killed 10 s after SIGTERM. Still open: port 80', onSigterm: () => undefined },
  ])('a process restarts after it $outcome', async ({ outcome, onSigterm }) => {
    const timeline = await timelineOf(async (world) => {
      let starts = 0
      await world.process('api', async () => {
        starts++
        const server = net.createServer().listen(80)
        process.once('SIGTERM', () => onSigterm(server))
      })

      const allowRestart = world.inject('shutdown', 'api')
      allowRestart()
      await sleep(30_000)

      expect(starts).toBe(2)
    })

    expect(timeline).toContain(outcome)
  })
})
