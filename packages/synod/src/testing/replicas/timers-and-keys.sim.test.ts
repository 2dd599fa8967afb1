import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { Rejected, Unknown } from '../../core/index.ts'
import { collections, table, type CommandContext, type ReadonlyTables, type Tables } from '../../api/index.ts'
import { versioned } from '../../machine/versioned.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: keys, timers and subscriptions keep their promises through crashes, partitions and snapshots. A _key_ is an
// option of a command: a command that is repeated with the same key takes effect only once.
//
// Method: simulated clusters, with random faults unless `disturbances` is false. `replicas.replica()` is a random
// member, `heal()` ends the faults, and `deploy(member, machine)` restarts a member with other code.

interface Job {
  readonly id: number
  readonly delay?: number
  readonly count?: number
}
const schema = { jobs: table<number, number>() }
type State = Tables<typeof schema>
type Context = CommandContext<never, string>

/**
 * `add` emits an event, and with a `delay` schedules `count` timers that call `run`. It is rejected if the ID ends in 7,
 * and `run` is rejected if the ID is negative. The result and the error of `add` contain the time, so a second
 * execution would have a different outcome.
 */
const machine = collections(schema, {
  commands: {
    add({ jobs }: State, { id, delay, count = 1 }: Job, { now, schedule, emit }: Context) {
      emit(`added ${id}`)
      if (delay !== undefined)
        for (let i = id; i < id + count; i++) schedule(`job ${i}`, now + delay, ['run', { id: i, at: now + delay }])
      if (id % 10 === 7) throw new Error(`refused at ${now}`)
      jobs.set(id, 0)
      return now
    },
    run({ jobs }: State, { id, at }: { id: number; at: number }, { now, emit }: Context) {
      if (id < 0) throw new Error('no such job')
      jobs.set(id, now - at)
      emit(`${now < at ? 'early' : 'ran'} ${id}`)
    },
  },
})
/** One run without faults. */
const calm = { machine, seeds: 1, disturbances: false }

interface Pacing {
  sleep(milliseconds: number): Promise<void>
  choose(alternatives: number): number
}

function isTransient(error: unknown): boolean {
  return (
    error instanceof Unknown || (error instanceof Rejected && ['stopping', 'no-leader'].includes(error.detail.code))
  )
}

/** Repeats a call until it has an outcome. */
async function untilOutcome<Result>(replicas: Pacing, call: () => Promise<Result>): Promise<Result> {
  await replicas.sleep(replicas.choose(200))
  try {
    return await call()
  } catch (error) {
    if (!isTransient(error)) throw error
    return untilOutcome(replicas, call)
  }
}

/** Reads until the value is as expected. It gives up after a simulated minute or so, long before the simulation does. */
async function eventually(replicas: Pacing, read: () => Promise<unknown>, expected: unknown): Promise<void> {
  let value = await untilOutcome(replicas, read)
  for (let reads = 0; reads < 200 && !isDeepStrictEqual(value, expected); reads++)
    value = await untilOutcome(replicas, read)
  expect(value).toEqual(expected)
}

const settings = [
  { engine: 'raft', seeds: 3 },
  { engine: 'multi-paxos', seeds: 2 },
  { engine: 'pbft', members: ['a', 'b', 'c', 'd'], seeds: 1 },
] as const
const settingsWithTimers = settings.filter(({ engine }) => engine !== 'pbft')

