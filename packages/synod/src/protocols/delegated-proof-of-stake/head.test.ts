import { expect, test, vi } from 'vitest'
import { chainOptions, startProducers, turn } from '../../../test/fixtures/delegated-proof-of-stake/producers.ts'

test('without finality, a block costs the same at any length of the chain', () => {
  // Only two of the three producers run. They keep adding blocks, but are too few to make any block final.
  const world = startProducers('ab', chainOptions('abc', {}))
  // Lookups in the tree of blocks stand for the cost. A `turn` is the time in which one producer may add blocks.
  const lookupsInThirtyTurns = (): number => {
    const get = vi.spyOn(world.node('a').chain.tree, 'get')
    world.runFor(30 * turn)
    const count = get.mock.calls.length
    get.mockRestore()
    return count
  }

  world.runFor(30 * turn)
  const early = lookupsInThirtyTurns()
  world.runFor(300 * turn)
  const late = lookupsInThirtyTurns()

  expect(world.node('a').state.decided).toEqual([])
  expect(late).toBeLessThan(2 * early)
})
