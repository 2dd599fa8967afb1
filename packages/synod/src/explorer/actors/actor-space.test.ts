import { describe, expect, test } from 'vitest'
import type { Environment, Protocol } from '../../core/index.ts'
import { search, type SearchReport } from '../search/search.ts'
import { ActorSpace } from './actor-space.ts'
import type { NetworkKind, System } from './system.ts'

// An `ActorSpace` is the set of states that the model checker can reach for some nodes and their network.
//
// Goal: every behavior of the network and of a power failure is either explored, or reported by `space.leftOut()`.
// Method: nodes that record the messages they receive.
//
// There are three kinds of network here: `set` merges identical messages in flight, `multiset` counts them, and
// `ordered` keeps a queue for each pair of nodes. With `sync: 'at once'`, records are durable without a separate event.
//
// Each event has a text, such as `b receives "hello" from a`. The options `before` and `excluded` select an event by a
// list of words that its text must contain. `before` is the prefix: the events with which every run begins.

type Env = Environment<string, number>
interface State {
  /** The messages that the node has received since its last start. */
  heard: string[]
  /** The last record that the node restored. Records count from 1. */
  kept: number
}

/** At its first start, node a sends all its words and persists one record for each. */
class Talker implements Protocol<State, string, number> {
  state: State = { heard: [], kept: 0 }
  readonly env: Env
  private readonly to: string
  private readonly words: readonly string[]

  constructor(env: Env, to: string, words: readonly string[]) {
    this.env = env
    this.to = to
    this.words = words
  }

  restore(number: number): void {
    this.state.kept = number
  }

  start(): void {
    if (this.env.self !== 'a' || this.state.kept > 0) return
    // `sendAhead` sends at once, without waiting for records to become durable.
    for (const word of this.words) this.env.sendAhead(this.to, word)
    for (const [i] of this.words.entries()) this.env.persist(i + 1)
  }

  timeout(): void {}

  receive(message: string): void {
    this.state.heard.push(message)
  }
}

/** A system of the nodes a and b, in which a sends `words` to the node `to`. */
function createSpace(
  to: string,
  words: readonly string[],
  overrides: Partial<System<Talker, Env>>,
): ActorSpace<Talker, Env, null> {
  return new ActorSpace({ nodes: ['a', 'b'], make: (env) => new Talker(env, to, words), network: 'set', ...overrides })
}

/** The events that lead to a violated invariant, or undefined if there is none. */
function counterexample({ findings }: SearchReport): readonly string[] | undefined {
  return findings.find(({ kind }) => kind === 'always')?.path.map(({ event }) => event)
}

/** The events that are possible in the initial state. */
function firstEvents(space: ActorSpace<Talker, Env, null>): string[] {
  const events: string[] = []
  // `starts` calls back with each initial state, and `successors` with each next state and the event that leads to it.
  space.starts((state) => space.successors(state.slice(), (_, event) => events.push(space.eventText(event))))
  return events
}

const heardOnce: System<Talker, Env>['properties'] = [
  {
    kind: 'always',
    name: 'nothing is heard twice',
    broken: ({ nodes }) => (nodes.some(({ state: { heard } }) => heard.length > 1) ? 'heard twice' : undefined),
  },
]

describe('a duplicate delivery', () => {
  test.each<NetworkKind>(['set', 'multiset', 'ordered'])(
    'is explored if the bounds allow it, with the network kind %s',
    (network) => {
      const space = createSpace('b', ['hello'], { network, bounds: { duplicates: 1 }, properties: heardOnce })

      expect(counterexample(search(space))).toEqual([
        'b receives "hello" from a, and not for the last time',
        'b receives "hello" from a',
      ])
      expect(space.leftOut()).not.toContain('messages that arrive twice')
    },
  )

  test('is an event at the receiver, like a normal delivery', () => {
    const space = createSpace('b', ['hello'], { bounds: { duplicates: 1 } })
    const actors: unknown[] = []

    space.starts((state) =>
      space.successors(state.slice(), (_, event) => {
        if (space.eventText(event).includes('receives')) actors.push(space.actor(event))
      }),
    )

    // One normal delivery, and one that leaves a duplicate in flight.
    expect(actors).toEqual(['b', 'b'])
  })

  test('is reported as excluded if the bounds do not allow it', () => {
    const space = createSpace('b', ['hello'], { properties: heardOnce })

    expect(counterexample(search(space))).toBe(undefined)
    expect(space.leftOut()).toContain('messages that arrive twice')
  })
})

