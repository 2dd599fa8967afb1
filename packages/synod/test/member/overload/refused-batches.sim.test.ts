import { expect, test } from 'vitest'
import { startLedByA } from '../../fixtures/member/slow-links.ts'

// Between distant members, a steady stream of small batches exceeds the 32 undecided slots of Multi-Paxos, so the
// leader refuses some. `startPut` submits a number, and its `outcome` later becomes the number's position in the log.

test("a member's writes keep their order and do not starve, although the leader refuses batches", () => {
  const { cluster, messageTypeOf } = startLedByA('multi-paxos', { links: { roundTrip: 200, megabits: 1000 } })
  let refusals = 0
  cluster.onFrame = (_from, _to, frame) => {
    if (messageTypeOf(frame) === 'refused') refusals++
    return true
  }

  const writers = cluster.members.map((id) => ({ id, puts: [] as { outcome?: unknown }[] }))
  for (let value = 0; value < 600; value++) {
    for (const { id, puts } of writers) cluster.act(id, () => puts.push(cluster.startPut(id, value)))
    cluster.run(2)
  }
  cluster.run(1500)

  expect(refusals).toBeGreaterThan(0)
  for (const { puts } of writers) {
    const positions = puts.map(({ outcome }) => outcome).filter((outcome) => typeof outcome === 'number')
    expect(positions).toHaveLength(puts.length)
    expect(positions).toEqual(positions.toSorted((a, b) => a - b))
  }
})
