import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { collections, type CommandContext } from '../../../src/api/index.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { elect } from '../../fixtures/replicate/leadership.ts'
import { withoutFaults, notesSchema } from '../../fixtures/replicate/notes-machine.ts'

// These tests check what a command sees on the leader with `execution: 'leader'`, and that its writes and errors reach
// all members.

test('a command sees the real clock and real random values, and all members store them', async () => {
  const real = { date: Date, random: Math.random }
  const machine = collections(notesSchema, {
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
    await simulateReplicas({ ...withoutFaults, machine }, async (replicas) => {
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
  const machine = collections(notesSchema, {
    execution: 'leader',
    // NaN is not a valid key.
    commands: { add: ({ notes }) => notes.set(Number.NaN, '') },
  })

  const run = simulateReplicas({ ...withoutFaults, members: ['a'], machine }, async (replicas) => {
    await replicas.replica().commands.add().catch(String)
  })

  await expect(run).rejects.toThrow('a TypeError was thrown at the command ["add"]')
})

test('a very long error is cut, so that the outcome fits into a log entry', async () => {
  const machine = collections(notesSchema, {
    execution: 'leader',
    commands: {
      fail(): string {
        throw new RangeError('x'.repeat(2 ** 15))
      },
    },
  })

  await simulateReplicas({ ...withoutFaults, members: ['a'], machine }, async (replicas) => {
    const failure = await replicas.replica().commands.fail().catch(String)

    // A message is cut to 2¹⁴ characters.
    expect(failure.length).toBe('Rejected: '.length + 2 ** 14)
  })
})

test('keys, events, effects and timers are atomic with their command', async () => {
  const machine = collections(notesSchema, {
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

  await simulateReplicas({ ...withoutFaults, machine, perform: (id) => void effects.push(id) }, async (replicas) => {
    await elect(replicas, 'a')
    const follower = replicas.replica('b')
    const after = await follower.read((_, { position }) => position)

    // A command that fails leaves nothing behind.
    await expect(follower.commands.pay(/* isFailing */ true)).rejects.toMatchObject({
      detail: { code: 'thrown', errorCode: 'funds', data: 5n },
      cause: { name: 'RangeError' },
    })

    // The same key on all three members runs one command.
    const calls = replicas.members.map(async (member) =>
      replicas.replica(member).commands.pay(/* isFailing */ false, { key: 'k' }),
    )
    const [id, ...repeated] = await Promise.all(calls)
    await replicas.sleep(1000)

    expect(repeated).toEqual([id, id])
    expect(effects).toEqual([id])
    expect((await follower.subscribe({ after }).next()).value).toMatchObject({ event: id })
    expect(await follower.read(({ notes }) => [...notes].map(([, note]) => note))).toEqual([id, `reminder ${id}`])

    // The key is stored too, so it is refused with another input.
    await expect(follower.commands.pay(/* isFailing */ true, { key: 'k' })).rejects.toMatchObject({
      detail: { code: 'key-reused' },
    })
  })
})
