import { describe, expect, test } from 'vitest'
import { FaultInjector } from './fault-injector.ts'
import type { Fault } from './plan/faults.ts'
import type { VirtualNode } from './virtual/virtual-node.ts'
import { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

// Checks how faults take effect in a world whose processes do nothing. Times are in ms. A fault begins `at` a time and
// lasts `for` a period, and `world.fired` counts the faults that took effect.

/** When all faults end. This is later than anything in these tests. */
const endOfFaults = 1000

/** A process that does nothing. */
const idle: SimulatedNode = {
  codec: { protocol: 'none' },
  diskId: '0',
  options: { cluster: '' },
  open: () => undefined,
  alarm: () => undefined,
  flush: () => undefined,
  arrived: () => undefined,
  greeted: () => undefined,
  refused: () => undefined,
  connected: () => undefined,
  introduce: () => undefined,
}

// A misdirected write lands in the wrong place on the disk. If it is a node's last write, a restart cannot detect the
// damage, and `disk.unwitnessed` is set until a later write reveals it.
//
// Goal: a node is not brought down in that state, because acknowledged data would be lost undetectably. Method: each
// row says when a later write comes, and the node's expected `life`: 1 after its first start, and 3 after a restart.
test.each([
  ['goes down after a later write reveals it', 60, 3],
  ['stays up if no write reveals it before the fault ends', Infinity, 1],
])('a node with an undetectable misdirected write %s', (_, revealedAt, expectedLife) => {
  const world = new World({ seed: 1, nodes: ['a'], member: () => idle })
  const injector = new FaultInjector(world, endOfFaults)
  world.start('a')
  const node = world.node('a')
  node.disk.unwitnessed = { name: 'journal-0000000001', saved: false }
  if (revealedAt < Infinity) world.schedule.at(revealedAt, () => (node.disk.unwitnessed = undefined))

  injector.schedule({ type: 'crash', at: 10, for: 200, node: 'a' })
  world.run(500)

  expect(node.member).toBe(idle)
  expect(node.life).toBe(expectedLife)
})

test('no sync fails while a misdirected write is undetectable, because that would also stop the process', () => {
  const world = new World({ seed: 1, nodes: ['a'], member: () => idle })
  world.start('a')
  const { disk } = world.node('a')
  new FaultInjector(world, endOfFaults).schedule({ type: 'failingSync', at: 10, for: 200, node: 'a' })

  world.run(50)
  expect(disk.faults.failsSync?.('journal-0000000001')).toBe(true)

  disk.unwitnessed = { name: 'journal-0000000001', saved: false }
  expect(disk.faults.failsSync?.('journal-0000000001')).toBe(false)
})

// Goal: a fault is counted only if it took effect. Method: each fault that brings a node down, on a node that does not
// go down in time, and on one that goes down later.
test.each([
  ['that never goes down', Infinity, 0],
  ['that goes down later', 60, 1],
])('a fault that should bring down a node %s is counted only if it did', (_, revealedAt, expectedCount) => {
  const crashes = [
    { type: 'crash', node: 'a' },
    // The power fails after 0 further disk operations, which is at once.
    { type: 'powerCut', node: 'a', operations: 0 },
    { type: 'wipe', node: 'a' },
    { type: 'blackout', except: [] },
  ] as const
  for (const crash of crashes) {
    const world = new World({ seed: 1, nodes: ['a'], member: () => idle })
    const injector = new FaultInjector(world, endOfFaults)
    world.start('a')
    const { disk } = world.node('a')
    disk.unwitnessed = { name: 'journal-0000000001', saved: false }
    if (revealedAt < Infinity) world.schedule.at(revealedAt, () => (disk.unwitnessed = undefined))

    injector.schedule({ ...crash, at: 10, for: 200 })
    world.run(500)

    expect(world.fired.get(crash.type) ?? 0, crash.type).toBe(expectedCount)
    expect(disk.suffered.has('wipe')).toBe(expectedCount === 1 && crash.type === 'wipe')
  }
})

test('an unreadable block is placed in written data, and counts when it is read', () => {
  const world = new World({ seed: 1, nodes: ['a'], member: () => idle })
  const injector = new FaultInjector(world, endOfFaults)
  world.start('a')
  const { disk } = world.node('a')
  // The journal is all zeros after its first two blocks of 4,096 bytes. The file `identity` is no data file.
  disk.write('journal-1', 0, new Uint8Array(100_000))
  disk.write('journal-1', 8191, Uint8Array.of(1))
  disk.write('identity', 0, Uint8Array.of(1))

  // Twenty blocks are chosen at random, but only among those two. Nothing counts as a fault until it is read.
  injector.schedule({ type: 'unreadable', at: 10, for: 1, node: 'a', blocks: 20 })
  world.run(500)
  expect(world.fired.get('unreadable')).toBeUndefined()

  const outcomes = new Map<string, unknown>()
  // Each read gives a file and an offset, and is long enough to go from the journal's third block to its end.
  const reads = { identity: ['identity', 0], written: ['journal-1', 4096], empty: ['journal-1', 8192] } as const
  for (const [what, [name, offset]] of Object.entries(reads))
    disk.read(name, offset, 92_000, (outcome) => outcomes.set(what, outcome))
  world.run(100)

  expect(outcomes.get('identity')).toEqual(Uint8Array.of(1))
  expect(outcomes.get('written')).toMatchObject({ code: 'unreadable' })
  expect(outcomes.get('empty')).toHaveLength(100_000 - 8192)
  expect(world.fired.get('unreadable')).toBe(1)
})

test('a blackout counts once', () => {
  const world = new World({ seed: 1, nodes: ['a', 'b', 'c'], member: () => idle })
  const injector = new FaultInjector(world, endOfFaults)
  for (const id of ['a', 'b', 'c']) world.start(id)

  injector.schedule({ type: 'blackout', at: 10, for: 200, except: ['b'] })
  world.run(500)

  expect(world.fired.get('blackout')).toBe(1)
})

// Goal: overlapping faults of one type each last as long as planned, and the worse one applies while both are active.
// Method: observe the node before, during the first, during both, during the second, and afterwards.
describe('with two overlapping faults of type', () => {
  const first = { at: 10, for: 50, node: 'a' }
  const second = { at: 30, for: 170, node: 'a' }
  // The first fault is active from 10 to 60, and the second from 30 to 200. `expected` has a value for each of these
  // times.
  const times = { before: 5, firstOnly: 20, both: 40, secondOnly: 100, after: 250 }
  const cases: {
    name: string
    overlapping: readonly [Fault, Fault]
    observe: (node: VirtualNode<SimulatedNode>) => unknown
    expected: unknown[]
  }[] = [
    {
      name: 'slow, the slower one counts',
      overlapping: [
        { type: 'slow', ...first, turn: 5 },
        { type: 'slow', ...second, turn: 3 },
      ],
      observe: ({ turnTime }) => turnTime,
      expected: [0, 5, 5, 3, 0],
    },
    {
      name: 'stall, neither ends the other',
      overlapping: [
        { type: 'stall', ...first },
        { type: 'stall', ...second },
      ],
      observe: ({ stalled }) => stalled,
      expected: [false, true, true, true, false],
    },
    {
      name: 'failingSync, neither ends the other',
      overlapping: [
        { type: 'failingSync', ...first },
        { type: 'failingSync', ...second },
      ],
      observe: ({ disk }) => disk.faults.failsSync?.('journal-1'),
      expected: [undefined, true, true, true, undefined],
    },
    {
      name: 'fullDisk, the smaller one counts',
      overlapping: [
        { type: 'fullDisk', ...first, spare: 100 },
        { type: 'fullDisk', ...second, spare: 200 },
      ],
      observe: ({ disk }) => disk.faults.capacity,
      expected: [undefined, 100, 100, 200, undefined],
    },
    {
      name: 'noDescriptors',
      overlapping: [
        { type: 'noDescriptors', ...first },
        { type: 'noDescriptors', ...second },
      ],
      observe: ({ disk }) => disk.faults.noDescriptors,
      expected: [undefined, true, true, true, false],
    },
    {
      name: 'slowDisk, the slower one counts',
      overlapping: [
        { type: 'slowDisk', ...first, syncTime: 70 },
        { type: 'slowDisk', ...second, syncTime: 20 },
      ],
      observe: ({ disk }) => disk.faults.syncTime,
      expected: [undefined, 70, 70, 20, undefined],
    },
    {
      name: 'stalledDisk, the later end counts',
      overlapping: [
        { type: 'stalledDisk', ...first },
        { type: 'stalledDisk', ...second },
      ],
      observe: ({ diskStalledUntil }) => diskStalledUntil,
      expected: [0, 60, 200, 200, 200],
    },
    {
      name: 'misdirectedWrite, each has a write of its own',
      overlapping: [
        { type: 'misdirectedWrite', ...first },
        { type: 'misdirectedWrite', ...second },
      ],
      // The number of writes that are still to be misdirected. These processes never write.
      observe: ({ disk }) => disk.faults.misdirects?.reduce((sum, { writes }) => sum + writes, 0),
      expected: [undefined, 1, 2, 1, 0],
    },
  ]
  test.each(cases)('$name', ({ overlapping, observe, expected }) => {
    const world = new World({ seed: 1, nodes: ['a'], member: () => idle })
    const injector = new FaultInjector(world, endOfFaults)
    world.start('a')
    for (const fault of overlapping) injector.schedule(fault)

    const found = Object.values(times).map((at) => {
      world.run(at - world.now)
      return observe(world.node('a'))
    })

    expect(found).toEqual(expected)
  })

  test('drift, the clock that is farther off counts', () => {
    const world = new World({ seed: 1, nodes: ['a'], member: () => idle })
    const injector = new FaultInjector(world, endOfFaults)
    world.start('a')
    injector.schedule({ type: 'drift', ...first, rate: 0.5 })
    injector.schedule({ type: 'drift', ...second, rate: 1.25 })
    const { clock } = world.node('a')

    // Each rate is measured over 4 ms.
    const rates = Object.values(times).map((at) => {
      world.run(at - world.now)
      const before = clock.now()
      world.run(4)
      return (clock.now() - before) / 4
    })

    expect(rates).toEqual([1, 0.5, 0.5, 1.25, 1])
  })
})
