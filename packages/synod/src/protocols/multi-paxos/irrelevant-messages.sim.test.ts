import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { assert } from '../../core/index.ts'
import { randomWorld } from '../../../test/engine-suite/random-world.ts'
import { multiPaxosParts } from '../../../test/fixtures/multi-paxos/multi-paxos-parts.ts'
import { isIrrelevant, MultiPaxos, type Message, type MultiPaxosEnvironment, type MultiPaxosOptions } from './index.ts'

// Goal: a message for which `isIrrelevant` is true really has no effect, also with the snapshots, transfers and
// membership changes that the model checker leaves out. Method: in random runs, the handler is called with each such
// message, and must neither change the state nor use its environment. The message must also stay irrelevant after later
// events.

/** A member that makes these checks, and adds the types of the irrelevant messages that it has met to `found`. */
class CheckedMember extends MultiPaxos {
  private readonly effects: { times: number }
  private readonly irrelevant: { readonly message: Message; readonly from: string }[] = []
  private readonly found: Set<string>

  constructor(env: MultiPaxosEnvironment, options: MultiPaxosOptions, found: Set<string>) {
    // Count each access to a function of the environment as an effect.
    const effects = { times: 0 }
    const counted = new Proxy(env, {
      get: (target, name: keyof MultiPaxosEnvironment) => {
        if (typeof target[name] === 'function') effects.times++
        return target[name]
      },
    })
    super(counted, options)
    this.effects = effects
    this.found = found
  }

  override receive(message: Message, from: string): void {
    for (const earlier of this.irrelevant) {
      assert(isIrrelevant(earlier.message, earlier.from, this.state), `${earlier.message.type} stays irrelevant`)
    }
    if (!isIrrelevant(message, from, this.state)) return super.receive(message, from)

    const before = structuredClone(this.state)
    const effectsBefore = this.effects.times
    super.receive(message, from)
    assert(isDeepStrictEqual(this.state, before), `${message.type} does not change the state`)
    assert(this.effects.times === effectsBefore, `${message.type} does not use the environment`)

    this.found.add(message.type)
    // Each remembered message is checked again at every event, so keep only a few.
    if (this.irrelevant.length < 50) this.irrelevant.push({ message, from })
    return undefined
  }
}

test('in random runs, an irrelevant message has no effect and stays irrelevant', () => {
  const found = new Set<string>()
  const options = { electionTimeoutMin: 100, heartbeatInterval: 20, alpha: 4, maxMessageBytes: 300 }
  const parts = multiPaxosParts(options, (env, all) => new CheckedMember(env, all, found))

  // The checks prove something only if the runs have produced irrelevant messages.
  const types = ['promise', 'accepted', 'support', 'refused', 'handOver', 'chosen', 'installSnapshot']
  const missingTypes = (): string[] => types.filter((type) => !found.has(type))

  // Each call is one random run of a cluster. Every third run also changes the membership.
  for (let seed = 1; seed <= 150 && missingTypes().length > 0; seed++)
    randomWorld(parts, seed, { changes: seed % 3 === 0 })

  expect(missingTypes()).toEqual([])
})
