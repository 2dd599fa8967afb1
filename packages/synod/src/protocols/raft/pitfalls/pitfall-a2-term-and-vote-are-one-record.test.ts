import { expect, test } from 'vitest'
import { chaos } from '../../../../test/fixtures/raft/chaos.ts'
import type { Durable } from '../messages.ts'

// Goal: term and vote are written together, and every record restores both (hashicorp/raft#661). Method: after a random
// run with elections and crashes, check that once a record has a vote, all later records of that term repeat it.
test('every record repeats the vote of its term', () => {
  const { world } = chaos(5)

  let votesCast = 0
  const kinds = new Set<Durable['type']>()
  for (const { journal } of world.members.values()) {
    const votes = new Map<number, string>()
    for (const { type, currentTerm, votedFor } of journal) {
      kinds.add(type)
      const before = votes.get(currentTerm)
      if (before !== undefined) expect(votedFor).toBe(before)
      if (votedFor !== undefined) votes.set(currentTerm, votedFor)
    }
    votesCast += votes.size
  }

  // The run was not trivial.
  expect(votesCast).toBeGreaterThan(3)
  expect(kinds).toContain('entries')
})
