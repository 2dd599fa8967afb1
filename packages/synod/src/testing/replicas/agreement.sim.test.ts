import { expect, test } from 'vitest'
import { addLocalValue, sumWithLocalValue } from '../../../test/fixtures/replicate/diverging-sum.ts'
import { expectedStop } from '../../../test/fixtures/replicate/expected-stop.ts'
import { versioned } from '../../machine/plain/versioned.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Members compare checksums of their states, so they never differ silently: one that differs from the majority stops.
//
// The machine `sumWithLocalValue(n)` sums its commands, but adds n for the special command `addLocalValue`. Members
// with different values of n therefore diverge at that command.
//
// `replicas.deploy(member, machine)` restarts a member with other code, by default the simulation's option `machine`.
// `replicas.replica()` without a name returns any running member. A member that stops by itself sets `replicas.fault`,
// which fails the simulation. `expectedStop` waits for such a stop, clears the fault, and returns the reason.

/** One run without random faults. */
const calm = { seeds: 1, disturbances: false }
const engines = [
  { engine: 'raft' },
  { engine: 'multi-paxos' },
  { engine: 'pbft', members: ['a', 'b', 'c', 'd'] },
] as const

test.each(engines)(
  'a difference is found without further commands, and survives a restart: $engine',
  async (setting) => {
    await simulateReplicas({ ...calm, ...setting, machine: sumWithLocalValue(1) }, async (replicas) => {
      replicas.deploy('c', sumWithLocalValue(2))

      for (const add of [1, 1, 1, 1, addLocalValue]) await replicas.replica('a').propose(add)

      const firstStop = await expectedStop(replicas, 'c')
      expect(firstStop?.message).toContain('differs from the majority')

      // The right code does not help any more.
      replicas.deploy('c')
      const secondStop = await expectedStop(replicas, 'c')
      expect(secondStop?.message).toContain('an earlier run marked this member as diverged')

      // The majority is unaffected: four times 1, plus its local value 1.
      expect(await replicas.replica('a').read()).toBe(5)
    })
  },
)

test.each(engines)('an idle cluster stops writing: $engine', async (setting) => {
  await simulateReplicas({ ...calm, ...setting, machine: sumWithLocalValue(1) }, async (replicas) => {
    // Comparing checksums must come to an end, even though c is down and can no longer take part.
    for (let i = 0; i < 3; i++) await replicas.replica().propose(1)
    replicas.crash('c')
    await replicas.sleep(8000)

    const before = replicas.replica('a').metrics()
    await replicas.sleep(6000)
    const after = replicas.replica('a').metrics()

    // The log may grow only through elections, each of which writes one entry.
    expect(after.decidedIndex - before.decidedIndex).toBeLessThanOrEqual(after.term - before.term)
  })
})

test('two members that differ serve nothing until the third decides', async () => {
  await simulateReplicas({ ...calm, machine: sumWithLocalValue(1) }, async (replicas) => {
    // a and b diverge while c is down.
    replicas.deploy('b', sumWithLocalValue(2))
    await replicas.replica('c').propose(1)
    replicas.crash('c')
    await replicas.replica('a').propose(addLocalValue)
    await replicas.sleep(4000)

    // Restart b with the same code. That must not end the dispute.
    replicas.deploy('b', sumWithLocalValue(2))
    await replicas.sleep(500)

    // Calls to them wait, even a local read. (`String` is just an arbitrary function of the state.)
    const a = replicas.replica('a')
    const b = replicas.replica('b')
    const calls = Promise.allSettled([a.read(), b.read(), b.read(String, { consistency: 'local' }), b.propose(1)])
    await replicas.sleep(4000)
    expect(a.ready).toBe(false)
    expect(b.ready).toBe(false)

    // c agrees with a, so b stops, and only a's call succeeds.
    replicas.start('c')
    await b.closed
    // This stop is expected, so it must not fail the simulation.
    replicas.fault = undefined
    const refused = { reason: { name: 'Rejected' } }
    // a reads the first command's 1, plus its local value 1.
    expect(await calls).toMatchObject([{ value: 2 }, refused, refused, refused])
  })
})

