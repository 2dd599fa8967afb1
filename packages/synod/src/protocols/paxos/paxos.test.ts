import { describe, expect, test } from 'vitest'
import { paxosWorld, value } from '../../../test/fixtures/paxos/paxos-script.ts'

// Goal: the documented behavior that the pitfall tests do not cover. Method: small, manually driven clusters.
// `paxosWorld('abc')` has one node for each letter. `ask(id, action)` calls a method of that node, `deliverAll(filter)`
// delivers the messages that pass the filter, and `decided` lists the decisions of all nodes.

describe('a fault-free decision takes the documented number of messages between nodes', () => {
  test.each([3, 4, 5, 7])('%i participants', (n) => {
    const countMessages = (acceptedTo: 'everybody' | 'proposer'): number => {
      const world = paxosWorld('abcdefg'.slice(0, n), { acceptedTo })
      world.ask('a', (proposer) => proposer.propose(value('x')))

      let messages = 0
      world.deliverAll(({ from, to }) => {
        if (from !== to) messages++
        return true
      })

      expect(world.decided).toHaveLength(n)
      return messages
    }

    // Prepare, promise and accept each take n - 1 messages. Then either every acceptor tells every other node, or the
    // acceptors tell the proposer, which tells the others.
    expect(countMessages('everybody')).toBe(3 * (n - 1) + n * (n - 1))
    expect(countMessages('proposer')).toBe(5 * (n - 1))
  })
})

test('quorums that might not intersect, or that exceed the cluster, are rejected', () => {
  expect(() => paxosWorld('abcd', { quorums: { prepare: 2, accept: 2 } })).toThrow(
    'every phase 1 quorum must intersect',
  )
  expect(() => paxosWorld('abc', { quorums: { prepare: 4, accept: 1 } })).toThrow('quorum sizes must be between')
})

test('a phase 2 quorum need not be a majority', () => {
  const world = paxosWorld('abcd', { quorums: { prepare: 3, accept: 2 } })

  // a and b get every message, c only the prepare, and d none.
  world.ask('a', (proposer) => proposer.propose(value('x')))
  world.deliverAll(({ to, message }) => to === 'a' || to === 'b' || (to === 'c' && message.type === 'prepare'))

  expect(world.decided.map(({ id }) => id)).toEqual(['a', 'b'])
})

test('a proposer without a value abandons its ballot if no acceptor reports one', () => {
  const world = paxosWorld('abc')
  // c hears of an acceptance that no acceptor really has. Its timer then starts a ballot to learn the outcome.
  const accepted = { type: 'accepted', ballot: { round: 1, id: 'b' }, value: value('x') } as const
  world.ask('c', (learner) => learner.receive(accepted, 'b'))

  world.fire('c', 'retry')
  world.deliverAll()

  expect(world.decided).toEqual([])
  expect(world.node('c').state.attempt).toBe(undefined)
  expect(world.timers('c')).toEqual([])
})

test('the chosen value is reported again after a restart', () => {
  const world = paxosWorld('a')
  world.ask('a', (proposer) => proposer.propose(value('x')))
  world.deliverAll()

  world.crash('a')
  world.start('a')

  expect(world.decided).toHaveLength(2)
})
