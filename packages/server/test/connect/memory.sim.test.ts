import { connect as connectSocket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { withSmallHeap } from '../fixtures/connect/small-heap.ts'
import { rejected } from '../fixtures/ledger.ts'

// Goal: clients cannot fill a member's heap, and are slowed down rather than disconnected. Method: a simulated member
// that believes its heap to have 16 MiB, so that 2 MiB of responses may be unsent.
//
// The query `document` and the command `large` return 200,000 characters, and the query `lengthOf` returns its input's
// length. The service counts the large results as `produced`, and `service.receive` counts them as received.
// `backlogMax` is the largest difference between the two.

/** Returns `count` items, each made from its index. */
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

    // Both commands record their number, and the query `calls` lists the numbers in the order of application.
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

test('clients that do not read their results cannot keep another client waiting', async () => {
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
