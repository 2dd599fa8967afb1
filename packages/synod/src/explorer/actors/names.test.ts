import { describe, expect, test } from 'vitest'
import type { Environment, NodeId, Protocol } from '../../core/index.ts'
import type { SearchReport } from '../search/search-run.ts'
import { search } from '../search/search.ts'
import { ActorSpace } from './actor-space.ts'
import { NamesMatter } from './names.ts'
import type { System } from './system.ts'

// With `symmetric`, the model checker merges states that differ only in node names: "a has tossed and b has not" counts
// as the same state as the reverse. This _symmetry reduction_ is sound only if nothing depends on the names.
//
// Goal: symmetry reduction hides no violation. Method: nodes toss a coin, with histories, properties and bounds that
// depend on list order or node names. The reduced search must either find the same violations or throw.

interface Env extends Environment<never, never> {
  decide(): void
}

interface State {
  /** 0 or 1, once it is tossed. */
  coin: number | undefined
  /** Empty, except in the nodes of `createSelfAware`. */
  seen: NodeId[]
}

/** Tosses a coin once, and then decides. The history records the order of the decisions. */
class Tosser implements Protocol<State, never, never> {
  state: State = { coin: undefined, seen: [] }
  readonly env: Env

  constructor(env: Env) {
    this.env = env
  }

  restore(): void {}

  start(): void {
    this.env.setTimer('toss', 1, 2)
  }

  timeout(): void {
    this.state.coin = this.env.choose(2)
    this.env.decide()
  }

  receive(): void {}
}

/** The history: the nodes that have decided. */
interface Past {
  readonly latestFirst: readonly NodeId[]
}
type Tossing = System<Tosser, Env, Past>

const tossing: Tossing = {
  nodes: ['a', 'b'],
  make: (env) => new Tosser(env),
  // Each call of `env.decide` is passed to `history.record`.
  abilities: ['decide'],
  // The nodes send no messages, so the kind of network does not matter.
  network: 'set',
  history: {
    initial: { latestFirst: [] },
    record: ({ latestFirst }, { node }) => ({ latestFirst: [node, ...latestFirst] }),
  },
}

/** An invariant that depends on the order of the history's list, but not on names. Two events can violate it. */
const orderProperty: Tossing['properties'] = [
  {
    kind: 'always',
    name: 'coin 0 never decides before the other coin',
    broken: ({ nodes, history: { latestFirst } }) => {
      const [later, earlier] = latestFirst.map((id) => nodes.find((node) => node.id === id))
      return earlier?.state.coin === 0 && later?.state.coin === 1 ? `${earlier.id} came first` : undefined
    },
  },
]

/** Searches all states of `tossing`, with these options replaced. */
function explore(change: Partial<Tossing>): SearchReport {
  return search(new ActorSpace({ ...tossing, ...change }), { stop: 'never' })
}

test('symmetry reduction preserves the order of node lists', () => {
  const full = explore({ properties: orderProperty })
  const reduced = explore({ properties: orderProperty, symmetric: true })

  // Both searches find the one violation, by a path of two events.
  for (const { findings } of [full, reduced]) expect(findings.map(({ path }) => path.length)).toEqual([2])
  expect(reduced.states).toBeLessThan(full.states)
})

/** An invariant on the history. */
function violatedIf(broken: (past: Past) => boolean): NonNullable<Tossing['properties']>[number] {
  return { kind: 'always', name: 'first', brokenHistory: (past) => (broken(past) ? 'broken' : undefined) }
}

/** Creates a node whose `seen` contains its own name. */
function createSelfAware(env: Env, self: NodeId): Tosser {
  const node = new Tosser(env)
  node.start = () => {
    node.state.seen = [self]
    env.setTimer('toss', 1, 2)
  }
  return node
}

describe('symmetry is refused', () => {
  const initial: Past = { latestFirst: [] }
  test.each<{ why: string; change: Partial<Tossing> }>([
    {
      why: 'a property depends on names',
      change: { properties: [violatedIf(({ latestFirst: [node] }) => node === 'b')] },
    },
    {
      why: 'a property depends on the order of the nodes',
      change: {
        properties: [{ kind: 'sometimes', name: 'first', seen: ({ nodes: [node] }) => node?.state.coin === 1 }],
      },
    },
    {
      why: 'the history records only some of the nodes',
      change: { history: { initial, record: (past, { node }) => (node === 'a' ? past : { latestFirst: [node] }) } },
    },
    {
      why: 'the initial history contains a name',
      change: { history: { initial: { latestFirst: ['a'] }, record: (past) => past } },
    },
    // Bounds limit the search: `within` says which of a node's states to explore, and `fires` which of its timers.
    {
      why: 'a bound depends on names',
      change: { bounds: { within: ({ seen }) => !seen.includes('a') }, make: createSelfAware },
    },
    {
      why: 'a timer fires only on some nodes',
      change: { bounds: { fires: (_, { seen }) => seen[0] !== 'a' }, make: createSelfAware },
    },
    // `sets` names the fields that hold sorted lists of nodes. But `latestFirst` is ['b', 'a'] if a decides first.
    { why: 'a field that is declared a set is not sorted', change: { sets: ['latestFirst'] } },
  ])('if $why', ({ change }) => {
    expect(() => explore(change)).not.toThrow()
    expect(() => explore({ ...change, symmetric: true })).toThrow(NamesMatter)
  })
})
