import { describe, expect, test } from 'vitest'
import { collections, table } from '../../../src/api/index.ts'
import type { Declares } from '../../../src/machine/index.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import type { SimulatedReplicasOptions } from '../../../src/testing/replicas/simulated-replicas-options.ts'
import type { SimulatedReplicas } from '../../../src/testing/replicas/simulated-replicas.ts'
import { crashFaultTiming } from '../../../src/testing/replicas/simulated-timing.ts'
import { elect } from '../../fixtures/replicate/leadership.ts'
import { withoutFaults } from '../../fixtures/replicate/notes-machine.ts'

// With `execution: 'leader'`, a slow command blocks the leader, and the others elect a new one. That one announces a
// pause before it runs the command. In these tests, member a leads first, and the last one makes small calls all the time, so that
// the run of a replaced leader is void.

const electionTimeout = crashFaultTiming.electionTimeoutMin
const commandTimeLimit = 10 * electionTimeout
const slow = 8 * electionTimeout
const tooSlow = 15 * electionTimeout
const endless = 1e9

const five = ['a', 'b', 'c', 'd', 'e']

type Work = readonly [name: string, milliseconds: number]

/** Each command counts how often it was applied under a name. `work` and `repeat` block the leader first. */
function countingMachine(block: (work: Work) => void) {
  return collections(
    { counts: table<string, number>() },
    {
      execution: 'leader',
      commands: {
        count({ counts }, name: string) {
          counts.set(name, (counts.get(name) ?? 0) + 1)
        },
        work({ counts }, work: Work) {
          block(work)
          counts.set(work[0], (counts.get(work[0]) ?? 0) + 1)
          return counts.get(work[0])
        },
        plan(_, work: Work, { now, schedule }) {
          schedule(work[0], now, ['repeat', work])
        },
        /** A timer that fires three times. */
        repeat({ counts }, work: Work, { now, schedule }) {
          block(work)
          const count = (counts.get(work[0]) ?? 0) + 1
          counts.set(work[0], count)
          if (count < 3) schedule(work[0], now + slow + electionTimeout, ['repeat', work])
        },
      },
      queries: { countOf: ({ counts }, name: string) => counts.get(name) },
    },
  )
}

type Options = Pick<SimulatedReplicasOptions<never, never, never, never>, 'engine' | 'members'> & { seed?: number }

type Api = ReturnType<typeof countingMachine> extends Declares<infer Declared> ? Declared : never

interface Cluster {
  readonly replicas: Pick<
    SimulatedReplicas<unknown, never, unknown, unknown, never, Api>,
    'members' | 'replica' | 'sleep' | 'crash'
  >
  /** `block` is called by each piece of work. By default, it lets the time pass. */
  readonly hooks: { block: (milliseconds: number) => void }
  /** The name of each piece of work that a leader has begun. */
  readonly runs: readonly string[]
  /** The errors of the small calls. */
  readonly failures: readonly unknown[]
}

/** Runs a scenario while the small calls are made. */
async function simulate(options: Options, scenario: (cluster: Cluster) => Promise<void>): Promise<void> {
  const runs: string[] = []
  const hooks: Cluster['hooks'] = { block: () => undefined }
  const machine = countingMachine(([name, milliseconds]) => {
    runs.push(name)
    hooks.block(milliseconds)
  })

  await simulateReplicas(
    { ...withoutFaults, members: five, commandTimeLimit, ...options, machine },
    async (replicas) => {
      hooks.block = (milliseconds) => replicas.block(milliseconds)
      await elect(replicas, 'a')

      const traffic = { isOn: true, failures: [] as unknown[] }
      const callAllTheTime = async (): Promise<void> => {
        while (traffic.isOn) {
          const call = replicas.replica(replicas.members.at(-1)).commands.count('small')
          void call.catch((error: unknown) => traffic.failures.push(error))
          await replicas.sleep(electionTimeout)
        }
      }
      void callAllTheTime()

      await scenario({ replicas, hooks, runs, failures: traffic.failures })
      traffic.isOn = false
    },
  )
}

/** Returns the members that believe that they lead. A blocked leader has not learned of its successor. */
function leadersOf({ replicas }: Cluster): string[] {
  return replicas.members.filter((member) => replicas.replica(member).leads)
}

async function errorOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: unknown) => error)
}

describe.each(['raft', 'multi-paxos'] as const)('on %s', (engine) => {
  test.each([1, 3, 5])('a slow call is applied, with %i members', async (size) => {
    await simulate({ engine, members: five.slice(0, size) }, async ({ replicas, runs, failures }) => {
      const caller = replicas.replica(replicas.members.at(-1))

      expect(await caller.commands.work(['slow', slow])).toBe(1)

      expect(runs).toHaveLength(size === 1 ? 1 : 2)
      await replicas.sleep(commandTimeLimit)
      expect(failures).toEqual([])
    })
  })

  // With some seeds, the second leader is not replaced even without a pause.
  test.each([1, 2, 3])(
    'a slow timer keeps recurring, and only its first firing costs an election (seed %i)',
    async (seed) => {
      await simulate({ engine, seed }, async ({ replicas, runs, failures }) => {
        await replicas.replica('b').commands.plan(['timer', slow])
        await replicas.sleep(6 * slow)

        expect(await replicas.replica('b').queries.countOf('timer')).toBe(3)
        expect(runs).toHaveLength(4)
        expect(failures).toEqual([])
      })
    },
  )
})

