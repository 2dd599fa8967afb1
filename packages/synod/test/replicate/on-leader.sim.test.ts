import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { collections, table, type CommandContext } from '../../src/api/index.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'
import type { SimulatedReplicas } from '../../src/testing/replicas/simulated-replicas.ts'
import { elect } from '../fixtures/replicate/leadership.ts'

// Goal: with `execution: 'leader'`, only the leader runs a command, and callers on any member still get one outcome.
// Method: simulated members, where `elect` chooses the leader and `poison` makes a command kill it.

/** One run of the simulation, without injected faults. */
const calm = { seeds: 1, disturbances: false }
const schema = { notes: table<number, string>() }

interface Hooks {
  /** Called whenever the command `add` runs. */
  running: (note: string) => void
}

/** `add` stores a note, and returns the number of notes. The other commands set timers that call it. */
function machineWith(hooks: Hooks = { running: () => undefined }) {
  return collections(schema, {
    execution: 'leader',
    commands: {
      add({ notes }, note: string) {
        hooks.running(note)
        notes.set(notes.size, note)
        return notes.size
      },
      plan(_, timers: [name: string, delay: number][], { now, schedule }) {
        for (const [name, delay] of timers) schedule(name, now + delay, ['add', name])
      },
      // `planChain` makes this command fire just before the timer `later`. The follow-up that it schedules is already
      // overdue, and so must fire before `later` too.
      chain({ notes }, _: undefined, { now, schedule }) {
        notes.set(notes.size, 'chain')
        schedule('follow-up', now - 60_000, ['add', 'follow-up'])
      },
      planChain(_, __: undefined, { now, schedule }) {
        schedule('chain', now + 100, ['chain'])
        schedule('later', now + 101, ['add', 'later'])
      },
    },
    queries: { all: ({ notes }) => Array.from(notes, ([, note]) => note) },
  })
}

type Cluster = Pick<SimulatedReplicas<unknown, never, unknown>, 'members' | 'crash' | 'start' | 'sleep'> & {
  replica(member: string): { readonly leads: boolean }
}

/** Makes a note kill each leader that runs it, up to `limit` of them. They restart soon. Returns their names. */
function poison(replicas: Cluster, hooks: Hooks, poisoned: string, limit: number): string[] {
  const killed: string[] = []
  const down = new Set<string>()

  const restart = async (member: string): Promise<void> => {
    await replicas.sleep(1000)
    replicas.start(member)
    down.delete(member)
  }

  hooks.running = (note) => {
    const leader = replicas.members.find((member) => !down.has(member) && replicas.replica(member).leads)
    if (note !== poisoned || killed.length === limit || leader === undefined) return

    killed.push(leader)
    down.add(leader)
    replicas.crash(leader)
    void restart(leader)
  }
  return killed
}

test('a command sees the real clock and real random values, and all members store them', async () => {
  const real = { date: Date, random: Math.random }
  const machine = collections(schema, {
    execution: 'leader',
    commands: {
      draw({ notes }, _: undefined, { now }) {
        notes.set(0, `${randomUUID()} ${Math.random()}`)
        return { note: notes.get(0), now, time: Date.now(), isReal: Date === real.date && Math.random === real.random }
      },
    },
  })
  const uuids = new Set<unknown>()

  // Both runs have the same seed, so a command that ran on every member would draw the same UUID in each.
  for (let attempt = 0; attempt < 2; attempt++)
    await simulateReplicas({ ...calm, machine }, async (replicas) => {
      const { note, now, time, isReal } = await replicas.replica().commands.draw()

      expect(isReal).toBe(true)
      expect(time).not.toBe(now)
      for (const member of replicas.members)
        expect(await replicas.replica(member).read((state) => state.notes.get(0))).toBe(note)
      uuids.add(note?.split(' ')[0])
    })

  expect(uuids.size).toBe(2)
})

