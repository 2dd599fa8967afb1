import { describe, expect, test } from 'vitest'
import { ActorSpace } from '../../actors/actor-space.ts'
import { paxosRegister } from './paxos-register.ts'
import { search } from '../../search/search.ts'

// The model is a register that servers replicate with Paxos. The model checker keeps a _history_ of the clients'
// requests and responses, and checks that it is linearizable.
//
// Two servers may respond to the same put, and an ordered network delivers the second response too. The client ignores
// that one. If the history counted every `delivered` response, it would take it for the response to the client's next
// operation, and report a false violation. So it counts only those that the client has `accepted`.

describe('a response enters the history when its client accepts it', () => {
  test.each([
    { answerCounts: 'accepted', property: undefined },
    { answerCounts: 'delivered', property: 'linearizable' },
  ] as const)('if $answerCounts responses count, the violated property is $property', ({ answerCounts, property }) => {
    const system = paxosRegister({ clients: 2, servers: 3, network: 'ordered', answerCounts })
    const { findings } = search(new ActorSpace(system), { maxStates: 400_000 })

    // A finding of the kind `always` is a violated invariant.
    expect(findings.find(({ kind }) => kind === 'always')?.property).toBe(property)
  })
})
