import { describe, expect, test } from 'vitest'
import { ActorSpace } from '../actors/actor-space.ts'
import type { Model } from '../model.ts'
import { ModelSpace } from '../model-space.ts'
import { paxosRegister } from '../models/register/paxos-register.ts'
import { singleCopyRegister } from '../models/register/single-copy.ts'
import type { Space } from '../space.ts'
import type { SearchReport } from './search-run.ts'
import { search, searching } from './search.ts'
import { searchingWithSleepSets, searchWithSleepSets } from './sleep-sets.ts'

// Tests of a search's limits. A search that reaches `maxStates`, or that its caller stops, must report that it is
// incomplete, and must have checked every state that it counts. The number of properties is limited too.
//
// A `Space` is a model that is ready to be searched. In a search's report, a finding of the kind `always` is a violated
// invariant, and its `path` has the events that lead there. Sleep sets let a search skip equivalent orders of events.

describe('at the state limit', () => {
  // Two servers each keep their own copy of a register, which is not linearizable. The violation is four events from
  // the initial state.
  const twoCopies = (): Space => new ActorSpace(singleCopyRegister({ clients: 2, servers: 2 }))

  test.each<[string, (maxStates: number) => SearchReport]>([
    ['breadth first', (maxStates) => search(twoCopies(), { maxStates })],
    ['depth first', (maxStates) => search(twoCopies(), { maxStates, order: 'depth' })],
    ['with sleep sets', (maxStates) => searchWithSleepSets(twoCopies(), { maxStates })],
  ])('a search reports the violation or pending states, %s', (_, explore) => {
    const allStates = search(twoCopies(), { stop: 'never' }).states
    for (let maxStates = 1; maxStates < allStates; maxStates++) {
      const { states, findings, pending } = explore(maxStates)
      const isBroken = findings.some(({ kind }) => kind === 'always')
      if (isBroken) continue

      // Unless the search has found the violation, it must report states whose successors it has not visited.
      expect(pending, `${maxStates} of ${states}`).toBeGreaterThan(0)
    }
  })

  test('a violation in a state that was counted is reported', () => {
    // With this limit, a breadth-first search has counted a violating state.
    const { findings } = search(twoCopies(), { maxStates: 24 })

    const violations = findings.filter(({ kind }) => kind === 'always')
    expect(violations.map(({ path }) => path.length)).toEqual([4])
  })
})

test.each([
  ['breadth first', searching],
  ['with sleep sets', searchingWithSleepSets],
] as const)('a caller that stops the search gets a partial report, %s', (_, begin) => {
  // The search is a generator. It yields its progress, and the argument of `next` tells it whether to continue.
  const run = begin(new ActorSpace(paxosRegister({ clients: 2, servers: 3 })))
  const { value: progress, done } = run.next()
  expect(done).toBe(false)

  const continues = false
  const { value: report } = run.next(continues)

  expect(report).toMatchObject({ states: progress.states, outOfMemory: false })
  expect(report).toMatchObject({ complete: false })
})

test('more than 32 properties are rejected', () => {
  // A search tracks each property in one bit of a 32-bit integer.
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
