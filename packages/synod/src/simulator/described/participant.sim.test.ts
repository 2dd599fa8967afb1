import { describe, expect, test } from 'vitest'
import {
  Forgetful,
  gossip,
  Gossip,
  isDurable,
  isRemembered,
  startCluster,
  type GossipSubject,
} from '../../../test/fixtures/simulator/gossip.ts'
import { drawPlan, simulate } from '../index.ts'

// Checks that a participant, which is a node of a user's protocol, sends a message only once its records are durable.
//
// In the protocol `Gossip`, a client tells a node to `say` a word. The node persists the word, adds it to `spoken`, and
// broadcasts it. Two invariants require that a word which any node has `heard` is in its speaker's current state
// (`isRemembered`) and durable state (`isDurable`). The variant `Forgetful` restores nothing at a restart.

/**
 * Runs random plans with faults for the seeds from 1 to `seeds`, and returns the name of the first invariant that
 * fails.
 */
function firstViolation(subject: GossipSubject, { seeds }: { seeds: number }): string | undefined {
  for (let seed = 1; seed <= seeds; seed++) {
    const { violation } = simulate(subject, drawPlan(subject, seed, { duration: 3000 }))
    if (violation !== undefined) return violation.invariant
  }
  return undefined
}

describe("a participant's message", () => {
  test('is durable before it is sent, under every fault that the subject allows', () => {
    expect(firstViolation(gossip(), { seeds: 30 })).toBe(undefined)
  })

  test('causes a violation if it is sent earlier', () => {
    class Hasty extends Gossip {
      override broadcast(text: string): void {
        for (const id of this.nodes) this.env.sendAhead(id, { text })
      }
    }

    expect(firstViolation(gossip(Hasty), { seeds: 60 })).toBe(isDurable.name)
  })

  test('causes a violation if a restart forgets it', () => {
    const subject = gossip(Forgetful, { invariants: [isRemembered] })

    expect(firstViolation(subject, { seeds: 60 })).toBe(isRemembered.name)
  })

  // A node's `durable` state is what its `restore` method makes of the synced records.
  test('is missing from the durable state if a recovery would not restore it', () => {
    const subject = gossip(Forgetful, { invariants: [isDurable] })

    expect(firstViolation(subject, { seeds: 60 })).toBe(isDurable.name)
  })

  test("becomes durable with its own sync, not with an earlier record's", () => {
    const { world, ask, node } = startCluster(gossip())
    world.node('a').disk.faults.syncTime = 20
    const durableWords = () => node('a')?.durable.spoken

    // The first sync runs from 0 to 20 ms, and the second from 20 to 40. The durable state is read at 5, 23 and 43 ms.
    ask('a', { say: 'one' })
    world.run(5)
    expect(durableWords()).toEqual([])

    ask('a', { say: 'two' })
    world.run(18)
    expect(durableWords()).toEqual(['one'])

    world.run(20)
    expect(durableWords()).toEqual(['one', 'two'])
  })

  test('reaches the sender and all others, over links that connect automatically', () => {
    const { world, ask, stateOf } = startCluster(gossip())

    const outcome = ask('a', { say: 'hello' })
    world.run(50)

    expect(outcome).toBe('ok')
    for (const id of ['a', 'b', 'c']) expect(stateOf(id).heard).toContainEqual(['a', 'hello'])
  })
})

test('a participant sends nothing until its full disk has free space again', () => {
  const { world, ask, stateOf } = startCluster(gossip())
  world.node('a').disk.faults.capacity = 1
  // These words need more space than the journal has allocated in advance.
  const words = Array.from({ length: 40 }, (_, i) => `${i} ${'x'.repeat(4000)}`)

  for (const word of words) {
    ask('a', { say: word })
    world.run(20)
  }
  expect(stateOf('b').heard).not.toContainEqual(['a', words.at(-1)])

  world.node('a').disk.faults.capacity = undefined
  world.run(3000)
  expect(stateOf('b').heard).toContainEqual(['a', words.at(-1)])
  expect(world.node('a').halted).toBe(undefined)
})
