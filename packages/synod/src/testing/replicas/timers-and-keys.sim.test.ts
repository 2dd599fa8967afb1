import { expect, test } from 'vitest'
import { Rejected, Unknown } from '../../core/index.ts'
import { collections, table, type CommandContext, type Tables } from '../../api/index.ts'
import { versioned } from '../../machine/versioned.ts'
import { simulateReplicas } from './simulate-replicas.ts'

// Goal: keys, timers and subscriptions keep their promises through crashes, partitions and snapshots. Method: callers
// repeat each command on random members, while a subscriber moves between members and checks the events.

interface Job {
  readonly id: number
  readonly delay?: number
  readonly count?: number
}
const schema = { jobs: table<number, number>() }
type State = Tables<typeof schema>
type Context = CommandContext<never, string>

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
const calm = { machine, seeds: 1, disturbances: false }

function isTransient(error: unknown): boolean {
  return (
    error instanceof Unknown || (error instanceof Rejected && ['stopping', 'no-leader'].includes(error.detail.code))
  )
}

const settings = [
  { engine: 'raft', seeds: 3 },
  { engine: 'multi-paxos', seeds: 2 },
  { engine: 'pbft', members: ['a', 'b', 'c', 'd'], seeds: 1 },
] as const

test.each(settings)('each command, timer and event happens once despite faults: $engine', async (setting) => {
  await simulateReplicas({ machine, ...setting }, async (replicas) => {
    const hasTimers = setting.engine !== 'pbft'
    const retried = async <Result>(call: () => Promise<Result>): Promise<Result> => {
      await replicas.sleep(replicas.choose(200))
      return call().catch(async (error: unknown) => (isTransient(error) ? retried(call) : Promise.reject(error)))
    }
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
    const first = await retried(async () => replicas.replica().read((_, { position }) => position))
    const seen: { position: string; event: string }[] = []
    const listen = async (): Promise<void> => {
      for await (const item of replicas.replica().subscribe({ after: seen.at(-1)?.position ?? first }))
        if (seen.push(item) % 6 === 0) break
    }
    const follow = async (): Promise<void> => {
      while (seen.length < expected.length) await retried(listen)
    }
    const addTwice = async (id: number): Promise<void> => {
      await replicas.sleep(100 * id)
      const job = { id, ...(hasTimers && { delay: replicas.choose(1500) }) }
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

test('a pending timer causes no writes, and fires on time although the leader’s clock is wrong', async () => {
  await simulateReplicas(calm, async (replicas) => {
    const member = replicas.replica('a')
    await member.commands.add({ id: 1, delay: 6000 })
    const leader = member.members.find(({ leads }) => leads)?.name ?? ''
    for (const skew of [3_600_000, -3_600_000]) {
      replicas.skewClock(leader, skew)
      await replicas.sleep(1500)
    }
    const { decidedIndex } = member.metrics()
    await replicas.sleep(2000)
    expect(member.metrics()).toMatchObject({ decidedIndex, commands: 1 })
    await replicas.sleep(1700)
    expect(member.metrics().commands).toBe(2)
  })
})

test('a backlog of timers lets callers through, and a rejected timer is reported', async () => {
  await simulateReplicas(calm, async (replicas) => {
    const member = replicas.replica('a')
    await member.commands.add({ id: -1, delay: 500, count: 200 })
    for await (const event of member.events({ all: true })) {
      if (event.type !== 'timer-rejected') continue
      expect(event).toMatchObject({ name: 'job -1', command: ['run', { id: -1 }], error: { message: 'no such job' } })
      break
    }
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
    replicas.start('c')
    const member = replicas.replica('c')
    const abort = new AbortController()
    const [resumed, fresh] = [member.subscribe({ after }).next(), member.subscribe(abort)]
    await Promise.all([member.commands.add({ id: 3 }), resumed])
    expect([(await resumed).value.event, (await fresh.next()).value.event]).toEqual(['added 3', 'added 3'])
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
    expect([await replicas.replica().propose('a', { key: 'k' }), await replicas.replica().read()]).toEqual(['a', 'aB'])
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
