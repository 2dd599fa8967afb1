import { describe, expect, test } from 'vitest'
import { commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Each test plays the peers of member a. `campaign()` and `promise(from, reportedBySlot)` make it the leader.
// `accepted(from, slots, ballot, round)` delivers a response, where `round` is the number of the heartbeat that it
// answers. `read(id)` begins a read, and `readable` maps the ID of each confirmed read to the slot that it must see.

/** Delivers b's response to the leader's most recent round of heartbeats. */
function confirmLatestRound(member: OneMember): void {
  member.accepted('b', [], member.state.promised, member.state.round)
}

// Goal: reads never rely on a lease, which could outlive the leadership (unlike in "Paxos Made Live", §5.2). Method: a
// leader that was confirmed a moment ago gets another read, which must wait for a new round of heartbeats.
describe('pitfall C7: no leases', () => {
  test('each read needs a round of its own, however recently the leader was confirmed', () => {
    const member = new OneMember()
    member.campaign()
    member.promise('b')
    member.accepted('b', [1])

    member.paxos.read(1)
    confirmLatestRound(member)
    expect(member.readable.has(1)).toBe(true)

    member.paxos.read(2)
    expect(member.readable.has(2)).toBe(false)

    confirmLatestRound(member)
    expect(member.readable.has(2)).toBe(true)
  })
})

// Goal: a read waits until every value that phase 1 found is decided, because another leader may already have shown it
// to a client. Method: b reports a value in slot 2, and accepts that slot last. It responds to the read's round before
// that.
describe('pitfall D1: reads wait for what phase 1 reported', () => {
  test('no read is answered before all that phase 1 reported is decided', () => {
    const member = new OneMember()
    member.campaign()
    member.promise('b', { 2: { round: 0, id: 'c', value: commandOf('x') } })

    expect(member.paxos.read(1)).toBe(true)

    // The leader fills slot 1, which is a hole, and puts its own no-op in slot 3. b's responses claim the rounds 9 and
    // 10, which are later than any that the read can get. So only the undecided slot 2 can hold the read back.
    member.accepted('b', [1, 3], member.state.promised, 9)
    expect(member.readable.size).toBe(0)

    member.accepted('b', [2], member.state.promised, 9)
    member.accepted('b', [], member.state.promised, 10)

    // A no-op is decided as undefined.
    expect(member.decided).toEqual([undefined, 'x', undefined])
    expect(member.readable.get(1)).toBe(3)
  })
})

// Goal: a read is answered when a quorum has answered a round that began after it.
// Method: a leader whose followers answer an older round, then the newest one.
describe('pitfall D2: leadership is confirmed after the read arrives', () => {
  test('a response to an older round does not confirm a read', () => {
    const member = new OneMember()
    member.campaign()
    member.promise('b')
    member.accepted('b', [1], member.state.promised, 1)
    expect(member.state.decided).toBe(1)

    const roundBeforeRead = member.state.round
    expect(member.paxos.read(1)).toBe(true)

    member.accepted('b', [], member.state.promised, roundBeforeRead)
    expect(member.readable.size).toBe(0)

    confirmLatestRound(member)
    expect(member.readable.get(1)).toBe(1)
  })

  test('a read that only the new voters confirm must see every slot of the old voters', () => {
    // a is elected by five voters. `campaign` provides b's support, and a quorum needs c's too.
    const member = new OneMember(['a', 'b', 'c', 'd', 'e'], { alpha: 4 })
    member.campaign()
    member.receive('c', { type: 'support', round: 1, granted: true, promised: member.state.promised, decided: 0 })
    for (const peer of ['b', 'c']) member.promise(peer)
    for (const peer of ['b', 'c']) member.accepted(peer, [1])

    // a removes d and e in slot 2. A change takes effect α = 4 slots later, so the five old voters still decide the
    // slots up to 5.
    member.paxos.change([
      { type: 'remove', id: 'd' },
      { type: 'remove', id: 'e' },
    ])
    member.settle()
    for (const peer of ['b', 'c']) member.accepted(peer, [2])

    // A read arrives, and b responds to its round. a and b are a quorum of the new voters, but not of the old ones.
    member.paxos.read(1)
    confirmLatestRound(member)

    // Acceptances that were sent before the read now decide the slots 3 to 5. The new voters take over, so the read is
    // confirmed.
    for (const peer of ['c', 'd']) member.accepted(peer, [3, 4, 5])

    // Only slot 2 was decided when the read arrived. But c, d and e may have elected another leader by then, which may
    // have shown the slots up to 5 to a client.
    expect(member.readable.get(1)).toBe(5)
  })
})
