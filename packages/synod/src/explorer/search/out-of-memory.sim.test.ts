import { afterEach, describe, expect, test, vi } from 'vitest'
import { ActorSpace } from '../actors/actor-space.ts'
import type { Model } from '../model.ts'
import { ModelSpace } from '../model-space.ts'
import { paxosRegister } from '../models/register/paxos-register.ts'
import type { Space } from '../space.ts'
import type { SearchReport } from './search-run.ts'
import { search } from './search.ts'
import { randomWalk } from './random-walk.ts'
import { searchWithSleepSets } from './sleep-sets.ts'

// A model checker's search whose allocations fail ends with a partial report, and does not throw. In a report, `states`
// counts the states that were found, and `pending` those whose successors were not visited. A finding of the kind
// `always` is a violated invariant.

describe('running out of memory', () => {
  afterEach(() => void vi.unstubAllGlobals())

  /** Makes the allocation of every `Int32Array` with more than `lengthMax` elements fail. */
  function limitArrayLength(lengthMax: number): void {
    const LimitedInt32Array = new Proxy(Int32Array, {
      construct(RealInt32Array, [length]: [number]) {
        if (length > lengthMax) throw new RangeError('Array buffer allocation failed')
        return new RealInt32Array(length)
      },
    })
    vi.stubGlobal('Int32Array', LimitedInt32Array)
  }

  test.each<[string, (space: Space) => SearchReport]>([
    ['breadth first', (space) => search(space)],
    ['depth first', (space) => search(space, { order: 'depth' })],
    ['with sleep sets', (space) => searchWithSleepSets(space)],
    ['at random', (space) => randomWalk(space, { walks: 100_000 })],
  ])('ends the search with a partial report, %s', (how, explore) => {
    // A complete search of the Paxos model below finds this many states.
    const allStates = 16_668
    // This allows the search's chunks of 65,536 integers, but no table of visited states that could hold all states.
    limitArrayLength(65_536)
    const space = new ActorSpace(paxosRegister({ clients: 2, servers: 3 }))

    const { states, outOfMemory, complete, pending, findings } = explore(space)

    expect({ outOfMemory, complete }).toEqual({ outOfMemory: true, complete: false })
    expect(states).toBeGreaterThan(1000)
    expect(states).toBeLessThan(allStates)
    // Random walks do not count pending states.
    expect(pending > 0).toBe(how !== 'at random')
    expect(findings.filter(({ kind }) => kind === 'always')).toEqual([])
  })

  test('is not confused with a RangeError from the model', () => {
    const model: Model<number, null, never> = {
      initial: [{ processes: [0], shared: null, messages: [] }],
      actions: () => {
        throw new RangeError('by the model')
      },
    }

    for (const explore of [search, randomWalk]) expect(() => explore(new ModelSpace(model))).toThrow('by the model')
  })
})
