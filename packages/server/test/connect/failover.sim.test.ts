import { connect as connectSocket, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, Rejected, replicate, Unknown } from 'synod'
import { sqlite } from 'synod/sqlite'
import { expect, test } from 'vitest'
import { defaultFaultTypes } from '../../src/simulation/faults.ts'
import type { World } from '../../src/simulation/world.ts'
import { addresses, rejected, withLedger, type machine } from '../fixtures/ledger.ts'

// Goal: a `connect()` client keeps working through failures, and applies each command once. Method: simulated members
// of a ledger. `withLedger('abc', …)` starts members a, b and c. The command `add` appends an entry, emits it as an
// event and returns its index, but throws for an entry that starts with "bad". The test itself runs on the host `test`.
// Members listen for peers on port 7000, and for clients on 8000. With '' for the members, a test starts them itself:
// `ledger.start(name, members, { main })` runs `main` in that member's process.

test('under random faults, commands are applied once and events are delivered once', async () => {
  const scenario = async (world: World): Promise<void> => {
    const outcomes = new Map<string, number | Error>()
    const events: string[] = []
    const reader = connect<typeof machine>(addresses, { timeout: Infinity })
    const subscription = reader.subscribe()
    const reading = (async () => {
      for await (const { event } of subscription) {
        events.push(event)
        if (event === 'last') return
      }
    })()
    await reader.commands.add('first')

    // Two clients add entries while faults strike. One gives up soon, and the other waits long.
    const run = { count: 0, isOver: false }
    const work = async (timeout: number): Promise<void> => {
      const { commands } = connect<typeof machine>(addresses, { timeout })
      const call = async (): Promise<void> => {
        while (!run.isOver) {
          run.count++
          const entry = run.count % 10 === 0 ? `bad ${run.count}` : `entry ${run.count}`
          outcomes.set(entry, await commands.add(entry).catch((error: Error) => error))
          await sleep(500 * Math.random())
        }
      }
      await Promise.all([call(), call()])
    }
    const workers = [
      world.process('hasty', async () => work(3000)),
      world.process('patient', async () => work(120_000)),
    ]
    await sleep(30_000)

    run.isOver = true
    await world.heal()
    await Promise.all(workers)
    await reader.commands.add('last')
    await reading

    const all = await reader.queries.all()
    expect(all).toEqual([...new Set(all)])
    expect(events).toEqual(all.slice(0, all.indexOf('last') + 1))

    // An acknowledged entry is at the index that its caller was told, and a rejected one is absent.
    const known = [...outcomes].filter(([, outcome]) => !(outcome instanceof Unknown))
    expect(known.map(([entry]) => all.indexOf(entry))).toEqual(
      known.map(([, outcome]) => (outcome instanceof Rejected ? -1 : outcome)),
    )
  }

  // A member cannot start on a full disk.
  const faults = defaultFaultTypes.filter((type) => type !== 'full-disk')
  await withLedger('abc', scenario, { seeds: 3, faults, latency: 20 })
})

test('a command whose response is lost is applied once, and returns its result', async () => {
  await withLedger('abc', async (world, ledger) => {
    const { commands, queries } = connect<typeof machine>(addresses)
    await commands.add('one')

    world.inject('drop-outgoing', await ledger.leader(), { peer: 'test' })
    const bad = commands.add('bad').catch((error: unknown) => error)

    expect(await Promise.all([commands.add('two'), commands.add('three')])).toEqual([1, 2])
    expect(await bad).toMatchObject({ ...rejected('thrown'), cause: { name: 'RangeError', message: 'a bad entry' } })
    expect(await queries.all()).toEqual(['one', 'two', 'three'])
  })
})

test('a simulated member keeps its SQLite database off the real disk, and through a power failure', async () => {
  const database = sqlite({
    migrations: ['CREATE TABLE jobs (id INTEGER PRIMARY KEY)'],
    commands: { add: (db) => db.prepare('INSERT INTO jobs DEFAULT VALUES').run().lastInsertRowid },
  })
  await withLedger('', async (world) => {
    // A snapshot is taken every 5 entries, so there are some by the time of the power failure.
    const options = { node: 'a', members: { a: 'a:7000' }, data: 'no/such/folder', insecure: true, snapshotEntries: 5 }
    const clients = { listen: 'a:8000', insecure: true }
    await world.process('a', async () => replicate({ ...options, clients, machine: database }))
    const { commands } = connect<typeof database>(['a:8000'])

    for (let id = 1; id <= 20; id++) {
      if (id === 15) world.inject('power-failure', 'a', { duration: 100 })
      expect(await commands.add()).toBe(id)
    }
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

    expect(await Promise.all([client.commands.add('two'), client.queries.echo(1n)])).toEqual([1, 1n])
    expect((await events.next()).value.event).toBe('two')
  })
})

