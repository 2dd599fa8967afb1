import { describe, expect, test } from 'vitest'
import {
  counterexample,
  createSpace,
  heardOnce,
  type Talker,
  type TalkerEnv,
} from '../../../test/fixtures/explorer/talkers.ts'
import { search } from '../search/search.ts'
import type { ActorSpace } from './actor-space.ts'

// Goal: the options `before` and `excluded` restrict the runs of a search, and `space.leftOut()` says so. `before` is
// the prefix: the events with which every run begins. Both options select an event by a list of words that its text
// must contain.
//
// Method: node a sends some words to b. The invariant `heardOnce` is violated once b has received two of them. With
// `sync: 'at once'`, records are durable without a separate event.

/** The events that are possible in the initial state. */
function firstEvents(space: ActorSpace<Talker, TalkerEnv, null>): string[] {
  const events: string[] = []
  // `starts` calls back with each initial state, and `successors` with each next state and the event that leads to it.
  space.starts((state) => space.successors(state.slice(), (_, event) => events.push(space.eventText(event))))
  return events
}

describe('a search with a fixed prefix of events', () => {
  const aSends = ['hello', 'again']

  test('starts after the prefix, and reports other runs as excluded', () => {
    const whole = createSpace({ aSends, properties: heardOnce })
    const withPrefix = createSpace({ aSends, properties: heardOnce, before: [['b receives', 'again']] })

    expect(counterexample(search(whole))).toHaveLength(2)
    expect(counterexample(search(withPrefix))).toEqual(['b receives "hello" from a'])
    expect(withPrefix.leftOut()).toContain('runs that begin otherwise than: b receives … again')
    expect(whole.leftOut().join()).not.toContain('runs that begin')
  })

  test('repeats a step until no event matches, and may lose messages that the search could not', () => {
    // The prefix loses every message except "again", although the bounds allow no losses.
    const before = [{ each: ['is lost'], except: [['again']] }]
    const space = createSpace({ aSends: ['hello', 'there', 'again'], sync: 'at once', before })

    expect(firstEvents(space)).toEqual(['b receives "again" from a'])
    expect(space.leftOut()).toContain(
      'runs that begin otherwise than: every event that matches "is lost", except "again"',
    )
  })

  test('rejects an impossible prefix', () => {
    const delivery = ['b receives', 'again']
    const space = createSpace({ aSends, before: [delivery, delivery] })

    expect(() => search(space)).toThrow('no possible event matches b receives … again')
  })
})

describe('an excluded event', () => {
  const excluded = [['b receives', 'hello'], ['a crashes']]

  test('never happens, and is reported', () => {
    const space = createSpace({ aSends: ['hello', 'again'], sync: 'at once', bounds: { crashes: 1, excluded } })

    expect(firstEvents(space)).toEqual(['b receives "again" from a', 'b crashes'])
    expect(space.leftOut()).toContain('these events: b receives … hello; a crashes')
  })

  test('may still be part of the prefix', () => {
    const before = [['b receives', 'hello']]
    const space = createSpace({ aSends: ['hello', 'again'], bounds: { excluded }, before, properties: heardOnce })

    expect(counterexample(search(space))).toEqual(['b receives "again" from a'])
  })
})