test.each(engines)('all members stop if no majority agrees: $engine', async (setting) => {
  await simulateReplicas({ ...calm, ...setting, machine: sumWithLocalValue(1) }, async (replicas) => {
    // Each member gets a different local value.
    for (const [i, member] of replicas.members.entries()) replicas.deploy(member, sumWithLocalValue(i))
    const all = replicas.members.map((member) => replicas.replica(member))
    for (const replica of all) await replica.read()

    await replicas.replica().propose(addLocalValue)

    // These stops are expected, so each clears the fault that would fail the simulation.
    await Promise.all(
      all.map(async ({ closed }) => {
        expect((await closed)?.message).toContain('no majority of the members has the same state')
        replicas.fault = undefined
      }),
    )
  })
})

test('after a replay with the wrong code, the previous code runs again', async () => {
  await simulateReplicas({ ...calm, members: ['a'], machine: sumWithLocalValue(1) }, async (replicas) => {
    await replicas.replica().propose(addLocalValue)
    await replicas.sleep(2000)

    // The log was written with the local value 1. Both attempts to replay it with other code stop the member.
    for (let start = 0; start < 2; start++) {
      replicas.deploy('a', sumWithLocalValue(2))
      expect(await expectedStop(replicas, 'a')).toMatchObject({
        code: 'diverged',
        message: expect.stringContaining('start it with the previous code'),
      })
    }

    replicas.deploy('a')
    expect(await replicas.replica().read()).toBe(1)
  })
})

test('a member that restarts with changed code serves nothing before it is compared', async () => {
  // Only with some seeds, such as this one, would the read come before the comparison if it did not wait.
  await simulateReplicas({ ...calm, seed: 2, machine: sumWithLocalValue(1) }, async (replicas) => {
    await replicas.replica('c').propose(1)
    replicas.crash('c')
    await replicas.replica('a').propose(addLocalValue)

    // c catches up before the others have compared this state, so the log does not contradict it yet.
    replicas.deploy('c', sumWithLocalValue(2))
    const read = Promise.allSettled([replicas.replica('c').read()])

    expect(await expectedStop(replicas, 'c')).toMatchObject({ code: 'diverged' })
    expect(await read).toMatchObject([{ reason: { name: 'Rejected' } }])
  })
})

test('a simulation fails if its last command makes the members differ', async () => {
  const run = simulateReplicas({ ...calm, machine: sumWithLocalValue(1) }, async (replicas) => {
    replicas.deploy('c', sumWithLocalValue(2))
    for (const add of [1, 1, addLocalValue]) await replicas.replica('a').propose(add)
  })

  await expect(run).rejects.toThrow('a and c have different states after command 3')
})

test('the cluster does not switch while its members have different migrations', async () => {
  // The cluster starts with version 0, `previous`. A switch to version 1 converts the state with `migrate`.
  const previous = sumWithLocalValue(1)
  const doubling = versioned({ ...previous, version: 1, previous, migrate: (total: number) => total * 2 })
  const tripling = versioned({ ...previous, version: 1, previous, migrate: (total: number) => total * 3 })
  await simulateReplicas({ ...calm, machine: doubling, upgradeFrom: previous }, async (replicas) => {
    await replicas.replica().propose(5)
    // A voter that has not published its first metadata yet would not prevent the switch.
    await replicas.sleep(2000)

    // All three get version 1, but c gets another migration.
    replicas.deploy('a')
    replicas.deploy('b')
    replicas.deploy('c', tripling)
    await replicas.sleep(5000)
    expect(replicas.members.map((member) => replicas.replica(member).version)).toEqual([0, 0, 0])

    // `upgrade` deploys the same code everywhere, and its migration doubles the total.
    await replicas.upgrade()
    expect(await replicas.replica().read()).toBe(10)
  })
})