test.each(settings)('each command, timer and event happens once despite faults: $engine', async (setting) => {
  await simulateReplicas({ machine, ...setting }, async (replicas) => {
    const hasTimers = setting.engine !== 'pbft'
    const retried = async <Result>(call: () => Promise<Result>): Promise<Result> => untilOutcome(replicas, call)

    // With PBFT, a member cannot verify that an outcome from a snapshot belongs to the client's command.
    const unverified = Symbol('unverified')
    const tolerateUnverified = (error: unknown): symbol => {
      if (setting.engine === 'pbft' && error instanceof Unknown && error.detail.code === 'forgotten') return unverified
      throw error
    }

    const ids = Array.from({ length: 20 }, (_, id) => id)
    const expected = ids
      .filter((id) => id % 10 !== 7)
      .flatMap((id) => (hasTimers ? [`added ${id}`, `ran ${id}`] : `added ${id}`))

    // The subscriber reconnects to a random member after every sixth event.
    const first = await retried(async () => replicas.replica().read((_, { position }) => position))
    const seen: { position: string; event: string }[] = []
    const listen = async (): Promise<void> => {
      const after = seen.at(-1)?.position ?? first
      for await (const item of replicas.replica().subscribe({ after })) {
        seen.push(item)
        if (seen.length % 6 === 0) break
      }
    }
    const follow = async (): Promise<void> => {
      while (seen.length < expected.length) await retried(listen)
    }

    // Each job is added twice at once, under one key or one client sequence number. Both calls must have one outcome.
    const addTwice = async (id: number): Promise<void> => {
      await replicas.sleep(100 * id)
      const job = { id, ...(hasTimers && { delay: replicas.choose(1500) }) }
      // With `lowest` and `since` at 0, the client still waits for all its calls, and began with the cluster.
      const options = id % 3 === 1 ? { client: { id: 'c', sequence: id, lowest: 0, since: 0 } } : { key: `key ${id}` }
      const propose = async () => replicas.replica().propose(['add', job], options).catch(tolerateUnverified)
      const add = async () => retried(propose).catch(String)
      const outcomes = await Promise.all([add(), add()])
      expect(new Set(outcomes.filter((outcome) => outcome !== unverified)).size).toBeLessThan(2)
    }

    await Promise.all([follow(), ...ids.map(addTwice)])
    await replicas.heal()
    await replicas.sleep(300)

    expect(seen.map(({ event }) => event).toSorted()).toEqual(expected.toSorted())
    expect(seen.toSorted((a, b) => (a.position < b.position ? -1 : 1))).toEqual(seen)
    expect(await replicas.replica().read((_, { position }) => position)).toBe(seen.at(-1)?.position)
  })
})

// The next tests use a diary, which counts how often each name was written. `plan` schedules a command, and `fragile`
// fails until "fixed" has been written. The command `old` exists only in some versions.

const diary = { entries: table<string, number>() }
type Diary = Tables<typeof diary>

function write({ entries }: Diary, name: string): void {
  entries.set(name, (entries.get(name) ?? 0) + 1)
}

const commonCommands = {
  write,
  plan(_: Diary, { name, command, delay }: { name: string; command: string; delay: number }, context: Context) {
    context.schedule(name, context.now + delay, [command, name])
  },
  fragile(state: Diary, name: string) {
    if (!state.entries.has('fixed')) throw new Error(`${name} is too early`)
    write(state, name)
  },
}
const withOld = collections(diary, { version: 1, commands: { ...commonCommands, old: write } })
const withoutOld = collections(diary, { version: 2, previous: withOld, commands: commonCommands })
const withOldAgain = collections(diary, { version: 2, previous: withOld, commands: { ...commonCommands, old: write } })
const entriesOf = ({ entries }: ReadonlyTables<typeof diary>): object => Object.fromEntries(entries)

test.each(settingsWithTimers)(
  'failed timers are kept, and run once when retried despite faults: $engine',
  async ({ engine }) => {
    await simulateReplicas({ machine: withOld, engine, seeds: 2 }, async (replicas) => {
      const failures = async () => (await replicas.replica().failedTimers()).map(({ name }) => name).toSorted()
      for (const name of 'pqrs') {
        const plan = { name, command: 'fragile', delay: replicas.choose(500) }
        await untilOutcome(replicas, async () => replicas.replica().commands.plan(plan, { key: name }))
      }
      await eventually(replicas, failures, ['p', 'q', 'r', 's'])

      // This retry fails again.
      await untilOutcome(replicas, async () => replicas.replica().retryTimers(['p']))
      await eventually(replicas, failures, ['p', 'q', 'r', 's'])

      // Drop q, remove the cause of the failures, and retry all but s, twice at once.
      await untilOutcome(replicas, async () => replicas.replica().dropTimers(['q']))
      await untilOutcome(replicas, async () => replicas.replica().commands.write('fixed', { key: 'fix' }))
      const retry = async () => untilOutcome(replicas, async () => replicas.replica().retryTimers(['p', 'q', 'r']))
      await Promise.all([retry(), retry()])

      await eventually(replicas, async () => replicas.replica().read(entriesOf), { fixed: 1, p: 1, r: 1 })
      await replicas.heal()
      for (const member of replicas.members)
        expect(await replicas.replica(member).failedTimers()).toMatchObject([
          { name: 's', state: 'failed', command: ['fragile', 's'], error: 'Error: s is too early' },
        ])
    })
  },
)

