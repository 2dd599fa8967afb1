import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'synod'
import { expect, test } from 'vitest'
import { addresses, rejected, withLedger, type machine } from '../fixtures/ledger.ts'

// Goal: a `connect()` client keeps working when members fail, and applies each command once. Method: simulated members
// of a ledger. `withLedger('abc', …)` starts members a, b and c, which serve clients on port 8000. The command `add`
// appends an entry, emits it as an event and returns its index, but throws for an entry that starts with "bad".

const noMembers = ''

test('a command whose response is lost is applied once, and returns its result', async () => {
  await withLedger('abc', async (world, ledger) => {
    const { commands, queries } = connect<typeof machine>(addresses)
    await commands.add('one')

    // Drop all that the leader sends to the client, whose host is called `test`.
    world.inject('drop-outgoing', await ledger.leader(), { peer: 'test' })
    const bad = commands.add('bad').catch((error: unknown) => error)

    expect(await Promise.all([commands.add('two'), commands.add('three')])).toEqual([1, 2])
    expect(await bad).toMatchObject({ ...rejected('thrown'), cause: { name: 'RangeError', message: 'a bad entry' } })
    expect(await queries.all()).toEqual(['one', 'two', 'three'])
  })
})

const leaderFaults = ['pause', 'crash', 'power-failure', 'half-open', 'hanging-disk', 'isolation'] as const

test.each(leaderFaults)('calls continue after %s of the leader', async (fault) => {
  await withLedger('abc', async (world, ledger) => {
    await sleep(1000)
    const leader = await ledger.leader()
    const client = connect<typeof machine>([`${leader}:8000`], { timeout: 10_000 })
    const events = client.subscribe()
    await client.commands.add('one')
    expect((await events.next()).value.event).toBe('one')

    if (fault === 'isolation') {
      for (const peer of 'abc'.replace(leader, '')) world.inject('partition', leader, { peer })
    } else {
      world.inject(fault, leader)
    }

    const [index, echoed] = await Promise.all([client.commands.add('two'), client.queries.echo(1n)])

    expect(index).toBe(1)
    expect(echoed).toBe(1n)
    expect((await events.next()).value.event).toBe('two')
  })
})

test('calls do not wait for an election timeout when the leader is closed', async () => {
  await withLedger(noMembers, async (_, ledger) => {
    // `main` runs in each member's process. Whichever member leads closes itself after 3 seconds.
    for (const name of 'abc') {
      ledger.start(name, 'abc', {
        main: async (member) => {
          await sleep(2500)
          if (!member.leads) return
          await sleep(500)
          await member.close()
        },
      })
    }

    // Send commands from 2.9 s to 3.4 s, each with a timeout well below the election timeout of a second.
    await sleep(2900)
    const { commands } = connect<typeof machine>(addresses, { timeout: 400 })
    const end = Date.now() + 500
    for (let i = 0; Date.now() < end; i++) expect(await commands.add('')).toBe(i)

    const stillRunning = [...ledger.members.values()].filter(({ ready }) => ready)
    expect(stillRunning).toHaveLength(2)
  })
})

test('a command is rejected with certainty while the only reachable member has no quorum', async () => {
  await withLedger('abc', async (world) => {
    const { commands, queries } = connect<typeof machine>(addresses, { timeout: 5000 })
    await commands.add('one')
    await sleep(500)

    // Give a the time to notice that it has lost its quorum.
    for (const name of 'bc') world.inject('crash', name)
    await sleep(6000)

    await expect(commands.add('two')).rejects.toMatchObject(rejected('no-leader'))
    expect(await queries.all(undefined, { consistency: 'local' })).toEqual(['one'])
  })
})
