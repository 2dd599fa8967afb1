import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  isJoint,
  membershipProblem,
  simpleMembership,
  type Membership,
  type MembershipStep,
  type NodeId,
} from '../../core/index.ts'
import { enterJoint, isImpossible, leaveJoint, simpleChange, type NextMembership } from './membership.ts'

// Two properties of membership changes, checked with random changes (Ongaro §4.1 and §4.3).
//
// A _simple_ change alters at most one voter. A _joint_ change may alter more: the cluster enters a joint membership,
// which needs majorities of both the new `voters` and the `outgoing` ones, and later leaves it. With `autoLeave`,
// the leader would leave it by itself. Each change returns the new membership, or a refusal for which `isImpossible` is
// true.

const names = ['a', 'b', 'c', 'd', 'e']
/** A step says what one member becomes. `contact` is its address, and a `joining` learner is to become a voter. */
const step: fc.Arbitrary<MembershipStep> = fc.oneof(
  fc.record({ id: fc.constantFrom(...names), become: fc.constant('voter'), contact: fc.constantFrom('1', '2') }),
  fc.record({
    id: fc.constantFrom(...names),
    become: fc.constant('learner'),
    contact: fc.constantFrom('1', '2'),
    joining: fc.boolean(),
  }),
  fc.record({ id: fc.constantFrom(...names), become: fc.constant('gone') }),
)
const steps = fc.array(step, { minLength: 1, maxLength: 8 })

/** Starts with one voter, and applies each step that is a valid simple change. */
function grown(growth: readonly MembershipStep[]): Membership {
  let membership = simpleMembership(['a'], { a: '1' })
  for (const single of growth) {
    const next = simpleChange(membership, [single])
    if (!isImpossible(next)) membership = next
  }
  return membership
}

test('a sequence of simple changes has the same result as one joint change', () => {
  fc.assert(
    fc.property(steps, steps, (growth, change) => {
      const start = grown(growth)
      let stepwise: NextMembership = start
      for (const single of change) if (!isImpossible(stepwise)) stepwise = simpleChange(stepwise, [single])
      // Skip sequences that leave no voter at some point.
      fc.pre(!isImpossible(stepwise))

      const autoLeave = true
      const joint = enterJoint(start, autoLeave, change)
      expect(isImpossible(joint)).toBe(false)
      expect(isImpossible(joint) ? joint : leaveJoint(joint)).toEqual(stepwise)
    }),
    { numRuns: 500 },
  )
})

test('every allowed change gives a valid membership, whose quorums intersect those of the previous one', () => {
  /** Every set of members that has a majority of the voters, and of the outgoing voters if there are any. */
  const quorums = ({ voters, outgoing }: Membership): NodeId[][] => {
    const all = [...new Set([...voters, ...outgoing])]
    const isQuorum = (some: NodeId[]): boolean =>
      [voters, outgoing].every(
        (half) => half.length === 0 || half.filter((id) => some.includes(id)).length * 2 > half.length,
      )
    // Bit i of `bits` says whether the subset has member i.
    const subsets = Array.from({ length: 2 ** all.length }, (_, bits) =>
      all.filter((_id, i) => ((bits >> i) & 1) === 1),
    )
    return subsets.filter(isQuorum)
  }

  const expectQuorumsIntersect = (before: Membership, after: Membership): void => {
    for (const quorum of quorums(before))
      for (const other of quorums(after)) expect(quorum.some((id) => other.includes(id))).toBe(true)
  }

  fc.assert(
    fc.property(steps, steps, fc.boolean(), (growth, change, autoLeave) => {
      // Try the same steps as a joint change, and as a single simple change.
      const start = grown(growth)
      const joint = enterJoint(start, autoLeave, change)
      const simple = simpleChange(start, change)
      for (const next of [joint, simple]) {
        if (isImpossible(next)) continue
        expect(membershipProblem(next)).toBeUndefined()
        expect(next.voters.length).toBeGreaterThan(0)
        expectQuorumsIntersect(start, next)
      }

      // Leaving the joint membership is a change too, and must always be allowed.
      if (isImpossible(joint)) return
      const left = leaveJoint(joint)
      expect(isImpossible(left) ? left.message : membershipProblem(left)).toBeUndefined()
      if (!isImpossible(left)) {
        expect(isJoint(left)).toBe(false)
        expectQuorumsIntersect(joint, left)
      }
    }),
    { numRuns: 300 },
  )
})