test.each([false, true])(
  'a timer waits until all members have its command again (faults: %s)',
  async (disturbances) => {
    await simulateReplicas({ machine: withoutOld, upgradeFrom: withOld, seeds: 1, disturbances }, async (replicas) => {
      const entries = async () => replicas.replica().read(entriesOf)
      const states = async () => (await replicas.replica().failedTimers()).map(({ name, state }) => `${name} ${state}`)
      const plan = async (name: string, command: string, delay: number) =>
        untilOutcome(replicas, async () =>
          replicas.replica().propose(['plan', { name, command, delay }], { key: name }),
        )

      // Two timers are due in an hour. The upgrade removes the first one's command.
      await plan('first', 'old', 3_600_000)
      await plan('later', 'write', 3_600_001)

      await replicas.upgrade()
      await eventually(replicas, states, ['first waiting'])

      // When the hour has passed, the waiting timer does not hold up the later one.
      for (const member of replicas.members) replicas.skewClock(member, 4_000_000)
      await eventually(replicas, entries, { later: 1 })

      // Only the leader gets the command back, which must not be enough. Its restart costs it the leadership, so a run
      // without faults hands that back.
      const leader = replicas.members.find((member) => replicas.replica(member).leads) ?? 'a'
      const others = replicas.members.filter((member) => member !== leader)
      replicas.deploy(leader, withOldAgain)
      await replicas.sleep(2000)
      if (!disturbances) {
        const newLeader = others.map((member) => replicas.replica(member)).find(({ leads }) => leads)
        await newLeader?.transferLeadership(leader)
      }
      await replicas.sleep(1000)
      expect(await untilOutcome(replicas, states)).toEqual(['first waiting'])

      for (const member of others) replicas.deploy(member, withOldAgain)
      await eventually(replicas, entries, { first: 1, later: 1 })
    })
  },
)

test.each(settings)('the longest retention among the members applies to stored keys: $engine', async (setting) => {
  const options = { machine: withOld, ...setting, seeds: 1, keyRetention: 3_600_000 }
  await simulateReplicas(options, async (replicas) => {
    const writeAndRead = async (): Promise<object> => {
      await replicas.replica().commands.write('k', { key: 'k' })
      return replicas.replica().read(entriesOf)
    }
    await untilOutcome(replicas, writeAndRead)

    // Ten minutes pass, and the retention is cut from an hour to five minutes. A member gets the new setting at its
    // next start, so end the random restarts first. The key holds for as long as one member has the old setting.
    await replicas.heal()
    for (const member of replicas.members) replicas.skewClock(member, 600_000)
    options.keyRetention = 300_000
    for (const member of replicas.members) {
      expect(await untilOutcome(replicas, writeAndRead)).toEqual({ k: 1 })
      replicas.crash(member)
      replicas.start(member)
      await replicas.sleep(1500)
    }

    // Now the key has expired, so the command is applied again, and its key is stored anew.
    await eventually(replicas, writeAndRead, { k: 2 })
    expect(await untilOutcome(replicas, writeAndRead)).toEqual({ k: 2 })
  })
})

test.each(settingsWithTimers)(
  'a key is applied once while random restarts change the retention: $engine',
  async ({ engine }) => {
    const options = { machine: withOld, engine, seeds: 1, keyRetention: 3_600_000 }
    await simulateReplicas(options, async (replicas) => {
      for (let round = 0; round < 12; round++) {
        options.keyRetention = 600_000 * (1 + replicas.choose(5))
        const member = replicas.members[round % 3] ?? ''
        replicas.crash(member)
        replicas.start(member)

        const name = `k${round % 3}`
        await untilOutcome(replicas, async () => replicas.replica().commands.write(name, { key: name }))
      }

      await replicas.heal()
      expect(await replicas.replica().read(entriesOf)).toEqual({ k0: 1, k1: 1, k2: 1 })
    })
  },
)

test('a pending timer causes no writes, and fires on time although the leader’s clock is wrong', async () => {
  await simulateReplicas(calm, async (replicas) => {
    const member = replicas.replica('a')
    await member.commands.add({ id: 1, delay: 6000 })

    const leader = member.members.find(({ leads }) => leads)?.name ?? ''
    for (const skew of [3_600_000, -3_600_000]) {
      replicas.skewClock(leader, skew)
      await replicas.sleep(1500)
    }

    // From 3 to 5 seconds, nothing is written.
    const { decidedIndex } = member.metrics()
    await replicas.sleep(2000)
    expect(member.metrics()).toMatchObject({ decidedIndex, commands: 1 })

    // The timer is due at 6 seconds, and counts as the second command.
    await replicas.sleep(1700)
    expect(member.metrics().commands).toBe(2)
  })
})

test('a backlog of timers lets callers through, and a rejected timer is reported', async () => {
  await simulateReplicas(calm, async (replicas) => {
    const member = replicas.replica('a')
    // All 200 timers are due at once. The first has a negative ID, and is rejected.
    await member.commands.add({ id: -1, delay: 500, count: 200 })
    for await (const event of member.events({ all: true })) {
      if (event.type !== 'timer-rejected') continue
      expect(event).toMatchObject({ name: 'job -1', command: ['run', { id: -1 }], error: { message: 'no such job' } })
      expect(event.error.cause).toMatchObject({ stack: expect.stringMatching(/^.*\n.*timers-and-keys/) })
      break
    }

    // This command is applied long before the backlog is through.
    await member.commands.add({ id: 1000 })
    expect(member.metrics().commands).toBeLessThan(150)
  })
})

