import { expect, test } from 'vitest'
import { echoSubject, planWithAttacks, type Message } from '../../../test/fixtures/simulator/echo-broadcast.ts'
import type { NodeId } from '../../core/index.ts'
import { simulate } from '../index.ts'

// Checks that each attack of a Byzantine node does what its description says. Node a runs the attack while it
// broadcasts the value 1000 among four nodes. An honest node a would send each peer one `send` and one `echo`.

const seeds = [1, 2, 3, 4]

interface Received extends Message {
  readonly receiver: NodeId
}

/** Runs the broadcast with this attack at a. Returns what the other nodes receive from a. No check may fail. */
function receivedFromA(attack: string, seed: number): Received[] {
  const received: Received[] = []
  const { violation } = simulate(echoSubject(), planWithAttacks({ a: attack }, seed), {
    log: (_at, receiver, _level, event, fields) => {
      const { from, message } = fields as { from?: NodeId; message: Message }
      if (event === 'receives' && from === 'a' && receiver !== 'a') received.push({ receiver, ...message })
    },
  })
  expect(violation).toBeUndefined()
  return received
}

/** What the others receive from an honest node a in one run. */
const honestMessages = ['b', 'c', 'd'].flatMap((receiver) => [
  { receiver, type: 'echo', value: 1000 },
  { receiver, type: 'send', value: 1000 },
])

test('a silent node sends nothing', () => {
  const received = seeds.flatMap((seed) => receivedFromA('silent', seed))

  expect(received).toEqual([])
})

test('a node that omits sends only some of its messages', () => {
  const received = seeds.flatMap((seed) => receivedFromA('omit', seed))

  for (const message of received) expect(honestMessages).toContainEqual(message)
  expect(received.length).toBeGreaterThan(0)
  expect(received.length).toBeLessThan(seeds.length * honestMessages.length)
})

test('a node that replays sends an old message again', () => {
  const runs = seeds.map((seed) => receivedFromA('replay', seed))

  const hasDuplicate = (received: Received[]): boolean => {
    const distinct = new Set(received.map(({ receiver, type, value }) => `${receiver} ${type} ${value}`))
    return distinct.size < received.length
  }
  expect(runs.some(hasDuplicate)).toBe(true)
})

test("a node that forges sends what the protocol's `forge` function returns", () => {
  const received = seeds.flatMap((seed) => receivedFromA('forge', seed))

  // This protocol's `forge` replaces the value with 0 or 1.
  const forged = received.filter(({ value }) => value === 0 || value === 1)
  expect(forged).not.toEqual([])
})

// In this attack, the node runs two instances with different inputs, and each of them talks to some of the peers.
test('a node with a twin sends each peer one of two values, consistently', () => {
  for (const seed of seeds) {
    const received = receivedFromA('twins', seed)

    const valuesAt = (id: NodeId) =>
      new Set(received.filter(({ receiver }) => receiver === id).map(({ value }) => value))
    const allValues = new Set(received.map(({ value }) => value))
    expect(received).toHaveLength(honestMessages.length)
    expect(allValues.size).toBe(2)
    for (const id of ['b', 'c', 'd']) expect(valuesAt(id).size).toBe(1)
  }
})

test('a node that reveals a value late sends it to only some peers, after the value that all get', () => {
  for (const seed of seeds) {
    const sends = receivedFromA('late', seed).filter(({ type }) => type === 'send')

    const firstValues = sends.slice(0, 3).map(({ value }) => value)
    const lateSends = sends.slice(3)
    expect(firstValues).toEqual([1000, 1000, 1000])
    expect(lateSends.map(({ value }) => value)).not.toContain(1000)
    expect([1, 2]).toContain(lateSends.length)
  }
})
