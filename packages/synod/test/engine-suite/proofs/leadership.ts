import { assert, present } from '../../../src/core/index.ts'
import { electionTimeout } from '../engine-world.ts'
import { awaitLeader, commit, others, range, type World } from '../suite-world.ts'

// The conformance suite's tests that a log engine's leader can transfer its leadership, or resign.
// `commit(world, number)` proposes a command with this number, and waits until all running members have applied it.

export function proveTransfer(world: World): void {
  for (const round of range(1, 4)) {
    commit(world, round)
    const leader = awaitLeader(world)
    const successor = present(others(world, leader)[round % 2], 'another member')

    assert(!world.engine(successor).transfer(leader), 'a follower must reject a transfer')
    assert(world.engine(leader).transfer(successor), 'the leader must accept the transfer')
    // No election would begin by itself within half an election timeout.
    const hasTakenOver = (): boolean => world.leader() === successor
    assert(world.until(hasTakenOver, electionTimeout / 2), `${successor} must take over immediately`)
  }
}

export function proveResignation(world: World): void {
  commit(world, 1)
  const leader = awaitLeader(world)
  const { term } = world.engine(leader).status

  world.engine(leader).resign()
  assert(!world.engine(leader).status.leading, 'the leader must step down')

  commit(world, 2)
  assert(world.engine(awaitLeader(world)).status.term > term, 'the next leader must have a higher term')
}
