import { expect, test } from 'vitest'
import { collections, table } from '../../src/api/index.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'

// Scripted scenarios for `execution: 'leader'`. The random ones are in verify/campaigns/replicate.

// When a command throws on every member, the members vote on its rejection, in case their code differs. A stored
// rejection that an idempotency key repeats is the same under any code, and must need no vote. Otherwise members that
// all restart with other code would each withhold their vote, and all of them would stop.
test('other code starts after a power failure, although a key has just repeated a rejection', async () => {
  const schema = { unused: table<string, number>() }
  const refuse = (): never => {
    throw new Error('sold out')
  }
  const before = collections(schema, { execution: 'leader', commands: { refuse, build: () => 'old' } })
  const after = collections(schema, { execution: 'leader', commands: { refuse, build: () => 'new' } })

  await simulateReplicas({ machine: before, seeds: 1, disturbances: false }, async (replicas) => {
    // The second order has the same idempotency key, so it gets the stored rejection.
    const order = async () => replicas.replica('a').commands.refuse(undefined, { key: 'order' })
    await expect(order()).rejects.toThrow('sold out')
    await replicas.sleep(3000)
    await expect(order()).rejects.toThrow('sold out')

    for (const member of replicas.members) replicas.crash(member)
    for (const member of replicas.members) replicas.deploy(member, after)

    expect(await replicas.replica('a').commands.build()).toBe('new')
  })
})

test('a leader that cannot commit shows no write, result or rejection', async () => {
  const machine = collections(
    { seats: table<number, string>() },
    {
      execution: 'leader',
      commands: {
        book({ seats }, seat: number) {
          if (seats.has(seat)) throw new Error('taken')
          seats.set(seat, 'booked')
        },
      },
    },
  )

  await simulateReplicas({ machine, seeds: 1, disturbances: false }, async (replicas) => {
    await replicas.replica().commands.book(1)
    const leaderName = replicas.members.find((member) => replicas.replica(member).leads)
    const leader = replicas.replica(leaderName)
    await leader.commands.book(2)
    for (const member of replicas.members) if (member !== leaderName) replicas.crash(member)

    // The leader runs both: the first books the seat, and the second finds it taken. Neither result may be seen.
    const calls = [leader.commands.book(3), leader.commands.book(3)]
    const first = await Promise.race([...calls, replicas.sleep(100).then(() => 'no response')])

    expect(first).toBe('no response')
    expect(await leader.read(({ seats }) => seats.size, { consistency: 'local' })).toBe(2)
  })
})