test('a restarted member waits for a position that it has not reached, and does not deliver its history', async () => {
  await simulateReplicas(calm, async (replicas) => {
    await replicas.replica('a').commands.add({ id: 1 })
    replicas.crash('c')
    await replicas.replica('a').commands.add({ id: 2 })
    const after = await replicas.replica('a').read((_, { position }) => position)

    // c has not seen job 2 yet. One subscription resumes after that job, and the other has no position.
    replicas.start('c')
    const member = replicas.replica('c')
    const abort = new AbortController()
    const resumed = member.subscribe({ after }).next()
    const fresh = member.subscribe(abort)

    await Promise.all([member.commands.add({ id: 3 }), resumed])
    expect([(await resumed).value.event, (await fresh.next()).value.event]).toEqual(['added 3', 'added 3'])

    // The signal ends a subscription that is waiting.
    const waiting = fresh.next()
    await replicas.sleep(1)
    abort.abort()
    expect((await waiting).done).toBe(true)

    expect(() => member.subscribe({ after: '7' })).toThrow('must be the position')
  })
})

test('keys and timers outlast a switch of the version', async () => {
  const upgradeFrom = versioned({
    version: 1,
    initial: () => '',
    apply(text: string, add: string, { now, schedule }) {
      schedule('later', now + 6000, 'b')
      return text + add
    },
  })
  const next = versioned({
    version: 2,
    previous: upgradeFrom,
    initial: () => '',
    apply: (text: string, add: string) => text + add.toUpperCase(),
  })
  await simulateReplicas({ ...calm, machine: next, upgradeFrom }, async (replicas) => {
    await replicas.replica().propose('a', { key: 'k' })

    await replicas.upgrade()
    await replicas.sleep(6000)

    // The key still has the result of version 1. Version 2 has run the timer, and so has added a capital B.
    expect(await replicas.replica().propose('a', { key: 'k' })).toBe('a')
    expect(await replicas.replica().read()).toBe('aB')
  })
})

test('a machine without a version keeps a key for `keyRetention`', async () => {
  const counter = { initial: () => 0, apply: (sum: number, add: number) => sum + add }
  await simulateReplicas({ ...calm, machine: counter, members: ['a'], keyRetention: 1000 }, async (replicas) => {
    const add = async (key: string) => replicas.replica().propose(1, { key })
    expect([await add('k'), await add('k')]).toEqual([1, 1])

    await replicas.sleep(1000)
    expect(await add('k')).toBe(2)
    await expect(add('')).rejects.toThrow('1 to 256 characters')
  })
})

test('a repeated key ignores the order of fields, and values that the schema generates', async () => {
  let generated = 0
  // A validator in the Standard Schema format, which replaces each input with a new number.
  const inputs = { set: { '~standard': { validate: () => ({ value: ++generated }) } } }
  const register = versioned({
    version: 1,
    initial: () => 0,
    inputs,
    commands: { set: (_: number, value: unknown) => Number(value) },
  })
  await simulateReplicas({ ...calm, machine: register, members: ['a'] }, async (replicas) => {
    const set = async (input: unknown) => replicas.replica().calls.command('set', input, { key: 'k' }, 'client')
    expect([await set({ a: 1n, b: { c: 2, d: 3 } }), await set({ b: { d: 3, c: 2 }, a: 1n })]).toEqual([1, 1])
    await expect(set({ a: 2n, b: { c: 2, d: 3 } })).rejects.toMatchObject({ detail: { code: 'key-reused' } })
  })
})

// Each row has the expected error, and a mistake: an event that differs between executions, or a misspelled command.
let counted = 0
test.each([
  ['is not deterministic', ({ emit }: CommandContext) => emit(counted++)],
  ['no command named rnu', ({ schedule }: CommandContext) => schedule('t', 8e15, ['rnu'])],
])('the simulation reports a faulty request: %s', async (message, request) => {
  const faulty = versioned({
    version: 1,
    initial: () => 0,
    commands: {
      run(state: number, _: undefined, context: CommandContext) {
        request(context)
        return state
      },
    },
  })

  const run = simulateReplicas(
    { ...calm, machine: faulty, members: ['a'] },
    async (replicas) => void (await replicas.replica().commands.run()),
  )

  await expect(run).rejects.toThrow(message)
})