test('a slow call behind a quick one runs once, although both wait longer than the request timeout', async () => {
  await simulate({ members: ['a'] }, async ({ replicas, runs }) => {
    const { commands } = replicas.replica('a')

    await Promise.all([commands.count('quick'), commands.work(['slow', slow])])

    expect(runs).toEqual(['slow'])
  })
})

test('slow calls from several members at once are all applied', async () => {
  // With some seeds, two leaders are replaced while they have one of the calls, which is then abandoned.
  await simulate({ seed: 3 }, async ({ replicas, failures }) => {
    const calls = ['a', 'b', 'c'].map(async (member) => replicas.replica(member).commands.work([member, slow]))

    expect(await Promise.all(calls)).toEqual([1, 1, 1])
    expect(failures).toEqual([])
  })
})

test('a call that exceeds the limit fails with its time and the limit', async () => {
  await simulate({}, async ({ replicas, runs, failures }) => {
    const error = await errorOf(replicas.replica('e').commands.work(['long', tooSlow]))
    await replicas.sleep(tooSlow)

    const message = expect.stringMatching(/took 22\d\d ms, but `commandTimeLimit` is 1500 ms/)
    expect(error).toMatchObject({ name: 'Unknown', detail: { code: 'too-slow' }, message })
    expect(runs).toHaveLength(2)
    expect(failures).toEqual([])
  })
})

test('a call that exceeds the limit on its only leader is rejected, and changes nothing', async () => {
  await simulate({ members: ['a'] }, async ({ replicas, failures }) => {
    const member = replicas.replica('a')

    const error = await errorOf(member.commands.work(['long', tooSlow]))

    expect(error).toMatchObject({ name: 'Rejected', detail: { code: 'too-slow' } })
    expect(await member.commands.work(['long', 0])).toBe(1)
    expect(failures).toEqual([])
  })
})

test('a timer that exceeds the limit is kept as failed, with its time and the limit', async () => {
  await simulate({}, async ({ replicas }) => {
    await replicas.replica('b').commands.plan(['timer', tooSlow])
    await replicas.sleep(2 * tooSlow)

    const error = expect.stringMatching(/took 22\d\d ms, but `commandTimeLimit` is 1500 ms/)
    expect(await replicas.replica('b').failedTimers()).toMatchObject([{ name: 'timer', error }])
  })
})

test('an endless call blocks only two leaders, and the others go on', async () => {
  await simulate({ seed: 2 }, async ({ replicas, runs }) => {
    // In this seed, e is not the second leader, so it stays awake.
    const caller = replicas.replica('e')

    const error = await errorOf(caller.commands.work(['endless', endless]))

    const message = expect.stringMatching(/no outcome after \d+ ms, and `commandTimeLimit` is 1500 ms/)
    expect(error).toMatchObject({ name: 'Unknown', detail: { code: 'abandoned' }, message })
    expect(runs).toHaveLength(2)
    expect(await caller.commands.work(['next', 0])).toBe(1)
  })
})

/** Waits for a new leader, and returns whether one was elected long before a pause would have run out. */
async function isReplacedSoon(cluster: Cluster, former: readonly string[]): Promise<boolean> {
  await cluster.replicas.sleep(commandTimeLimit / 2)
  return leadersOf(cluster).some((member) => !former.includes(member))
}

test('a leader that dies during a pause is replaced at once', async () => {
  await simulate({}, async (cluster) => {
    const { replicas, hooks, runs } = cluster
    await replicas.replica('b').commands.plan(['timer', slow])
    while (runs.length < 1) await replicas.sleep(10)

    // The second leader announces a pause for the timer, and is killed when it runs the command.
    const former = ['a']
    hooks.block = () => {
      hooks.block = () => undefined
      former.push(leadersOf(cluster).find((member) => member !== 'a') ?? '')
      replicas.crash(former[1] ?? '', false)
    }
    while (runs.length < 2) await replicas.sleep(10)

    expect(await isReplacedSoon(cluster, former)).toBe(true)
  })
})

test('a leader that freezes after a pause is replaced as usual', async () => {
  await simulate({}, async (cluster) => {
    const { replicas } = cluster
    await replicas.replica('b').commands.work(['slow', slow])
    const former = leadersOf(cluster)

    // Nobody expects this command to be slow, because it has another name.
    await replicas.replica('b').commands.plan(['freeze', slow])

    expect(await isReplacedSoon(cluster, former)).toBe(true)
  })
})
