import { once } from 'node:events'
import { createConnection } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { collections, connect, replicate, table, type CommandContext } from 'synod'
import { expect, test } from 'vitest'
import { serveAtLevel2 } from '../../../../verify/old-level.ts'
import { today } from 'synod/internal/runtime'
import type { World } from '../../src/simulation/world.ts'
import { members, names, noMembers } from '../fixtures/connect/volume-copies.ts'
import { addresses, rejected, unknown, withLedger } from '../fixtures/ledger.ts'
import { connectAs, hostOf, journal, signingOf, withJournal } from '../fixtures/signed-journal.ts'

// Goal: if all members come back with empty directories, neither a running client nor a receiver of effects takes their
// new cluster for the old one. Method: simulated members, which are restarted with another `data` directory.

/** Each order is also an effect and an event. */
const shop = collections(
  { orders: table<number, string>() },
  {
    execution: 'leader',
    commands: {
      place({ orders }, item: string, { effect, emit }: CommandContext<string, string>) {
        orders.set(orders.size, item)
        effect(item)
        emit(item)
      },
    },
    queries: { count: ({ orders }) => orders.size },
  },
)

const connectToShop = () => connect<typeof shop>(addresses, { timeout: 60_000 })
const refusal = { ...rejected('denied'), message: expect.stringContaining('started again with empty directories') }

/** The options that differ between deployments. */
interface Deployment {
  readonly data: string
}

/** The members a, b and c of `shop`. */
class ShopCluster {
  /** What a receiver has accepted, by the effect's ID. It drops an effect with a used ID. */
  readonly received = new Map<number, string>()
  private readonly world: World
  private deployment: Deployment

  constructor(world: World, deployment: Deployment) {
    this.world = world
    this.deployment = deployment

    const perform = (item: string, { id }: { id: number }): void => {
      if (!this.received.has(id)) this.received.set(id, item)
    }
    const options = {
      members,
      machine: shop,
      perform,
      insecure: true,
      create: today(),
      clients: { listen: '0.0.0.0:8000', insecure: true },
    }
    for (const node of names)
      void world.process(node, async () => void (await replicate({ ...options, ...this.deployment, node })))
  }

  /** Crashes all members, and starts them with these options. */
  redeploy(deployment: Deployment): void {
    const restarts = names.map((name) => this.world.inject('crash', name))
    this.deployment = deployment
    for (const restart of restarts) restart()
  }
}

async function withShop(first: Deployment, scenario: (cluster: ShopCluster, world: World) => Promise<void>) {
  await withLedger(noMembers, async (world) => scenario(new ShopCluster(world, first), world))
}

test('a running client survives a restart, but is denied by a new cluster', async () => {
  await withShop({ data: 'first' }, async (cluster) => {
    const running = connectToShop()
    await running.commands.place('tea')

    cluster.redeploy({ data: 'first' })
    expect(await running.queries.count()).toBe(1)

    cluster.redeploy({ data: 'second' })
    await expect(running.queries.count()).rejects.toMatchObject(refusal)
    await expect(running.commands.place('milk')).rejects.toMatchObject(refusal)
    expect(await connectToShop().queries.count()).toBe(0)
  })
})

test.each(['linearizable', 'local'] as const)(
  'a %s query gets no result while the new cluster forms',
  async (consistency) => {
    await withShop({ data: 'first' }, async (cluster, world) => {
      const running = connectToShop()
      await running.commands.place('tea')

      // A new cluster needs all of its members. Meanwhile the query reaches one, which cannot know its lineage yet.
      const reconnect = world.inject('partition', 'c')
      cluster.redeploy({ data: 'second' })
      const waiting = running.queries.count(undefined, { consistency }).catch((error: unknown) => error)
      await sleep(5000)
      reconnect()

      expect(await waiting).toMatchObject(refusal)
    })
  },
)

test('a command in flight is unknown, and is not repeated in the new cluster', async () => {
  await withShop({ data: 'first' }, async (cluster, world) => {
    const running = connectToShop()
    await running.queries.count()
    await sleep(1000)

    // The members are paused, so that the command is sent, but gets no response.
    const resumes = names.map((name) => world.inject('pause', name))
    const inFlight = running.commands.place('tea').catch((error: unknown) => error)
    await sleep(100)
    cluster.redeploy({ data: 'second' })
    for (const resume of resumes) resume()

    expect(await inFlight).toMatchObject(unknown('disconnected'))
    expect(await connectToShop().queries.count()).toBe(0)
  })
})

