import { expect, test } from 'vitest'
import {
  echoFaults,
  echoSubject,
  planWithAttacks,
  type Message,
} from '../../../test/fixtures/simulator/echo-broadcast.ts'
import type { ByzantineFaults, ByzantineSettings } from './byzantine.ts'
import { drawPlan, shrink, simulate } from '../index.ts'

// Checks how plans with Byzantine nodes are drawn, validated and shrunk. The protocol is an echo broadcast from node a,
// in which a node decides a value that a quorum has echoed. It tolerates f Byzantine nodes among 3f + 1.

test('twins break a quorum that is too small, and shrinking keeps enough nodes to tolerate them', () => {
  // With the attack `twins`, node a runs two instances with different inputs, each of which talks to some of the nodes.
  // If one echo is a quorum, those nodes decide different values.
  const plan = planWithAttacks({ a: 'twins' })
  const safe = echoSubject({ quorum: 3 })
  const unsafe = echoSubject({ quorum: 1 })

  expect(simulate(safe, plan).violation).toBeUndefined()
  expect(simulate(unsafe, plan).violation?.invariant).toBe('agreement')

  // Shrinking looks for the smallest plan that still fails. One Byzantine node is tolerated only among four or more.
  const shrunk = shrink(unsafe, plan, 'agreement')
  expect(shrunk?.plan.nodes).toEqual(['a', 'b', 'c', 'd'])
})

/** Draws 50 plans. Returns the cluster size of each, and the attacks of its Byzantine nodes. */
function drawClusters(byzantine: ByzantineFaults<Message>): { size: number; attacks: string[] }[] {
  return Array.from({ length: 50 }, (_, seed) => {
    const { nodes, settings } = drawPlan(echoSubject({ byzantine }), seed, { duration: 1 })
    return { size: nodes.length, attacks: Object.values((settings as ByzantineSettings).byzantine) }
  })
}

test.each([
  { title: 'every attack', byzantine: echoFaults, expected: ['forge', 'late', 'omit', 'replay', 'silent', 'twins'] },
  {
    title: 'every attack but `forge` if the protocol has no `forge` function',
    byzantine: { tolerates: echoFaults.tolerates },
    expected: ['late', 'omit', 'replay', 'silent', 'twins'],
  },
])('seeds choose no more Byzantine nodes than are tolerated, and $title', ({ byzantine, expected }) => {
  const clusters = drawClusters(byzantine)

  for (const { size, attacks } of clusters) expect(attacks.length).toBeLessThanOrEqual(byzantine.tolerates(size))
  const allAttacks = new Set(clusters.flatMap(({ attacks }) => attacks))
  expect(allAttacks).toEqual(new Set(expected))
})

test('`tolerates` must return an integer', () => {
  expect(() => drawClusters({ tolerates: () => 0.5 })).toThrow(/tolerates\(\d\) must return an integer/)
})

test.each([{ a: 'rude' }, null, undefined, 'a'])('the invalid attack settings %j are reported', (attacks) => {
  const { violation } = simulate(echoSubject(), planWithAttacks(attacks))

  expect(violation?.message).toBe(
    'settings.byzantine must map node names to one of the attacks silent, omit, replay, twins, late, forge',
  )
})