test('calls do not wait for an election timeout when the leader is closed', async () => {
  await withLedger('', async (_, ledger) => {
    // Whichever member leads closes itself after 3 seconds.
    for (const name of 'abc')
      ledger.start(name, 'abc', {
        main: async (member) => {
          await sleep(2500)
          if (member.leads) await sleep(500).then(async () => member.close())
        },
      })

    // Send commands from 2.9 s to 3.4 s, each with a timeout well below the election timeout of a second.
    await sleep(2900)
    const { commands } = connect<typeof machine>(addresses, { timeout: 400 })
    const end = Date.now() + 500
    for (let i = 0; Date.now() < end; i++) expect(await commands.add('')).toBe(i)

    expect([...ledger.members.values()].filter(({ ready }) => ready)).toHaveLength(2)
  })
})

test('a command is rejected with certainty while the only reachable member has no quorum', async () => {
  await withLedger('abc', async (world) => {
    const { commands, queries } = connect<typeof machine>(addresses, { timeout: 5000 })
    await commands.add('one')
    await sleep(500)

    for (const name of 'bc') world.inject('crash', name)
    await sleep(6000)

    await expect(commands.add('two')).rejects.toMatchObject(rejected('no-leader'))
    expect(await queries.all(undefined, { consistency: 'local' })).toEqual(['one'])
  })
})

test('an idle client follows the replacement of the only member that it was given', async () => {
  await withLedger('', async (_, ledger) => {
    // Member a adds b, waits until the idle client can have learned of it, and then removes itself.
    ledger.start('a', 'a', {
      main: async (a) => {
        await sleep(3000)
        await a.addMember('b', 'b:7000')
        await sleep(70_000)
        await a.removeMember('a')
      },
    })
    const { commands } = connect<typeof machine>(['a:8000'])
    await commands.add('one')

    // Member b starts a second after it was added, and the client stays idle until a has left.
    ledger.start('b', 'ab', { joinsAfter: 4000 })
    await sleep(90_000)

    expect(ledger.members.get('a')?.ready).toBe(false)
    expect(await commands.add('two')).toBe(1)
  })
})

test('a client works through a load balancer that hides the members', async () => {
  await withLedger('abc', async (world) => {
    let turn = 0
    await world.process('balancer', async () => {
      createServer((near) => {
        const far = connectSocket(8000, 'abc'[turn++ % 3])
        near.on('error', () => far.destroy())
        far.on('error', () => near.destroy())
        near.pipe(far).pipe(near)
      }).listen(80)
    })

    // The client can reach the members only through the balancer.
    for (const name of 'abc') world.inject('partition', name, { peer: 'test' })
    const { commands } = connect<typeof machine>(['balancer:80'], { timeout: 15_000 })

    for (const [index, name] of ['a', 'b', 'c'].entries()) {
      const resume = world.inject('pause', name)
      expect(await commands.add(name)).toBe(index)
      resume()
    }
  })
})

test('large values cross a slow link', async () => {
  const entry = 'x'.repeat(600_000)
  const work = async (): Promise<void> => {
    const { commands, queries } = connect<typeof machine>(['a:8000'])
    await commands.add(entry)
    expect(await queries.all()).toEqual([entry])
  }

  await withLedger('a', async (world) => world.process('far', work), { latency: 600, bandwidth: 0.25 })
})

test('addresses of different clusters are refused', async () => {
  await withLedger('a', async (world, ledger) => {
    ledger.start('b', 'b')
    await sleep(500)

    const mixed = connect<typeof machine>(['a:8000', 'b:8000'])
    await expect(mixed.commands.add('')).rejects.toThrow('different clusters')
    world.inject('crash', 'b')
    await expect(mixed.commands.add('')).rejects.toThrow('different clusters')

    const pinned = connect<typeof machine>(['a:8000'], { cluster: 'other' })
    await expect(pinned.commands.add('')).rejects.toThrow(/a:8000: it belongs to cluster \w+, not to other/)

    // The first address is a peer port, and nothing listens at the second.
    const lost = connect<typeof machine>(['a:7000', 'a:9'])
    await expect(lost.commands.add('')).rejects.toThrow(
      /^cannot connect.*a:7000: .*clients.listen.*a:9: .*ECONNREFUSED/,
    )
  })
})
