import { describe, expect, test, vi } from 'vitest'
import { simulateCluster } from './simulate-cluster.ts'

// The option `signal` stops `simulateCluster`, even while it shrinks a failed seed, which means running it again with
// fewer and fewer random faults. An abort also emits a warning, which these tests capture.

/** The options for a simulation without a cluster and without random faults. */
const noClusterNoFaults = { members: 0, faults: [] } as const

describe('a signal', () => {
  test('stops an endless seed, and names it in the error and in a warning', async () => {
    using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const controller = new AbortController()

    const simulation = simulateCluster(
      { ...noClusterNoFaults, timeLimit: 1e15, signal: controller.signal },
      async ({ seed }) => {
        // The earlier seeds pass at once. This one never ends, and aborts the signal from a timer.
        if (seed === 4) await new Promise(() => setInterval(() => controller.abort('timeout'), 1))
      },
    )

    const message = expect.stringContaining('aborted in seed 4')
    await expect(simulation).rejects.toMatchObject({ name: 'AbortError', cause: 'timeout', message })
    expect(warn).toHaveBeenCalledWith(message)
  })

  test('does not hide a failure that is being shrunk', async () => {
    using _ = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const controller = new AbortController()
    let runs = 0

    const simulation = simulateCluster({ ...noClusterNoFaults, signal: controller.signal }, async () => {
      // The second run is the first of shrinking.
      if (++runs === 2) controller.abort()
      throw new Error('wrong')
    })

    await expect(simulation).rejects.toThrow(/Seed 1 failed: wrong.*It fails without random faults\.\n/s)
  })

  test('that interrupts the last run of shrinking is reported', async () => {
    using _ = vi.spyOn(process, 'emitWarning').mockReturnValue()
    const controller = new AbortController()
    let runs = 0
    let runToAbort: number | undefined
    const simulate = async (): Promise<unknown> =>
      simulateCluster({ members: 0, faults: ['crash'], signal: controller.signal }, async (world) => {
        runs++
        if (runs === runToAbort) controller.abort()

        // The job runs forever, and fails the seed once a random crash has restarted it.
        let starts = 0
        await world.process('job', async () => {
          starts++
          if (starts === 2) throw new Error('restarted')
          await new Promise(() => setInterval(() => undefined, 100))
        })
      })

    // The first simulation only counts the runs. The second one is the same, but is aborted in its last run.
    await expect(simulate()).rejects.toThrow('restarted')
    runToAbort = runs
    runs = 0

    await expect(simulate()).rejects.toThrow('Shrinking stopped early')
  })
})
