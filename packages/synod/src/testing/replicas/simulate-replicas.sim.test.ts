import { expect, onTestFinished, test, vi } from 'vitest'
import { runsWithFaults } from '../../../test/fixtures/replicate/runs-with-faults.ts'
import { Rejected, Unknown } from '../../core/index.ts'
import { simulateReplicas, type SimulateReplicasOptions } from './simulate-replicas.ts'

// A correct machine passes the simulation, a seed reproduces its run, and misuse of the simulation is reported.
// `replicas.replica()` without a name picks any running member, and `heal()` ends the random faults.

const counter = {
  initial: () => ({ hits: 0 }),
  apply: (state: { hits: number }, command: { add: number }) => ({ hits: state.hits + command.add }),
}

type Setting = Partial<SimulateReplicasOptions<unknown, unknown, unknown, unknown>>

/** Sends 12 hits under faults. The counter must include all acknowledged ones, and may include the unknown ones. */
async function expectSound(setting: Pick<Setting, 'engine' | 'members' | 'seed' | 'seeds'>): Promise<void> {
  await simulateReplicas({ machine: counter, ...setting }, async (replicas) => {
    let answered = 0
    let unknown = 0
    for (let i = 0; i < 12; i++) {
      try {
        await replicas.replica().propose({ add: 1 })
        answered++
      } catch (error) {
        if (error instanceof Unknown) unknown++
        else if (!(error instanceof Rejected)) throw error
      }
    }

    await replicas.heal()
    const hits = await replicas.replica().read((state) => state.hits)
    expect(answered).toBeGreaterThan(0)
    expect(hits).toBeGreaterThanOrEqual(answered)
    expect(hits).toBeLessThanOrEqual(answered + unknown)
  })
}

test('a correct counter loses no hit and counts none twice', async () => expectSound({ seeds: 2 }))

test('a correct counter loses no hit and counts none twice with PBFT', async () => expectSound(runsWithFaults.pbft))

test('the same seed gives the same run, and an error names its seed', async () => {
  // The scenario reports all its results in the message of an error.
  const run = async (): Promise<unknown> =>
    simulateReplicas({ machine: counter, seed: 7 }, async (replicas) => {
      const seen: unknown[] = []
      for (let i = 0; i < 20; i++) {
        const replica = replicas.replica()
        seen.push(await replica.propose({ add: i }).catch((error) => error.message))
        await replicas.sleep(replicas.choose(100))
      }
      throw new Error(JSON.stringify(seen))
    }).catch((error) => error.message)

  const first = await run()
  expect(first).toMatch(/"hits":.*\n\nIt happens again with `seed: 7`\.$/)
  expect(await run()).toBe(first)
})

test('a scenario that names an unknown member fails with the names of the members', async () => {
  await simulateReplicas({ machine: counter, seeds: 2, disturbances: false }, async (replicas) => {
    const message = 'member x does not exist: the members are a, b, c'

    expect(() => replicas.skewClock('x', 1)).toThrow(message)
    for (const call of ['replica', 'crash', 'start', 'deploy'] as const)
      expect(() => replicas[call]('x')).toThrow(message)
  })
})

test('fake timers that hold back microtasks are refused', async () => {
  vi.useFakeTimers({ toFake: ['queueMicrotask'] })
  onTestFinished(() => void vi.useRealTimers())

  const simulation = simulateReplicas({ machine: counter, seeds: 1 }, async (replicas) => {
    await replicas.replica().propose({ add: 1 })
  })

  await expect(simulation).rejects.toThrow('needs the real queueMicrotask')
})

test.each([{ seeds: 0 }, { seeds: Number.NaN }, { seed: Number.NaN }])(
  'a simulation without a run does not pass: %o',
  async (setting) => {
    const simulation = simulateReplicas({ machine: counter, ...setting }, async () => {})

    await expect(simulation).rejects.toThrow('seeds must be at least 1')
  },
)
