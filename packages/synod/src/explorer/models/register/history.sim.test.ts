import { describe, expect, test } from 'vitest'
import { ActorSpace } from '../../actors/actor-space.ts'
import { paxosRegister } from './paxos-register.ts'
import { search } from '../../search/search.ts'

// Two servers may respond to the same put, and an ordered network delivers the second response too. Counting that one
// as a response to the client's next operation would report a false violation of linearizability.

describe('a response enters the history when its client accepts it', () => {
  test.each([
    { answerCounts: 'accepted', property: undefined },
    { answerCounts: 'delivered', property: 'linearizable' },
  ] as const)('if $answerCounts responses count, the violated property is $property', ({ answerCounts, property }) => {
    const system = paxosRegister({ clients: 2, servers: 3, network: 'ordered', answerCounts })
    const { findings } = search(new ActorSpace(system), { maxStates: 400_000 })

    expect(findings.find(({ kind }) => kind === 'always')?.property).toBe(property)
  })
})
