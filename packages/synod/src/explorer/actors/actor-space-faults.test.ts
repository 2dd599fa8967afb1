import { describe, expect, test } from 'vitest'
import {
  counterexample,
  createSpace,
  heardOnce,
  type TalkerProperties,
} from '../../../test/fixtures/explorer/talkers.ts'
import { search } from '../search/search.ts'
import type { NetworkKind } from './system.ts'

// Goal: the model checker either explores duplicates and power failures, or reports them in `space.leftOut()`. Method:
// node a sends some words, and persists the records 1, 2 and so on, one for each word. In a node's state, `heard` lists
// the messages that it has received since its last start, and `kept` is the last record that it restored from its disk.
//
// A _space_ has all states of that system. A `counterexample` lists the events that lead to a violated property, such
// as `heardOnce`, which says that no node receives a second message.
//
// There are three kinds of network here: `set` merges identical messages in flight, `multiset` counts them, and
// `ordered` keeps a queue for each pair of nodes.

describe('a duplicate delivery', () => {
  test.each<NetworkKind>(['set', 'multiset', 'ordered'])(
    'is explored if the bounds allow it, with the network kind %s',
    (network) => {
      const space = createSpace({ aSends: ['hello'], network, bounds: { duplicates: 1 }, properties: heardOnce })

      expect(counterexample(search(space))).toEqual([
        'b receives "hello" from a, and not for the last time',
        'b receives "hello" from a',
      ])
      expect(space.leftOut()).not.toContain('messages that arrive twice')
    },
  )

  test('is an event at the receiver, like a normal delivery', () => {
    const space = createSpace({ aSends: ['hello'], bounds: { duplicates: 1 } })
    const actors: unknown[] = []

    // Collect the node at which each possible first delivery happens.
    space.starts((state) =>
      space.successors(state.slice(), (_, event) => {
        if (space.eventText(event).includes('receives')) actors.push(space.actor(event))
      }),
    )

    // One normal delivery, and one that leaves a duplicate in flight.
    expect(actors).toEqual(['b', 'b'])
  })

  test('is reported as excluded if the bounds do not allow it', () => {
    const space = createSpace({ aSends: ['hello'], properties: heardOnce })

    expect(counterexample(search(space))).toBe(undefined)
    expect(space.leftOut()).toContain('messages that arrive twice')
  })
})

describe('a power failure', () => {
  test.each<{ network: NetworkKind; aSends: string[] }>([
    { network: 'set', aSends: ['hello', 'again'] },
    { network: 'multiset', aSends: ['hello', 'hello'] },
    { network: 'ordered', aSends: ['hello', 'again'] },
  ])("loses a node's messages to itself, with the network kind $network", ({ network, aSends }) => {
    // Node a sends the words to itself. `kept > 0` shows that it has restarted, and then it does not send them again.
    // So whatever it hears in that state would have survived the power failure.
    const heardAfterwards: TalkerProperties = [
      {
        kind: 'always',
        name: 'a node that was down hears nothing of before',
        broken: ({ nodes: [a] }) =>
          a?.up === true && a.state.kept > 0 && a.state.heard.length > 0 ? 'heard' : undefined,
      },
    ]
    const space = createSpace({ aSends, to: 'a', network, bounds: { crashes: 1 }, properties: heardAfterwards })

    expect(counterexample(search(space))).toBe(undefined)
  })

  test('may keep any prefix of the unsynced records', () => {
    const kept = new Set<number>()
    // This property is never satisfied. It only collects what the disk holds whenever a is down.
    const properties: TalkerProperties = [
      {
        kind: 'sometimes',
        name: 'never',
        seen: ({ nodes: [a] }) => {
          if (a?.up === false) kept.add(a.state.kept)
          return false
        },
      },
    ]

    search(createSpace({ aSends: ['one', 'two', 'three'], bounds: { crashes: 1 }, properties }))

    expect([...kept].toSorted((a, b) => a - b)).toEqual([0, 1, 2, 3])
  })
})

test('bounds that overflow the budget are rejected', () => {
  // A state packs its counters of faults, the budget, into 31 bits. These two would need 17 bits each.
  expect(() => createSpace({ aSends: [], bounds: { crashes: 2 ** 16, losses: 2 ** 16 } })).toThrow(RangeError)
})
