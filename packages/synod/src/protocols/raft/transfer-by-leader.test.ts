import { describe, expect, test } from 'vitest'
import { World } from '../../../test/fixtures/raft/world.ts'

// The leader's side of a leadership transfer (Ongaro §3.10). `transfer(to)` returns whether a transfer has begun.
// Without an argument, the leader chooses the target.
//
// A `World` is a simulated cluster with an election timeout of 1000 ms. `run(ms)` lets time pass, and `deliver()` only
// delivers messages. `cut.add('a>b')` drops the messages from a to b.

describe('a leader that transfers its leadership', () => {
  test('rejects commands during the transfer, and accepts them again after it has timed out', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.partition(['a', 'c'], ['b'])

    expect(world.raft('a').transfer('b')).toBe(true)
    expect(world.propose('a', 1)).toBe(false)

    // The transfer times out after one election timeout.
    world.run(1001)
    expect(world.propose('a', 1)).toBe(true)
  })

  test('finds a successor between a quorum check and the next response', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.run(500)

    // Once per election timeout, the leader checks that a quorum has responded, and then forgets who has. No response
    // arrives after the check at one second, so the leader must choose a successor without a recent one.
    world.cut.add('b>a').add('c>a')
    world.run(550)

    expect(world.raft('a').transfer()).toBe(true)

    world.heal()
    world.run(200)
    expect(world.leader()).toBe('b')
  })

  test('does not tell the target to campaign until it has every entry', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.cut.add('a>b')
    world.propose('a', 1)
    world.deliver()

    world.raft('a').transfer('b')
    expect(world.sent('timeoutNow')).toEqual([])

    world.heal()
    world.run(900)
    expect(world.leader()).toBe('b')
  })

  test('refuses a target that is not another voter, and a follower refuses any target', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')

    expect(world.raft('a').transfer('x')).toBe(false)
    expect(world.raft('a').transfer('a')).toBe(false)
    expect(world.raft('b').transfer('c')).toBe(false)
    // A single member has nobody to hand over to.
    expect(new World({ members: ['a'] }).raft('a').transfer()).toBe(false)
  })
})