test('the simulation reports a TypeError in a command, because it is usually a bug', async () => {
  const machine = collections(schema, {
    execution: 'leader',
    commands: { add: ({ notes }) => notes.set(Number.NaN, '') },
  })

  const run = simulateReplicas({ ...calm, members: ['a'], machine }, async (replicas) => {
    await replicas.replica().commands.add().catch(String)
  })

  await expect(run).rejects.toThrow('a TypeError was thrown at the command ["add"]')
})

test('a very long error is cut, so that its run fits into a log entry', async () => {
  const machine = collections(schema, {
    execution: 'leader',
    commands: {
      fail(): string {
        throw new RangeError('x'.repeat(2 ** 15))
      },
    },
  })

  await simulateReplicas({ ...calm, members: ['a'], machine }, async (replicas) => {
    const failure = await replicas.replica().commands.fail().catch(String)

    // A message is cut to 2¹⁴ characters.
    expect(failure.length).toBe('Rejected: '.length + 2 ** 14)
  })
})

test('keys, events, effects and timers are atomic with their command', async () => {
  const machine = collections(schema, {
    execution: 'leader',
    commands: {
      pay({ notes }, isFailing: boolean, { now, effect, emit, schedule }: CommandContext<string, string>) {
        const id = randomUUID()
        notes.set(notes.size, id)
        effect(id)
        emit(id)
        schedule(id, now + 10, ['remind', id])
        if (isFailing) throw Object.assign(new RangeError('too little'), { code: 'funds', data: 5n })
        return id
      },
      remind: ({ notes }, id: string) => notes.set(notes.size, `reminder ${id}`),
    },
  })
  const effects: string[] = []

  await simulateReplicas({ ...calm, machine, perform: (id) => void effects.push(id) }, async (replicas) => {
    await elect(replicas, 'a')
    const follower = replicas.replica('b')
    const after = await follower.read((_, { position }) => position)

    // A command that fails leaves nothing behind.
    await expect(follower.commands.pay(true)).rejects.toMatchObject({
      detail: { code: 'thrown', errorCode: 'funds', data: 5n },
      cause: { name: 'RangeError' },
    })

    // The same key on all three members runs one command.
    const calls = replicas.members.map(async (member) => replicas.replica(member).commands.pay(false, { key: 'k' }))
    const [id, ...repeated] = await Promise.all(calls)
    await replicas.sleep(1000)

    expect(repeated).toEqual([id, id])
    expect(effects).toEqual([id])
    expect((await follower.subscribe({ after }).next()).value).toMatchObject({ event: id })
    expect(await follower.read(({ notes }) => [...notes].map(([, note]) => note))).toEqual([id, `reminder ${id}`])
    await expect(follower.commands.pay(true, { key: 'k' })).rejects.toMatchObject({ detail: { code: 'key-reused' } })
  })
})

test('a call survives the loss of the leader that runs it', async () => {
  const hooks: Hooks = { running: () => undefined }

  await simulateReplicas({ ...calm, machine: machineWith(hooks) }, async (replicas) => {
    await elect(replicas, 'a')
    const killed = poison(replicas, hooks, 'once', 1)

    expect(await replicas.replica('b').commands.add('once')).toBe(1)
    expect(killed).toEqual(['a'])
  })
})

test.each(['raft', 'multi-paxos'] as const)('a call is abandoned after two lost leaders, on %s', async (engine) => {
  const hooks: Hooks = { running: () => undefined }
  const members = ['a', 'b', 'c', 'd', 'e']

  await simulateReplicas({ ...calm, engine, members, machine: machineWith(hooks) }, async (replicas) => {
    /** Makes the poisoned call at e, and returns its error and the leaders that it has killed. */
    const callAtE = async (): Promise<{ error: unknown; killed: string[] }> => {
      await elect(replicas, 'a')
      // The poison would kill a third leader, if the call reached one.
      const killed = poison(replicas, hooks, 'poison', 3)
      const error = await replicas
        .replica('e')
        .commands.add('poison')
        .catch((thrown: unknown) => thrown)
      await replicas.sleep(2000)
      return { error, killed }
    }

    // If e itself is elected and killed, the call ends with it and proves nothing, so try again.
    let attempt = await callAtE()
    while (attempt.killed.includes('e')) attempt = await callAtE()

    expect(attempt.error).toMatchObject({ name: 'Unknown', detail: { code: 'abandoned' } })
    expect(attempt.killed).toHaveLength(2)
    expect(await replicas.replica('e').commands.add('next')).toBe(1)
  })
})

