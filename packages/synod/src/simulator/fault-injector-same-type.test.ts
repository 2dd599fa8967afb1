import { describe, expect, test } from 'vitest'
import { startIdleWorld } from '../../test/fixtures/simulator/idle-world.ts'
import type { Fault } from './plan/faults.ts'
import type { VirtualNode } from './virtual/virtual-node.ts'
import type { SimulatedNode } from './simulated-node.ts'

// Checks that overlapping faults of one type each last as long as planned, and that the worse one applies while both
// are active. Each test observes the node before, during the first, during both, during the second, and afterwards.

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
      name: 'noDescriptors, neither ends the other',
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
    const { world, injector } = startIdleWorld()
    for (const fault of overlapping) injector.schedule(fault)

    const found = Object.values(times).map((at) => {
      world.run(at - world.now)
      return observe(world.node('a'))
    })

    expect(found).toEqual(expected)
  })

  test('drift, the clock that is farther off counts', () => {
    const { world, injector } = startIdleWorld()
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
