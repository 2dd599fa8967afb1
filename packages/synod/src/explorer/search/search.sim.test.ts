import { afterEach, describe, expect, test, vi } from 'vitest'
import { ActorSpace } from '../actors/actor-space.ts'
import type { Model } from '../model.ts'
import { ModelSpace } from '../model-space.ts'
import { paxosRegister } from '../models/register/paxos-register.ts'
import { singleCopyRegister } from '../models/register/single-copy.ts'
import type { Space } from '../space.ts'
import { search, searching, type SearchReport } from './search.ts'
import { randomWalk } from './random-walk.ts'
import { searchingWithSleepSets, searchWithSleepSets } from './sleep-sets.ts'

// Goal: a search that ends early reports that, and claims nothing about states that it did not check. Method: limits on
// the number of states, failing allocations, and a caller that stops it.

afterEach(() => void vi.unstubAllGlobals())

describe('at the state limit', () => {
  // This model is not linearizable. The violation is four events from the initial state.
  const twoCopies = (): Space => new ActorSpace(singleCopyRegister({ clients: 2, servers: 2 }))

  test.each<[string, (maxStates: number) => SearchReport]>([
    ['breadth first', (maxStates) => search(twoCopies(), { maxStates })],
    ['depth first', (maxStates) => search(twoCopies(), { maxStates, order: 'depth' })],
    ['with sleep sets', (maxStates) => searchWithSleepSets(twoCopies(), { maxStates })],
  ])('every counted state has been checked, %s', (_, explore) => {
    const allStates = search(twoCopies(), { stop: 'never' }).states
    for (let maxStates = 1; maxStates < allStates; maxStates++) {
      const { states, findings, pending } = explore(maxStates)
      const isBroken = findings.some(({ kind }) => kind === 'always')
      // Unless the search has found the violation, it must report states whose successors it has not visited.
      if (!isBroken) expect(pending, `${maxStates} of ${states}`).toBeGreaterThan(0)
    }

    // With a limit of 24, a breadth-first search has counted a violating state, so it must report it.
    const found = search(twoCopies(), { maxStates: 24 }).findings.filter(({ kind }) => kind === 'always')
    expect(found.map(({ path }) => path.length)).toEqual([4])
  })
})

describe('running out of memory', () => {
  /** Makes the allocation of every `Int32Array` with more than `most` elements fail. */
  function limitArrayLength(most: number): void {
    const Narrow = new Proxy(Int32Array, {
      construct(array, [length]: [number]) {
        if (length > most) throw new RangeError('Array buffer allocation failed')
        return new array(length)
      },
    })
    vi.stubGlobal('Int32Array', Narrow)
  }

  test.each<[string, (space: Space) => SearchReport]>([
    ['breadth first', (space) => search(space)],
    ['depth first', (space) => search(space, { order: 'depth' })],
    ['with sleep sets', (space) => searchWithSleepSets(space)],
    ['at random', (space) => randomWalk(space, { walks: 100_000 })],
  ])('ends the search with a partial report, %s', (how, explore) => {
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

test.each([
  ['breadth first', searching],
  ['with sleep sets', searchingWithSleepSets],
] as const)('a caller that stops the search gets a partial report, %s', (_, begin) => {
  const run = begin(new ActorSpace(paxosRegister({ clients: 2, servers: 3 })))
  const { value: progress, done } = run.next()
  expect(done).toBe(false)

  const continues = false
  const { value: report } = run.next(continues)

  expect(report).toMatchObject({ states: progress.states, outOfMemory: false })
  expect('complete' in report && report.complete).toBe(false)
})

test('more than 32 properties are rejected', () => {
  const properties = Array.from({ length: 33 }, (_, i) => ({
    kind: 'always' as const,
    name: `${i}`,
    broken: () => undefined,
  }))
  const model: Model<number, null, never> = {
    initial: [{ processes: [0], shared: null, messages: [] }],
    actions: () => undefined,
  }

  expect(() => new ModelSpace({ ...model, properties })).toThrow('at most 32 properties, not 33')

  const actors = { ...paxosRegister({ clients: 1, servers: 3 }), properties }
  // An `ActorSpace` adds one property of its own, for failed assertions.
  expect(() => new ActorSpace(actors)).toThrow('at most 32 properties, not 34')
})
