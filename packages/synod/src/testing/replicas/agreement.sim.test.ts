import { getRandomValues, randomBytes, randomFillSync, randomInt, randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { collections, reply, table } from '../../machine/index.ts'
import { versioned } from '../../machine/versioned.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: members never differ silently, and one wrong clock does no lasting harm. Method: simulated clusters in which one
// member has other code or another time. A member that stops fails the simulation through `replicas.fault`, so a test
// that expects the stop clears that field.
//
// Members compare checksums of their states, and one that differs from the majority stops. `replicas.deploy(member,
// machine)` restarts a member with other code, or without `machine`, with the code that the simulation was given.
// `replicas.replica()` without a name returns any running member.

/** Two runs without random faults. */
const calm = { seeds: 2, disturbances: false }
const raft = { engine: 'raft' } as const
const others = [{ engine: 'multi-paxos' }, { engine: 'pbft', members: ['a', 'b', 'c', 'd'] }] as const
const engines = [raft, ...others]

/** A sum of its commands. The command 0 adds `local` instead, so members with different values of it diverge. */
const adding = (local: number) => ({ initial: () => 0, apply: (total: number, add: number) => total + (add || local) })

test.each(engines)(
  'a difference is found without further commands, and survives a restart: $engine',
  async (setting) => {
    await simulateReplicas({ ...calm, ...setting, machine: adding(1) }, async (replicas) => {
      replicas.deploy('c', adding(2))

      for (const add of [1, 1, 1, 1, 0]) await replicas.replica('a').propose(add)

      expect((await replicas.replica('c').closed)?.message).toContain('differs from the majority')
      replicas.fault = undefined

      // The right code does not help any more.
      replicas.deploy('c')
      expect((await replicas.replica('c').closed)?.message).toContain('an earlier run marked this member as diverged')
      replicas.fault = undefined

      expect(await replicas.replica('a').read()).toBe(5)
    })
  },
)

test.each(engines)('an idle cluster stops writing: $engine', async (setting) => {
  await simulateReplicas({ ...calm, ...setting, machine: adding(1) }, async (replicas) => {
    for (let i = 0; i < 3; i++) await replicas.replica().propose(1)
    replicas.crash('c')
    await replicas.sleep(8000)

    const before = replicas.replica('a').metrics()
    await replicas.sleep(6000)
    const after = replicas.replica('a').metrics()

    // An election writes one entry.
    expect(after.decidedIndex - before.decidedIndex).toBeLessThanOrEqual(after.term - before.term)
  })
})

test('two members that differ serve nothing until the third decides', async () => {
  await simulateReplicas({ ...calm, machine: adding(1) }, async (replicas) => {
    // a and b diverge while c is down.
    replicas.deploy('b', adding(2))
    await replicas.replica('c').propose(1)
    replicas.crash('c')
    await replicas.replica('a').propose(0)
    await replicas.sleep(4000)

    // Restart b with the same code. That must not end the dispute.
    replicas.deploy('b', adding(2))
    await replicas.sleep(500)

    // Calls to them wait.
    const a = replicas.replica('a')
    const b = replicas.replica('b')
    const calls = Promise.allSettled([a.read(), b.read(), b.read(String, { consistency: 'local' }), b.propose(1)])
    await replicas.sleep(4000)
    expect([a.ready, b.ready]).toEqual([false, false])

    // c agrees with a, so b stops, and only a's call succeeds.
    replicas.start('c')
    await b.closed
    replicas.fault = undefined
    const refused = { reason: { name: 'Rejected' } }
    expect(await calls).toMatchObject([{ value: 2 }, refused, refused, refused])
  })
})

test.each(engines)('all members stop if no majority agrees: $engine', async (setting) => {
  await simulateReplicas({ ...calm, ...setting, seeds: 6, machine: adding(1) }, async (replicas) => {
    for (const [i, member] of replicas.members.entries()) replicas.deploy(member, adding(i))
    const all = replicas.members.map((member) => replicas.replica(member))
    for (const replica of all) await replica.read()

    await replicas.replica().propose(0)

    await Promise.all(
      all.map(async ({ closed }) => {
        expect((await closed)?.message).toContain('no majority of the members has the same state')
        replicas.fault = undefined
      }),
    )
  })
})

test('after a replay with the wrong code, the previous code runs again', async () => {
  await simulateReplicas({ ...calm, members: ['a'], machine: adding(1) }, async (replicas) => {
    await replicas.replica().propose(0)
    await replicas.sleep(2000)

    // The log was written with `adding(1)`. Both attempts to replay it with other code stop the member.
    for (let start = 0; start < 2; start++) {
      replicas.deploy('a', adding(2))
      expect(await replicas.replica('a').closed).toMatchObject({
        code: 'diverged',
        message: expect.stringContaining('start it with the previous code'),
      })
      replicas.fault = undefined
    }

    replicas.deploy('a')
    expect(await replicas.replica().read()).toBe(1)
  })
})

test('a simulation fails if its last command makes the members differ', async () => {
  const run = simulateReplicas({ ...calm, machine: adding(1) }, async (replicas) => {
    replicas.deploy('c', adding(2))
    for (const add of [1, 1, 0]) await replicas.replica('a').propose(add)
  })

  await expect(run).rejects.toThrow('a and c have different states after command 3')
})

test('the cluster does not switch while its members have different migrations', async () => {
  const previous = adding(1)
  const nextVersion = (migrate: (total: number) => number) => versioned({ ...previous, version: 1, previous, migrate })
  await simulateReplicas(
    { ...calm, machine: nextVersion((total) => total * 2), upgradeFrom: previous },
    async (replicas) => {
      await replicas.replica().propose(5)
      // A voter that has not published its first metadata yet would not prevent the switch.
      await replicas.sleep(2000)

      // All three get version 1, but c gets another migration.
      replicas.deploy('a')
      replicas.deploy('b')
      replicas.deploy(
        'c',
        nextVersion((total) => total * 3),
      )
      await replicas.sleep(5000)
      expect(replicas.members.map((member) => replicas.replica(member).version)).toEqual([0, 0, 0])

      // `upgrade` deploys the same code everywhere, and its migration doubles the total.
      await replicas.upgrade()
      expect(await replicas.replica().read()).toBe(10)
    },
  )
})

/** Returns text from every source of time and randomness that a state machine might use by mistake. */
function ambientValues(): string {
  const bytes = [randomBytes(4), getRandomValues(new Uint8Array(4)), randomFillSync(new Uint16Array(4), 1, 2)]
  const web = [crypto.randomUUID(), crypto.getRandomValues(new Uint32Array(1))]
  return [Date.now(), new Date().toISOString(), Math.random(), randomUUID(), randomInt(1e9), bytes, web].join()
}

test.each(engines)(
  'the clock and random functions agree in commands, migrations and replays: $engine',
  async (setting) => {
    const previous = { initial: (): string[] => [], apply: (all: string[]) => reply([...all, ambientValues()], null) }
    const machine = versioned({ ...previous, version: 1, previous, migrate: (all) => [...all, ambientValues()] })
    await simulateReplicas({ ...calm, ...setting, machine, upgradeFrom: previous }, async (replicas) => {
      await Promise.all([1, 2].map(async (command) => replicas.replica('a').propose(command)))
      const before = await replicas.replica().read()

      await replicas.upgrade()
      await replicas.replica().propose(3)

      const all = await replicas.replica().read()
      expect(all.slice(0, 2)).toEqual(before)
      // The three commands and the migration each saw other values, and the simulated date.
      expect(new Set(all).size).toBe(4)
      for (const entry of all) expect(entry).toContain('2030-01-01')
      for (const member of replicas.members) expect(await replicas.replica(member).read()).toEqual(all)
    })
  },
)

test('a scenario that names an unknown member fails with the names of the members', async () => {
  await simulateReplicas({ ...calm, machine: adding(1) }, async (replicas) => {
    const message = 'member x does not exist: the members are a, b, c'

    expect(() => replicas.skewClock('x', 1)).toThrow(message)
    for (const call of ['replica', 'crash', 'start', 'deploy'] as const)
      expect(() => replicas[call]('x')).toThrow(message)
  })
})

const year = 365 * 86_400_000
/** Each command returns its `now`, as the milliseconds since the simulation began. */
const timed = collections({ unused: table() }, (_tables, _command: null, { now }) => now - Date.UTC(2030, 0, 1))

test.each(engines)('one wrong clock neither moves nor stops the time: $engine', async (setting) => {
  await simulateReplicas({ ...calm, ...setting, machine: timed }, async (replicas) => {
    let last = 0
    /** Makes the clock of `wrong` off by `skew`, and checks that a command's time still advances, but not by much. */
    const proposeWith = async (wrong: string, skew: number, proposer: string): Promise<void> => {
      replicas.skewClock(wrong, skew)
      await replicas.sleep(500)
      const now = await replicas.replica(proposer).propose(null)
      expect(now).toBeGreaterThan(last)
      // Less than ten minutes have passed, so the skew of a year has had no effect.
      expect(now).toBeLessThan(600_000)
      last = now
    }

    for (const member of replicas.members) for (const skew of [year, -year, 0]) await proposeWith(member, skew, member)

    // The same holds with one member down, and right after another has restarted.
    replicas.crash('c')
    for (const skew of [year, -year]) {
      replicas.deploy('b')
      for (const proposer of ['a', 'b']) await proposeWith('a', skew, proposer)
    }
  })
})
