import { expect, test } from 'vitest'
import { HitCounterCluster } from '../../test/fixtures/replicate/hit-counter-cluster.ts'
import { Rejected } from '../core/index.ts'
import { reply } from '../machine/index.ts'
import { replicate } from './index.ts'

// `replicate` works as its first example says, with members in this process, on real disks and sockets. The machine
// counts hits. `among` names the members of a cluster, one letter each.

test('three members count together, one joins, one leaves, and one comes back', async () => {
  const cluster = await HitCounterCluster.create()
  const [a, b, c] = await Promise.all([
    cluster.start('a', { among: 'abc' }),
    cluster.start('b', { among: 'abc' }),
    cluster.start('c', { among: 'abc' }),
  ])

  // Commands, reads and rejections work on every member.
  expect(await a.propose({ add: 1 })).toEqual({ hits: 1 })
  expect(await b.read((state) => state.hits)).toBe(1)
  await expect(c.propose({ add: -1 })).rejects.toMatchObject({
    name: 'Rejected',
    message: '-1 is less than nothing',
    detail: { code: 'thrown' },
    cause: { name: 'RangeError' },
  })
  await expect(c.propose({ add: Number.NaN })).rejects.toThrow('command.add is NaN, which JSON cannot carry')

  // A reader of `changes` sees the present state, and every later one.
  const seen: number[] = []
  const watchUntilFourHits = async (): Promise<void> => {
    for await (const { hits } of b.changes()) {
      seen.push(hits)
      if (hits >= 4) break
    }
  }
  const watching = watchUntilFourHits()
  for (let i = 0; i < 3; i++) await c.propose({ add: 1 })
  await watching
  expect(seen).toEqual([1, 2, 3, 4])

  // Member d joins, and becomes a voter.
  await a.addMember('d', cluster.addressOf('d'))
  const d = await cluster.start('d', { among: 'abcd', join: true })
  expect(await d.read()).toEqual({ hits: 4 })
  await expect.poll(() => d.members.find(({ name }) => name === 'd')).toMatchObject({ votes: true })

  // Member c is removed, and stops.
  await d.removeMember('c')
  expect(await c.closed).toMatchObject({ code: 'removed' })
  await expect(c.propose({ add: 1 })).rejects.toBeInstanceOf(Rejected)

  // Member b restarts, and catches up.
  await b.close()
  expect(await a.propose({ add: 1 })).toEqual({ hits: 5 })
  const restarted = await cluster.start('b', { among: 'abcd' })
  expect(await restarted.read()).toEqual({ hits: 5 })
})

test('leadership moves to a new member with a higher priority', async () => {
  const cluster = await HitCounterCluster.create()
  const a = await cluster.start('a', { among: 'a' })

  await a.addMember('b', cluster.addressOf('b'))
  const b = await cluster.start('b', { among: 'ab', join: true, leaderPriority: 1 })

  await expect.poll(() => b.leads, { timeout: 30_000 }).toBe(true)
})

test('a stopped member serves no local reads', async () => {
  const cluster = await HitCounterCluster.create()
  const a = await cluster.start('a', { among: 'a' })
  await a.close()

  await expect(a.read((state) => state, { consistency: 'local' })).rejects.toThrow(Rejected)
})

test('a call’s signal aborts that call, and the member’s signal closes the member', async () => {
  const cluster = await HitCounterCluster.create()
  const memberController = new AbortController()
  // Without b and c there is no leader, so every command waits.
  const a = await cluster.start('a', { among: 'abc', signal: memberController.signal })

  const callController = new AbortController()
  const firstCall = a.propose({ add: 1 }, { signal: callController.signal })
  callController.abort(new Error('too late'))
  await expect(firstCall).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'aborted' } })
  expect(await a.read((state) => state.hits, { consistency: 'local' })).toBe(0)

  const secondCall = a.propose({ add: 1 })
  memberController.abort()
  await expect(secondCall).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'stopping' } })
  expect(await a.closed).toBeUndefined()
})

test('the types of command, response, state and effect are inferred from the machine', async () => {
  // This member has a machine of its own, and takes only its directory and address from the cluster.
  const cluster = await HitCounterCluster.create()
  const mails = Promise.withResolvers<string>()
  await using queue = await replicate({
    node: 'a',
    data: cluster.directoryOf('a'),
    members: { a: cluster.addressOf('a') },
    machine: {
      initial: () => ({ size: 0 }),
      // `reply` takes the new state, the response, and the effects, which are passed to `perform`.
      apply: (state, command: { title: string }) =>
        reply({ size: state.size + 1 }, `job ${state.size}`, [{ mail: command.title }]),
    },
    perform: ({ mail }) => {
      mails.resolve(mail.toUpperCase())
    },
  })

  const response: string = await queue.propose({ title: 'sweep' })
  expect(response).toBe('job 0')
  expect(await mails.promise).toBe('SWEEP')
  expect(await queue.read(({ size }) => size + 1)).toBe(2)
})
