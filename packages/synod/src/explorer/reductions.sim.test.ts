import { describe, expect, test } from 'vitest'
import type { Environment, NodeId, Protocol } from '../core/index.ts'
import { ActorSpace } from './actors/actor-space.ts'
import { NotIrrelevant } from './actors/irrelevant-envelopes.ts'
import { NamesMatter } from './actors/names.ts'
import type { System } from './actors/system.ts'
import { pingPong } from './models/ping-pong.ts'
import { abdRegister } from './models/register/attiya-bar-noy-dolev.ts'
import { paxosRegister } from './models/register/paxos-register.ts'
import { singleCopyRegister } from './models/register/single-copy.ts'
import { search, type SearchReport } from './search/search.ts'
import { searchWithSleepSets } from './search/sleep-sets.ts'
import type { Space } from './space.ts'

// Goal: state space reductions hide no finding. Method: search small models with and without each reduction, and check
// that an unsound reduction is rejected. There are three reductions:
// - Sleep sets try only one order of events that commute.
// - Symmetry merges states that differ only in node names.
// - The option `dead` drops irrelevant messages, which can no longer affect their recipient.
//
// A finding is a path that violates an `always` property, or that satisfies a `sometimes` property. In a search's
// report, `ends` counts the terminal states, and `generated` counts the transitions. The model `votes` is a small
// election, defined after the first tests.

type CreateSpace = () => Space

function propertiesWithFinding({ findings }: SearchReport): string[] {
  return findings.map(({ property }) => property).toSorted()
}

function pathLengths({ findings }: SearchReport): unknown {
  return findings.map(({ property, path }) => [property, path.length])
}

describe('sleep sets reach the same states, terminal states and findings with fewer transitions', () => {
  const models: readonly (readonly [string, CreateSpace])[] = [
    ['Paxos', () => new ActorSpace(paxosRegister({ clients: 2, servers: 3 }))],
    ['ABD', () => new ActorSpace(abdRegister({ clients: 2, servers: 2 }))],
    ['ABD, messages in order', () => new ActorSpace(abdRegister({ clients: 2, servers: 2, network: 'ordered' }))],
    ['two single copies', () => new ActorSpace(singleCopyRegister({ clients: 2, servers: 2 }))],
    ['one single copy', () => new ActorSpace(singleCopyRegister({ clients: 3, servers: 1 }))],
    ['votes', () => new ActorSpace(votes({ crashes: 1, losses: 1 }))],
  ]

  test.each(models)('%s', (_, createSpace) => {
    const full = search(createSpace(), { stop: 'never' })
    const reduced = searchWithSleepSets(createSpace(), { stop: 'never' })

    expect(reduced.states).toBe(full.states)
    expect(reduced.ends).toBe(full.ends)
    expect(propertiesWithFinding(reduced)).toEqual(propertiesWithFinding(full))
    expect(reduced.generated).toBeLessThan(full.generated)
  })

  test('nothing commutes if the last delivered message is part of the state', () => {
    const space = new ActorSpace(pingPong({ maxCount: 1, network: 'duplicating', lossy: false }))
    expect(space.independence).toBe(undefined)
  })
})

type Message = { readonly type: 'ask' | 'yes' }
type Env = Environment<Message, NodeId>
interface State {
  vote: NodeId | undefined
  /** The other nodes that have voted for this one. With its own vote, one of them makes a majority. */
  granted: NodeId[]
}

/**
 * Every node may ask for votes once, and votes once. With `comparesNames`, it also votes for any node whose name is
 * lower than its own, which breaks the symmetry between the nodes.
 */
class Voter implements Protocol<State, Message, NodeId> {
  state: State = { vote: undefined, granted: [] }
  readonly env: Env
  readonly comparesNames: boolean

  constructor(env: Env, comparesNames: boolean) {
    this.env = env
    this.comparesNames = comparesNames
  }

  restore(vote: NodeId): void {
    this.state.vote = vote
  }

  start(): void {
    if (this.state.vote === undefined) this.env.setTimer('ask', 1, 2)
  }

  timeout(): void {
    if (this.state.vote !== undefined) return
    this.vote(this.env.self)
    for (const node of voters) if (node !== this.env.self) this.env.send(node, { type: 'ask' })
  }

  receive({ type }: Message, from: NodeId): void {
    const { state, env } = this
    if (type === 'yes') state.granted = [...new Set([...state.granted, from])].toSorted()
    else if (state.vote === undefined || (this.comparesNames && from < env.self)) {
      this.vote(from)
      env.send(from, { type: 'yes' })
    }
  }

  private vote(whom: NodeId): void {
    this.state.vote = whom
    this.env.persist(whom)
  }
}

const voters = ['a', 'b', 'c']

/** An election among three `Voter`s, in which at most one may get a majority. `bounds` limits the faults. */
function votes(
  bounds: System<Voter, Env>['bounds'] = {},
  { comparesNames = false, ...overrides }: Partial<System<Voter, Env>> & { comparesNames?: boolean } = {},
): System<Voter, Env> {
  return {
    nodes: voters,
    // The fields that hold sorted node names. Symmetry sorts them again after it has renamed the nodes.
    sets: ['granted'],
    make: (env) => new Voter(env, comparesNames),
    network: 'set',
    bounds,
    properties: [
      {
        kind: 'always',
        name: 'at most one has a majority',
        broken: ({ nodes }) => {
          const elected = nodes.filter(({ state }) => state.granted.length > 0).map(({ id }) => id)
          return elected.length > 1 ? `${elected.join(' and ')} have` : undefined
        },
      },
      {
        kind: 'sometimes',
        name: 'somebody has all votes',
        seen: ({ nodes }) => nodes.some(({ state }) => state.granted.length === 2),
      },
    ],
    ...overrides,
  }
}

