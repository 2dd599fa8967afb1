import { describe, expect, test } from 'vitest'
import { election } from '../../test/fixtures/explorer/election.ts'
import { ActorSpace } from './actors/actor-space.ts'
import { pingPong } from './models/ping-pong.ts'
import { abdRegister } from './models/register/attiya-bar-noy-dolev.ts'
import { paxosRegister } from './models/register/paxos-register.ts'
import { singleCopyRegister } from './models/register/single-copy.ts'
import type { SearchReport } from './search/search-run.ts'
import { search } from './search/search.ts'
import { searchWithSleepSets } from './search/sleep-sets.ts'
import type { Space } from './space.ts'

// Goal: sleep sets, which try only one order of events that commute, hide no finding. A finding is a path that violates
// an `always` property, or that satisfies a `sometimes` property. Method: search small models with and without sleep
// sets. In a search's report, `ends` counts the terminal states, and `generated` counts the transitions.

type CreateSpace = () => Space

function propertiesWithFinding({ findings }: SearchReport): string[] {
  return findings.map(({ property }) => property).toSorted()
}

describe('sleep sets reach the same states, terminal states and findings with fewer transitions', () => {
  const models: readonly (readonly [string, CreateSpace])[] = [
    ['Paxos', () => new ActorSpace(paxosRegister({ clients: 2, servers: 3 }))],
    ['ABD', () => new ActorSpace(abdRegister({ clients: 2, servers: 2 }))],
    ['ABD, messages in order', () => new ActorSpace(abdRegister({ clients: 2, servers: 2, network: 'ordered' }))],
    ['two single copies', () => new ActorSpace(singleCopyRegister({ clients: 2, servers: 2 }))],
    ['one single copy', () => new ActorSpace(singleCopyRegister({ clients: 3, servers: 1 }))],
    ['an election', () => new ActorSpace(election({ bounds: { crashes: 1, losses: 1 } }))],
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
    // A duplicating network records the last delivery in the state, so the order of deliveries always matters.
    // `independence` says which events commute. Without it, a search skips no order.
    const space = new ActorSpace(pingPong({ maxCount: 1, network: 'duplicating', lossy: false }))
    expect(space.independence).toBe(undefined)
  })
})