test('a subscription does not continue in the new cluster, and neither does a position', async () => {
  await withShop({ data: 'first' }, async (cluster) => {
    const running = connectToShop()
    const events = running.subscribe()
    await running.commands.place('tea')
    const { position } = (await events.next()).value as { position: string }
    // The position before the first event is the same in all clusters.
    const fromStart = running.subscribe({ after: '0000000000000000-00000000' })

    cluster.redeploy({ data: 'second' })
    const fresh = connectToShop()
    for (const item of ['tea', 'milk']) await fresh.commands.place(item)

    await expect(events.next()).rejects.toMatchObject(refusal)
    await expect(fromStart.next()).rejects.toMatchObject(refusal)
    await expect(fresh.subscribe({ after: position }).next()).rejects.toMatchObject(rejected('position-unknown'))
  })
})

test('the effects of a new cluster do not get the IDs of lost ones', async () => {
  await withShop({ data: 'first' }, async (cluster) => {
    await connectToShop().commands.place('tea')
    await sleep(1000)

    cluster.redeploy({ data: 'second' })
    await connectToShop().commands.place('milk')
    await sleep(1000)

    expect([...cluster.received.values()]).toEqual(['tea', 'milk'])
  })
})

// A cluster that began below level 3 has no lineage.
test('a client follows a cluster without a lineage through its upgrade, and notices its loss', async () => {
  const oldRelease = serveAtLevel2()
  await withShop({ data: 'first' }, async (cluster) => {
    const running = connectToShop()
    await running.queries.count()

    oldRelease.mockRestore()
    cluster.redeploy({ data: 'first' })
    await sleep(10_000)
    await running.commands.place('tea')

    cluster.redeploy({ data: 'second' })
    await expect(running.queries.count()).rejects.toMatchObject(refusal)
  })
})

test('a client is denied by a new cluster without a lineage', async () => {
  await withShop({ data: 'first' }, async (cluster) => {
    const running = connectToShop()
    await running.commands.place('tea')

    serveAtLevel2()
    cluster.redeploy({ data: 'second' })

    await expect(running.queries.count()).rejects.toMatchObject(refusal)
  })
})

test('a new cluster reports a higher generation, which is all that a client of 0.2.0 compares', async () => {
  const generationOfA = async (): Promise<number> => {
    await sleep(10_000)
    const socket = createConnection(8000, 'a')
    socket.write('{"type":"hello","version":1,"client":"old"}\n')
    const [welcome] = (await once(socket, 'data')) as [Buffer]
    socket.destroy()
    return (JSON.parse(String(welcome)) as { generation: number }).generation
  }

  await withShop({ data: 'first' }, async (cluster) => {
    const before = await generationOfA()

    cluster.redeploy({ data: 'second' })

    expect(await generationOfA()).toBeGreaterThan(before)
  })
})

test('a signing client is denied by a new PBFT cluster', async () => {
  const signers = ['a', 'b', 'c', 'd']
  const peers = Object.fromEntries(signers.map((name) => [name, `${hostOf(name)}:7000`]))
  let data = 'first'
  const start = async (node: string): Promise<void> => {
    const own = { node, data, signing: signingOf(node, 'abcd'), clients: { listen: `${hostOf(node)}:8000` } }
    await replicate({ ...own, members: peers, engine: 'pbft', machine: journal })
  }

  await withJournal(noMembers, async (world) => {
    for (const name of signers) void world.process(hostOf(name), async () => start(name))
    const running = connectAs('alice', 'abcd', { timeout: 60_000 })
    await running.commands.append('tea')

    const restarts = signers.map((name) => world.inject('crash', hostOf(name)))
    data = 'second'
    for (const restart of restarts) restart()

    await expect(running.commands.append('milk')).rejects.toThrow('started again with empty directories')
    await expect(running.queries.count()).rejects.toMatchObject(refusal)
    expect(await connectAs('bob').queries.count()).toBe(0)
  })
})
