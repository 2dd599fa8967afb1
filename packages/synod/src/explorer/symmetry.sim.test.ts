import { describe, expect, test } from 'vitest'
import { encode } from './encoding.ts'
import type { Change, ModelState } from './model.ts'
import { ModelSpace } from './model-space.ts'
import { lamportVoting } from './models/lamport-voting.ts'
import { twoPhaseCommit } from './models/two-phase-commit.ts'
import { search } from './search/search.ts'
import { permutations } from './symmetry.ts'

// Goal: states that differ only in node names are merged, regardless of the search order. Each group of such states is
// an _orbit_. Method: compare the orbit counts of breadth-first search, depth-first search and an independent
// enumeration. Also reproduce a published checker's order-dependent count, which comes from sorting by only one field.

/** One state of the whole model: the resource managers' states, the transaction manager's state, and the messages. */
type World = ModelState<Manager, Transaction, Message>
type Manager = 'working' | 'prepared' | 'committed' | 'aborted'
interface Transaction {
  readonly state: string
  readonly prepared: readonly number[]
}
type Message = { readonly type: string; readonly manager?: number }

test('permutations returns every order, starting with the identity', () => {
  expect(permutations(3)[0]).toEqual([0, 1, 2])
  expect(new Set(permutations(4).map(String)).size).toBe(24)
})

describe('two-phase commit', () => {
  test.each([
    [1, 12],
    [2, 34],
    [3, 80],
    [4, 166],
    [5, 314],
  ])('with %i managers has %i orbits, breadth first and depth first', (managers, orbits) => {
    const isSymmetric = true
    for (const order of ['breadth', 'depth'] as const) {
      const report = search(new ModelSpace(twoPhaseCommit(managers, isSymmetric)), { order, stop: 'never' })
      expect(report.states, order).toBe(orbits)
    }
  })

  test('has the same number of orbits when they are counted in the full graph', () => {
    const orbits = new Set<string>()

    // With `encode` as the key, the walk merges no states.
    const managers = 4
    walk(managers, 'breadth', (world) => void orbits.add(canonicalText(world)), encode)

    expect(orbits.size).toBe(166)
  })

  test('has 665 or 508 states, depending on the search order, if states are sorted by only one field', () => {
    const countStates = (order: 'breadth' | 'depth'): number => {
      const visited: World[] = []
      const key = (world: World): string => encode(sortedByState(world))
      const fiveManagers = 5
      walk(fiveManagers, order, (world) => void visited.push(world), key)
      return visited.length
    }

    expect(countStates('depth')).toBe(665)
    expect(countStates('breadth')).toBe(508)
  })
})

test('the Voting specification has the same orbits depth first', () => {
  const model = lamportVoting({ acceptors: 3, values: 2, maxBallot: 1, symmetric: true })
  // 77 is the published count, which comes from a breadth-first search.
  expect(search(new ModelSpace(model), { order: 'depth', stop: 'never' }).states).toBe(77)
})

/**
 * An independent search of two-phase commit, which calls `visit` for each state. States with the same `key` count as
 * one, of which the first that is found is expanded as it is.
 */
function walk(
  managers: number,
  order: 'breadth' | 'depth',
  visit: (world: World) => void,
  key: (world: World) => string,
): void {
  const model = twoPhaseCommit(managers)
  const pending: World[] = [...model.initial]
  const known = new Set(pending.map(key))
  for (;;) {
    const world = order === 'breadth' ? pending.shift() : pending.pop()
    if (world === undefined) return
    visit(world)
    model.actions(world as (typeof model.initial)[number], (_, change) => {
      const next = applyChange(world, change)
      if (known.has(key(next))) return
      known.add(key(next))
      pending.push(next)
    })
  }
}

/** Returns the state after an action. Its messages are distinct and sorted, so equal states have equal encodings. */
function applyChange(world: World, { process, shared, sends = [] }: Change<Manager, Transaction, Message>): World {
  const processes = world.processes.map((state, i) => (i === process?.[0] ? process[1] : state))
  const messages = new Map([...world.messages, ...sends].map((message) => [encode(message), message]))
  const sorted = [...messages.entries()].toSorted(([a], [b]) => (a < b ? -1 : 1))
  return { processes, shared: shared ?? world.shared, messages: sorted.map(([, message]) => message) }
}

/** Renumbers the managers: manager `i` becomes `newIndexes[i]`. */
function renamed(world: World, newIndexes: readonly number[]): World {
  const to = (manager: number): number => newIndexes[manager] ?? manager
  const processes = world.processes.map((_, i) => world.processes[newIndexes.indexOf(i)] ?? 'working')
  const prepared = world.shared.prepared.map(to).toSorted((a, b) => a - b)
  const messages = world.messages.map((message) =>
    message.manager === undefined ? message : { ...message, manager: to(message.manager) },
  )
  // The empty change only sorts the messages again.
  return applyChange({ processes, shared: { ...world.shared, prepared }, messages }, {})
}

/** Returns a text that is the same for all states of an orbit: the smallest encoding under any renaming. */
function canonicalText(world: World): string {
  const all = permutations(world.processes.length).map((newIndexes) => encode(renamed(world, newIndexes)))
  return all.toSorted()[0] ?? ''
}

const ranks: readonly Manager[] = ['working', 'prepared', 'committed', 'aborted']

/** Renames the managers so that their states are in order, ignoring the rest of the world. */
function sortedByState(world: World): World {
  const ids = [...world.processes.keys()]
  const rank = (i: number): number => ranks.indexOf(world.processes[i] ?? 'working')
  const sorted = ids.toSorted((a, b) => rank(a) - rank(b))
  const newIndexes = ids.map((i) => sorted.indexOf(i))
  return renamed(world, newIndexes)
}