describe('a power failure', () => {
  test.each<[NetworkKind, readonly string[]]>([
    ['set', ['hello', 'again']],
    ['multiset', ['hello', 'hello']],
    ['ordered', ['hello', 'again']],
  ])("loses a node's messages to itself, with the network kind %s", (network, words) => {
    // Only `restore` sets `kept`, so `kept > 0` shows that a has restarted. Such a node does not send its words again.
    const heardAfterwards: System<Talker, Env>['properties'] = [
      {
        kind: 'always',
        name: 'a node that was down hears nothing of before',
        broken: ({ nodes: [a] }) =>
          a?.up === true && a.state.kept > 0 && a.state.heard.length > 0 ? 'heard' : undefined,
      },
    ]
    const space = createSpace('a', words, { network, bounds: { crashes: 1 }, properties: heardAfterwards })

    expect(counterexample(search(space))).toBe(undefined)
  })

  test('may keep any prefix of the unsynced records', () => {
    const kept = new Set<number>()
    // This property is never satisfied. It only collects what the disk holds whenever a is down.
    const property = {
      kind: 'sometimes' as const,
      name: 'never',
      seen: ({ nodes: [a] }: { readonly nodes: readonly { readonly up: boolean; readonly state: State }[] }) => {
        if (a?.up === false) kept.add(a.state.kept)
        return false
      },
    }

    search(createSpace('b', ['one', 'two', 'three'], { bounds: { crashes: 1 }, properties: [property] }))

    expect([...kept].toSorted((a, b) => a - b)).toEqual([0, 1, 2, 3])
  })
})

test('bounds that overflow the budget are rejected', () => {
  // Each of these counters needs 17 bits, and all of them share 31.
  expect(() => createSpace('b', [], { bounds: { crashes: 2 ** 16, losses: 2 ** 16 } })).toThrow(RangeError)
})

describe('a search with a fixed prefix of events', () => {
  const words = ['hello', 'again']

  test('starts after the prefix, and reports other runs as excluded', () => {
    const whole = createSpace('b', words, { properties: heardOnce })
    const withPrefix = createSpace('b', words, { properties: heardOnce, before: [['b receives', 'again']] })

    expect(counterexample(search(whole))).toHaveLength(2)
    expect(counterexample(search(withPrefix))).toEqual(['b receives "hello" from a'])
    expect(withPrefix.leftOut()).toContain('runs that begin otherwise than: b receives … again')
    expect(whole.leftOut().join()).not.toContain('runs that begin')
  })

  test('repeats a step until no event matches, and may lose messages that the search could not', () => {
    // The prefix loses every message except "again", although the bounds allow no losses.
    const before = [{ each: ['is lost'], except: [['again']] }]
    const space = createSpace('b', ['hello', 'there', 'again'], { sync: 'at once', before })

    expect(firstEvents(space)).toEqual(['b receives "again" from a'])
    expect(space.leftOut()).toContain(
      'runs that begin otherwise than: every event that matches "is lost", except "again"',
    )
  })

  test('rejects an impossible prefix', () => {
    const space = createSpace('b', words, {
      before: [
        ['b receives', 'again'],
        ['b receives', 'again'],
      ],
    })

    expect(() => search(space)).toThrow('no possible event matches b receives … again')
  })
})

describe('an excluded event', () => {
  const excluded = [['b receives', 'hello'], ['a crashes']]

  test('never happens, and is reported', () => {
    const space = createSpace('b', ['hello', 'again'], { sync: 'at once', bounds: { crashes: 1, excluded } })

    expect(firstEvents(space)).toEqual(['b receives "again" from a', 'b crashes'])
    expect(space.leftOut()).toContain('these events: b receives … hello; a crashes')
  })

  test('may still be part of the prefix', () => {
    const before = [['b receives', 'hello']]
    const space = createSpace('b', ['hello', 'again'], { bounds: { excluded }, before, properties: heardOnce })

    expect(counterexample(search(space))).toEqual(['b receives "again" from a'])
  })
})
