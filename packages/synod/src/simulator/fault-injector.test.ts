import { expect, test } from 'vitest'
import { startIdleWorld } from '../../test/fixtures/simulator/idle-world.ts'

// Checks when injected faults are counted. `world.fired` holds the number of faults of each type that took effect. A
// fault begins `at` a time and lasts `for` a period, both in ms.

test('an unreadable block is placed in written data, and counts when it is read', () => {
  const { world, injector } = startIdleWorld()
  const { disk } = world.node('a')
  const blockBytes = 4096
  const journalBytes = 100_000
  // The journal is all zeros after its first two blocks. The file `identity` is not a target of this fault.
  const usedBytes = 2 * blockBytes
  disk.write('journal-1', 0, new Uint8Array(journalBytes))
  disk.write('journal-1', usedBytes - 1, Uint8Array.of(1))
  disk.write('identity', 0, Uint8Array.of(1))

  // Twenty blocks are chosen at random, but only among those two. Nothing counts as a fault until it is read.
  injector.schedule({ type: 'unreadable', at: 10, for: 1, node: 'a', blocks: 20 })
  world.run(500)
  expect(world.fired.get('unreadable')).toBeUndefined()

  const results = new Map<string, unknown>()
  const unusedBytes = journalBytes - usedBytes
  disk.read('identity', 0, blockBytes, (result) => results.set('identity', result))
  disk.read('journal-1', blockBytes, blockBytes, (result) => results.set('second block', result))
  disk.read('journal-1', usedBytes, unusedBytes, (result) => results.set('unused blocks', result))
  world.run(100)

  expect(results.get('identity')).toEqual(Uint8Array.of(1))
  expect(results.get('second block')).toMatchObject({ code: 'unreadable' })
  expect(results.get('unused blocks')).toHaveLength(unusedBytes)
  expect(world.fired.get('unreadable')).toBe(1)
})

test('a blackout counts once, however many nodes it stops', () => {
  const { world, injector } = startIdleWorld(['a', 'b', 'c'])

  injector.schedule({ type: 'blackout', at: 10, for: 200, except: ['b'] })
  world.run(500)

  expect(world.fired.get('blackout')).toBe(1)
})
