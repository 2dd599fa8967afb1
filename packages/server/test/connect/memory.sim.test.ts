import { connect as connectSocket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { collections, connect, replicate, table, type MachineClient } from 'synod'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { World } from '../../src/simulation/world.ts'
import { rejected, withLedger } from '../fixtures/ledger.ts'

// Goal: clients cannot fill a member's heap, and are slowed down rather than disconnected. Method: a member that
// believes its heap to have 16 MiB, so that 2 MiB of responses may be unsent. Its machine counts the results that it
// has produced and that no client has received yet.

const resultLength = 200_000

/** A machine with large results, and counts of those produced and received. Their difference is the backlog. */
class CountingService {
  produced = 0
  received = 0
  backlogMax = 0
  readonly warnings: string[] = []
  readonly machine = collections(
    { calls: table<number, number>() },
    {
      commands: {
        large: ({ calls }, call: number) => {
          calls.set(calls.size, call)
          return this.produce()
        },
        small: ({ calls }, call: number) => calls.set(calls.size, call),
      },
      queries: {
        document: () => this.produce(),
        lengthOf: (_, input: string | object[]) => input.length,
        calls: ({ calls }) => Array.from({ length: calls.size }, (_, i) => calls.get(i)),
      },
    },
  )

  private produce(): string {
    this.produced++
    this.backlogMax = Math.max(this.backlogMax, this.produced - this.received)
    return 'x'.repeat(resultLength)
  }

  async receive(call: Promise<string>): Promise<void> {
    await call
    this.received++
  }

  connect(): MachineClient<CountingService['machine']> {
    return connect<CountingService['machine']>(['a:8000'])
  }
}

/** Runs a scenario against member a of the service in simulated time, over links of 100 Mbit/s. */
async function withSmallHeap(scenario: (service: CountingService, world: World) => Promise<void>): Promise<void> {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=16')
  onTestFinished(() => void vi.unstubAllEnvs())

  const run = async (world: World): Promise<void> => {
    const service = new CountingService()
    const ignore = (): void => undefined

    const log = { debug: ignore, info: ignore, error: ignore, warn: (text: string) => void service.warnings.push(text) }
    const options = { node: 'a', members: { a: 'a:7000' }, data: 'data', insecure: true, log }
    const clients = { listen: 'a:8000', insecure: true }
    const member = await world.process('a', async () => replicate({ ...options, clients, machine: service.machine }))

    // A client replaces its connection to a member that is not ready, and repeats the calls in flight.
    while (!member.ready) await sleep(100)

    await scenario(service, world)
  }
  // The fixture only provides the simulation. With '', it starts no members of its own.
  await withLedger('', run, { bandwidth: 100, latency: 1 })
}

const times = <Item>(count: number, make: (index: number) => Item): Item[] =>
  Array.from({ length: count }, (_, index) => make(index))

// Both cases make 60 queries, whose results are 12 MB in all. Each client may have a backlog of fewer than eight.
test.each([
  { clients: 1, queries: 60, backlogMax: 8 },
  { clients: 3, queries: 20, backlogMax: 24 },
])('parallel queries of $clients clients run once each, as their results are read', async (load) => {
  await withSmallHeap(async (service) => {
    const clients = times(load.clients, () => service.connect())

    await Promise.all(
      clients.flatMap(({ queries }) => times(load.queries, async () => service.receive(queries.document()))),
    )

    expect(service.produced).toBe(60)
    expect(service.backlogMax).toBeLessThan(load.backlogMax)
    expect(service.warnings).toEqual([])
  })
})

test('commands with large results are applied in order, as their results are read', async () => {
  await withSmallHeap(async (service) => {
    const { commands, queries } = service.connect()

    await Promise.all(times(60, async (i) => (i % 2 === 0 ? service.receive(commands.large(i)) : commands.small(i))))

    expect(await queries.calls()).toEqual(times(60, (i) => i))
    expect(service.backlogMax).toBeLessThan(8)
    expect(service.warnings).toEqual([])
  })
})

test('an input that is too large for the heap is refused, and its connection goes on', async () => {
  await withSmallHeap(async (service) => {
    const { queries } = service.connect()
    const tooLarge = { ...rejected('too-large'), message: expect.stringContaining('--max-old-space-size') }

    await expect(queries.lengthOf(times(100_000, () => ({})))).rejects.toMatchObject(tooLarge)
    await expect(queries.lengthOf('x'.repeat(3_000_000))).rejects.toMatchObject(tooLarge)

    // A string with the same text as those objects is cheap to decode, and is accepted.
    expect(await queries.lengthOf('{},'.repeat(100_000))).toBe(300_000)
    expect(service.warnings).toEqual([])
  })
})

test('long inputs of many clients take turns', async () => {
  await withSmallHeap(async (service, world) => {
    const input = 'x'.repeat(1_000_000)
    const send = async (): Promise<number> => service.connect().queries.lengthOf(input)

    const lengths = await Promise.all(times(5, async (i) => world.process(`client-${i}`, send)))

    expect(lengths).toEqual(times(5, () => input.length))
    expect(service.warnings).toEqual([])
  })
})

test('clients that do not read fill the budget only until it holds up another client', async () => {
  await withSmallHeap(async (service) => {
    // Twenty raw clients ask for twenty large results each. They send pings, but never read.
    const hello = '{"type":"hello","version":1,"client":"raw"}\n'
    const queries = times(20, (i) => `{"type":"query","id":${i + 1},"name":"document","local":true}\n`)
    for (let i = 0; i < 20; i++) {
      const socket = connectSocket(8000, 'a').on('error', () => socket.destroy())
      socket.write(hello + queries.join(''))
      setInterval(() => socket.write('{"type":"ping"}\n'), 500).unref()
    }
    await sleep(2000)
    // The member has stopped long before it has produced all 400 results.
    expect(service.produced).toBeLessThan(100)

    expect(await service.connect().queries.lengthOf('abc')).toBe(3)
    expect(service.warnings).toContainEqual(expect.stringContaining('buffers for clients are full'))
  })
})
