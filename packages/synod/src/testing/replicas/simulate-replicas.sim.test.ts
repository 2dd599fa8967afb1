import { expect, onTestFinished, test, vi } from 'vitest'
import { Rejected, Unknown } from '../../core/index.ts'
import { reply, type Machine } from '../../machine/index.ts'
import type { EffectDetails } from '../../replicate/index.ts'
import { simulateReplicas, type SimulateReplicasOptions } from './simulate-replicas.ts'

// Goal: the simulation finds the bugs in a user's state machine, and its error says how to reproduce them. Method: a
// correct counter, and machines with one bug each.

const counter = {
  initial: () => ({ hits: 0 }),
  apply: (state: { hits: number }, command: { add: number }) => ({ hits: state.hits + command.add }),
}

type Setting = Partial<SimulateReplicasOptions<unknown, unknown, unknown, unknown>>

/** Sends 30 hits under faults. The counter must include all acknowledged ones, and may include the unknown ones. */
async function expectSound(setting: Pick<Setting, 'engine' | 'members' | 'seeds'>): Promise<void> {
  await simulateReplicas({ machine: counter, ...setting }, async (replicas) => {
    let answered = 0
    let unknown = 0
    for (let i = 0; i < 30; i++) {
      await replicas
        .replica()
        .propose({ add: 1 })
        .then(
          () => answered++,
          (error) => {
            if (error instanceof Unknown) unknown++
            else if (!(error instanceof Rejected)) throw error
          },
        )
    }

    await replicas.heal()
    const hits = await replicas.replica().read((state) => state.hits)
    expect(answered).toBeGreaterThan(0)
    expect(hits).toBeGreaterThanOrEqual(answered)
    expect(hits).toBeLessThanOrEqual(answered + unknown)
  })
}

test('a correct counter loses no hit and counts none twice', async () => expectSound({ seeds: 2 }))

test('a correct counter loses no hit and counts none twice with PBFT', async () =>
  expectSound({ engine: 'pbft', members: ['a', 'b', 'c', 'd'], seeds: 5 }))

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

/** State outside the machine, which makes an `apply` that uses it nondeterministic. */
let calls = 0
type Mistake = Machine<{ list: number[] }, number, { list: number[] }>
const initial = (): { list: number[] } => ({ list: [] })

test.each<[string, Mistake, RegExp]>([
  [
    'is not deterministic',
    { initial, apply: ({ list }) => ({ list: [...list, ++calls] }) },
    /`apply` is not deterministic at the command 5/,
  ],
  [
    'changes its state in place',
    {
      initial,
      apply: (state, command) => {
        state.list.push(command)
        return state
      },
    },
    /`apply` has thrown at the command 5: .*not extensible/,
  ],
  [
    'restores another state than it saved',
    {
      initial,
      apply: ({ list }, command) => ({ list: [...list, command] }),
      snapshot: ({ list }) => list,
      restore: () => ({ list: [] }),
    },
    /`restore` gives another state at the command 5/,
  ],
])('a machine that %s is reported at its first command', async (_, machine, message) => {
  const run = simulateReplicas({ machine, seeds: 1 }, async (replicas) => {
    await replicas.replica().propose(5)
  })

  await expect(run).rejects.toThrow(message)
})

test('the error of a simulation has the line at which `apply` threw', async () => {
  const apply = function misspelled(state: { hits: number }): { hits: number } {
    return (state as never as { add: () => { hits: number } }).add()
  }

  const run = simulateReplicas({ machine: { initial: () => ({ hits: 0 }), apply }, seeds: 1 }, async (replicas) => {
    await replicas.replica().propose(5)
  })
  const error: Error = await run.then(
    () => new Error('nothing was found'),
    (thrown) => thrown,
  )

  // The simulation's error wraps that of the run, which wraps the one from `apply`.
  const runError = error.cause as Error
  const applyError = runError.cause as Error
  expect(applyError.stack).toContain('misspelled')
})

// Goal: pitfall G9 is detected if only one member's code is wrong, which repeating a command cannot reveal. Method: the
// third member has a different `apply`.
test('pitfall G9: the member whose state differs from the majority stops, and says where', async () => {
  let made = 0
  const options = {
    // The simulation reads this option once for each member that it starts.
    get machine() {
      const extra = ++made === 3 ? 1 : 0
      return { ...counter, apply: (state: { hits: number }) => ({ hits: state.hits + 1 + extra }) }
    },
    disturbances: false,
    seeds: 1,
  }

  const run = simulateReplicas(options, async (replicas) => {
    for (let i = 0; i < 50; i++) {
      await replicas.replica('a').propose({ add: 1 })
      await replicas.sleep(20)
    }
  })

  await expect(run).rejects.toThrow(/^c has stopped: its state at index \d+ differs from the majority’s/)
})

// Goal: each effect is performed even if leaders fail. Method: send emails, whose IDs reveal duplicates.
test('effects are performed by the leader, and none is lost with it', async () => {
  const sent = new Map<number, string>()
  const machine = {
    initial: () => 0,
    apply: (count: number, to: string) => reply(count + 1, count, [{ to }]),
  }
  let waitForDelivery = async (): Promise<void> => undefined
  const perform = async ({ to }: { to: string }, { id, signal }: EffectDetails): Promise<void> => {
    await waitForDelivery()
    signal.throwIfAborted()
    expect(sent.get(id) ?? to).toBe(to)
    sent.set(id, to)
  }

  await simulateReplicas({ machine, perform, seeds: 1 }, async (replicas) => {
    waitForDelivery = async () => replicas.sleep(100)
    const accepted: string[] = []
    for (let i = 0; i < 40; i++) {
      const position = await replicas
        .replica()
        .propose(`m${i}`)
        .catch((error: unknown) => {
          // Failures are expected while faults are injected.
          if (!(error instanceof Rejected || error instanceof Unknown)) throw error
          return undefined
        })
      if (position !== undefined) accepted.push(`m${i}`)
      await replicas.sleep(20)
    }

    await replicas.heal()
    while (replicas.replica().metrics().waitingEffects > 0) await replicas.sleep(100)
    expect(accepted).not.toEqual([])
    expect([...sent.values()]).toEqual(expect.arrayContaining(accepted))
    expect(new Set(sent.values()).size).toBe(sent.size)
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