test('a timer that kills three leaders is kept as failed, and its neighbors fire', async () => {
  const hooks: Hooks = { running: () => undefined }

  await simulateReplicas({ ...calm, machine: machineWith(hooks) }, async (replicas) => {
    // The poison would kill a fourth leader, if the timer reached one.
    const killed = poison(replicas, hooks, 'poison', 4)
    await replicas.replica().commands.plan([
      ['before', 500],
      ['poison', 500],
      ['after', 500],
    ])
    await replicas.sleep(15_000)

    const member = replicas.replica('a')
    expect(killed).toHaveLength(3)
    expect(await member.queries.all()).toEqual(['before', 'after'])
    expect(await member.failedTimers()).toMatchObject([
      { name: 'poison', error: expect.stringContaining('3 leaders were lost') },
    ])

    hooks.running = () => undefined
    expect(await member.retryTimers(['poison'])).toEqual(['poison'])
    await replicas.sleep(1000)
    expect(await member.queries.all()).toEqual(['before', 'after', 'poison'])
    expect(await member.failedTimers()).toEqual([])
  })
})

test('timers fire once, by their time and then in the order in which they were set', async () => {
  // The timers have five different delays, in mixed order.
  const timers = Array.from({ length: 40 }, (_, index): [string, number] => [`timer ${index}`, 500 + ((index * 7) % 5)])

  await simulateReplicas({ ...calm, machine: machineWith() }, async (replicas) => {
    await replicas.replica().commands.plan(timers)
    await replicas.sleep(3000)

    const inOrder = timers.toSorted(([, a], [, b]) => a - b).map(([name]) => name)
    expect(await replicas.replica().queries.all()).toEqual(inOrder)
  })
})

test('a timer that a timer sets for an earlier time fires before those that are due later', async () => {
  await simulateReplicas({ ...calm, machine: machineWith() }, async (replicas) => {
    await replicas.replica().commands.planChain()
    await replicas.sleep(2000)

    expect(await replicas.replica().queries.all()).toEqual(['chain', 'follow-up', 'later'])
  })
})

test.each([
  ['the leader', 'a', ['a', 'b', 'c']],
  ['a follower', 'b', ['a', 'b', 'c']],
  ['the only member', 'a', ['a']],
])('close() on %s completes the calls in flight', async (_, closed, members) => {
  await simulateReplicas({ ...calm, members, machine: machineWith() }, async (replicas) => {
    await elect(replicas, 'a')
    const member = replicas.replica(closed)
    await member.commands.add('first')

    const calls = Promise.all(['x', 'y', 'z'].map(async (note) => member.commands.add(note).catch(String)))
    await member.close()

    // Each call returns the number of notes.
    expect(await calls).toEqual([2, 3, 4])
  })
})

test.each(['a', 'b'])('an aborted call on %s is rejected only if it has not been sent', async (name) => {
  await simulateReplicas({ ...calm, machine: machineWith() }, async (replicas) => {
    await elect(replicas, 'a')
    const { commands, queries } = replicas.replica(name)
    await commands.add('first')
    const controller = new AbortController()

    const early = await commands.add('early', { signal: AbortSignal.abort() }).catch((error: unknown) => error)
    const late = commands.add('late', { signal: controller.signal }).catch((error: unknown) => error)
    await replicas.sleep(1)
    controller.abort()
    await replicas.sleep(1000)

    expect(early).toMatchObject({ name: 'Rejected', detail: { code: 'aborted' } })
    expect(await late).toMatchObject({ name: 'Unknown', detail: { code: 'aborted' } })
    expect(await queries.all()).toEqual(['first', 'late'])
  })
})
