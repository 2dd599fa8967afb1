import { describe, expect, test } from 'vitest'
import { commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'
import { present, simpleMembership } from '../../../core/index.ts'
import { electorateAt, membershipAt } from '../configuration.ts'

// A membership that is chosen in slot i governs the slots from i + α on. While both sets of voters matter, a membership
// has the new ones in `voters` and the old ones in `outgoing`. `electorateAt` returns the voters of a slot, and
// `membershipAt` the membership that a snapshot at that slot stores.
//
// `OneMember` is member a, and the test plays its peers. `campaign()` and `promise(from)` make it the leader, with a
// no-op in slot 1. `accepted(from, slots)` delivers a peer's response, and `settle()` the leader's own.

// Goal: a member that installs a snapshot needs at least the same voters for each later slot as one that has the log.
// Method: slot 10 holds a change, which governs the slots from 14 on. Snapshots are taken before, during and after
// that.
describe('pitfall C8: snapshots carry their membership', () => {
  const alpha = 4
  const before = simpleMembership(['a', 'b', 'c'])
  const after = simpleMembership(['c', 'd', 'e'])
  const memberships = [
    { index: 0, membership: before },
    { index: 10, membership: after },
  ]

  test.each([10, 11, 12, 13])(
    'a snapshot at slot %i, before the change takes effect, has both sets of voters',
    (index) => {
      const membership = membershipAt({ memberships, decided: index }, index, alpha)
      expect(membership).toMatchObject({ voters: after.voters, outgoing: before.voters })

      // For every later slot, a member that has only the snapshot must require the voters that the full log names.
      const installed = { memberships: [{ index, membership }], decided: index }
      for (let slot = index + 1; slot < 20; slot++) {
        const { voters, outgoing } = electorateAt(installed, slot, alpha)
        const needed = electorateAt({ memberships, decided: index }, slot, alpha).voters
        expect([voters, outgoing]).toContainEqual(needed)
      }
    },
  )

  test.each([
    { index: 9, expected: before },
    { index: 14, expected: after }, // The first slot of the new voters.
    { index: 20, expected: after },
  ])('a snapshot at slot $index has only one set of voters', ({ index, expected }) => {
    expect(membershipAt({ memberships, decided: index }, index, alpha)).toEqual(expected)
  })
})

// Goal: a membership chosen in slot i governs the slots from i + α on, and a leader never proposes so far ahead that it
// does not know a slot's voters. Method: check the voters of each slot, and a leader whose proposals stay undecided.
describe('pitfall C9: a change takes effect α slots later', () => {
  const alpha = 4

  test('the membership of slot i is in force from slot i + α on', () => {
    const memberships = [
      { index: 0, membership: simpleMembership(['a', 'b', 'c']) },
      { index: 10, membership: simpleMembership(['d']) },
    ]
    const votersAt = (slot: number): readonly string[] => electorateAt({ memberships, decided: 10 }, slot, alpha).voters

    for (const slot of [11, 12, 13]) expect(votersAt(slot)).toEqual(['a', 'b', 'c'])
    for (const slot of [14, 15]) expect(votersAt(slot)).toEqual(['d'])
  })

  test('a leader proposes at most α slots ahead of what is decided', () => {
    const member = new OneMember(['a', 'b', 'c'], { alpha })
    member.campaign()
    member.promise('b')
    const propose = (name: string): boolean => member.paxos.propose(present(commandOf(name).command, 'it is a command'))

    // The leader's no-op takes the first of the four slots.
    for (const name of ['v', 'w', 'x']) expect(propose(name)).toBe(true)
    for (const name of ['y', 'z']) expect(propose(name)).toBe(false)

    // Deciding slot 1 makes room for one more proposal.
    member.settle()
    member.accepted('b', [1])
    expect(propose('y')).toBe(true)
  })

  test('the leader fills slots with no-ops until a change takes effect, and the old voters decide those', () => {
    const member = new OneMember(['a', 'b'], { alpha })
    member.campaign()
    member.promise('b')
    member.accepted('b', [1])

    expect(member.paxos.change([{ type: 'remove', id: 'b' }])).toEqual({ index: 2 })

    // The removal in slot 2 needs b's own acceptance, so the leader's is not enough.
    member.settle()
    expect(member.state.decided).toBe(1)

    // The removal governs the slots from 2 + α = 6 on. The leader fills slots 3 to 5 with no-ops, which still need b.
    member.accepted('b', [2])
    expect(member.state.activeMembership.membership).toMatchObject({ voters: ['a'], outgoing: ['a', 'b'] })
    expect(member.state.decided).toBe(2)

    // Once b has accepted those no-ops, a decides the following slots by itself.
    member.accepted('b', [3, 4, 5])
    expect(member.state.decided).toBeGreaterThan(5)
    expect(member.state.activeMembership.membership).toMatchObject({ voters: ['a'], outgoing: [] })
  })
})
