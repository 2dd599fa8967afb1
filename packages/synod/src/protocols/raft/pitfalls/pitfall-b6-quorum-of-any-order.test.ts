import fc from 'fast-check'
import { expect, test } from 'vitest'
import { simpleMembership } from '../../../core/index.ts'
import { quorumReached } from '../log.ts'
import { initialState } from '../state.ts'

// Goal: the index that a quorum has reached does not depend on the order of the members (openraft#1802). Method:
// compare it with the definition, for random acknowledgements in random order. Their numbers of digits differ, which
// exposes a sort by text.
test('the index that a quorum has reached does not depend on the order of the members', () => {
  fc.assert(
    fc.property(
      fc.array(fc.integer({ min: 0, max: 2000 }), { minLength: 1, maxLength: 9 }),
      fc.infiniteStream(fc.nat()),
      (indexes, order) => {
        const keyed = indexes.map((index, i) => ({ id: `m${i}`, index, key: order.next().value ?? 0 }))
        const shuffled = keyed.toSorted((a, b) => a.key - b.key)
        const acknowledged = Object.fromEntries(shuffled.map(({ id, index }) => [id, index]))

        const state = initialState()
        state.memberships = [
          { index: 0, membership: { ...simpleMembership([]), voters: shuffled.map(({ id }) => id) } },
        ]

        const majority = Math.floor(indexes.length / 2) + 1
        const isOnMajority = (index: number): boolean => indexes.filter((other) => other >= index).length >= majority
        const expected = Math.max(0, ...indexes.filter(isOnMajority))

        expect(quorumReached(state, (voter) => acknowledged[voter])).toBe(expected)
      },
    ),
  )
})