describe('symmetry', () => {
  // Three nodes have six permutations.
  test.each([{}, { crashes: 1 }, { losses: 2 }])(
    'merges up to six states into one, with the same findings: %j',
    (bounds) => {
      const full = search(new ActorSpace(votes(bounds)), { stop: 'never' })
      const reduced = search(new ActorSpace(votes(bounds, { symmetric: true })), { stop: 'never' })
      const depthFirst = search(new ActorSpace(votes(bounds, { symmetric: true })), { stop: 'never', order: 'depth' })

      // A state that some permutations leave unchanged is merged with fewer than five others.
      expect(reduced.states).toBeLessThan(full.states / 4)
      expect(reduced.states).toBeGreaterThanOrEqual(full.states / 6)
      expect(reduced.depth).toBe(full.depth)
      expect(pathLengths(reduced)).toEqual(pathLengths(full))
      expect(depthFirst.states).toBe(reduced.states)
    },
  )

  test('is refused if a handler compares node names', () => {
    const run = (): unknown => search(new ActorSpace(votes({}, { comparesNames: true, symmetric: true })))

    expect(run).toThrow(NamesMatter)
  })

  test('is refused for Paxos, whose ballots contain server names', () => {
    const system = { ...paxosRegister({ clients: 1, servers: 3 }), symmetric: true }

    expect(() => search(new ActorSpace(system))).toThrow(NamesMatter)
  })
})

describe('irrelevant messages', () => {
  const isAskAfterVote: System<Voter, Env>['dead'] = ({ type }, _, { vote }) => type === 'ask' && vote !== undefined

  test('are pruned without losing any node state', () => {
    // With `prove`, the messages that `dead` selects are delivered anyway, and the search throws if one has an effect.
    const full = new ActorSpace(votes({ crashes: 1 }, { dead: isAskAfterVote, prove: true }))
    const pruned = new ActorSpace(votes({ crashes: 1 }, { dead: isAskAfterVote }))

    const fullReport = search(full)
    const prunedReport = search(pruned)

    expect(prunedReport.states).toBeLessThan(fullReport.states)
    // A situation is what the properties can see: the states of all nodes together, without the messages in flight.
    for (const counter of ['node states', 'situations']) {
      expect(pruned.statistics()[counter]).toBe(full.statistics()[counter])
    }
  })

  test('that have an effect are reported', () => {
    const system = votes({}, { dead: ({ type }) => type === 'yes', prove: true })

    expect(() => search(new ActorSpace(system))).toThrow(NotIrrelevant)
    expect(() => search(new ActorSpace(system))).toThrow('its delivery has an effect')
  })

  test('that become relevant again are reported', () => {
    const isDeadUntilGranted: System<Voter, Env>['dead'] = ({ type }, _, { vote, granted }) =>
      type === 'ask' && vote !== undefined && granted.length === 0
    const run = (): unknown => search(new ActorSpace(votes({}, { dead: isDeadUntilGranted, prove: true })))

    expect(run).toThrow('it became relevant again')
  })
})

describe('durable before sent', () => {
  test('holds messages until the sync, which keeps an election safe across a crash', () => {
    const space = new ActorSpace(votes({ crashes: 1 }))

    // First make sure that the model has crashes: list the events that are possible in the initial state.
    const events = new Set<string>()
    let state = new Int32Array(0)
    space.starts((start) => (state = start.slice()))
    space.successors(state, (_, event) => events.add(space.eventText(event)))
    expect([...events]).toEqual(voters.flatMap((id) => [`${id}: the timer ask fires`, `${id} crashes`]))

    const { findings } = search(space, { stop: 'never' })
    expect(findings.find(({ kind }) => kind === 'always')).toBe(undefined)
  })

  test('sending before the sync can elect two nodes', () => {
    const withoutWaiting = (env: Env): Env =>
      Object.assign(Object.create(env) as Env, { send: env.sendAhead.bind(env) })
    const comparesNames = false
    const system = votes({ crashes: 1 }, { make: (env) => new Voter(withoutWaiting(env), comparesNames) })

    const { findings } = search(new ActorSpace(system))

    expect(findings.find(({ kind }) => kind === 'always')?.path.map(({ event }) => event)).toEqual([
      'a: the timer ask fires',
      'b receives {"type":"ask"} from a',
      'a receives {"type":"yes"} from b',
      'b crashes',
      'b starts',
      'b: the timer ask fires',
      'c receives {"type":"ask"} from b',
      'b receives {"type":"yes"} from c',
    ])
  })
})

// Two servers may respond to the same put, and an ordered network delivers the second response too. Counting that one
// as a response to the client's next operation would report a false violation.
describe('a response enters the history when its client accepts it', () => {
  test.each([
    ['accepted', undefined],
    ['delivered', 'linearizable'],
  ] as const)('if %s responses count, the violated property is %s', (answerCounts, property) => {
    const system = paxosRegister({ clients: 2, servers: 3, network: 'ordered', answerCounts })
    const { findings } = search(new ActorSpace(system), { maxStates: 400_000 })

    expect(findings.find(({ kind }) => kind === 'always')?.property).toBe(property)
  })
})
