import { assert, present } from '../../../src/core/index.ts'
import { electionTimeout } from '../engine-world.ts'
import {
  allMembersAccept,
  assertEventually,
  awaitApplied,
  awaitLeader,
  commit,
  hasApplied,
  others,
  range,
  running,
  type World,
} from '../suite-world.ts'

// The conformance suite's tests of a log engine's reads. The world itself checks that no completed read is stale.
//
// Commands and reads are numbered separately, so read 1 has nothing to do with command 1:
//
// - `world.propose(member, number)` offers a command to a member, and returns whether the member accepted it.
//   `commit(world, number)` proposes a command, and waits until all running members have applied it.
// - `world.read(member, number)` starts a read, and returns whether the member accepted it. `world.answered` has the
//   numbers of the reads that completed, and `world.dropped` of those that failed.

/** Each member in turn misses a decision, and then starts a read, which must include that decision. */
export function proveAllRead(world: World): void {
  for (const [i, reader] of running(world).entries()) {
    const sequence = 1 + i
    const rest = others(world, reader)

    world.partition([reader], rest)
    assert(world.propose(present(rest[0], 'another member'), sequence), 'another member must accept a command')
    awaitApplied(world, sequence, rest)

    world.heal()
    const isLagging = !hasApplied(world, reader, sequence)
    assert(isLagging && world.read(reader, sequence), `${reader} must accept a read while it lags`)
    assertEventually(world, 'the read must complete', () => world.answered.has(sequence))

    awaitApplied(world, sequence)
  }
}

/**
 * A leader that is cut off and replaced must not complete a read. There are two kinds of engine: in some only the
 * leader accepts commands and reads, and in others, such as PBFT, every member does (`allMembersAccept`).
 */
export function proveNoStaleRead(world: World): void {
  const old = awaitLeader(world)
  commit(world, 1)

  world.partition([old], others(world, old))
  const isReplaced = (): boolean => world.leader() !== undefined && world.leader() !== old
  // The old leader is cut off, but has not noticed yet.
  assert(world.engine(old).status.leading && world.read(old, 1), 'the old leader must accept the read')

  // If every member accepts commands, the engine may replace a leader only when a command is waiting. So provide one.
  if (allMembersAccept(world)) world.propose(present(others(world, old)[0], 'another member'), 2)
  assertEventually(world, 'the majority must elect a leader', isReplaced)
  // Let time pass, in which the old leader could wrongly complete read 1.
  world.run(10 * electionTimeout)
  assert(!world.answered.has(1), 'a deposed leader must not serve a read')

  // If only the leader serves, the read fails when it steps down. Otherwise the member keeps retrying the read.
  if (!allMembersAccept(world)) {
    assert(world.dropped.has(1), 'the read must be reported as failed')
    return
  }

  world.heal()
  assertEventually(world, 'the read must complete after the partition heals', () => world.answered.has(1))
}

/** A read at the leader completes and includes the command before it, even right after a change of leader. */
export function proveFreshReads(world: World): void {
  for (const sequence of range(1, 10)) {
    commit(world, sequence)
    const leader = awaitLeader(world)
    assert(world.read(leader, sequence), 'the leader must accept a read')
    assertEventually(world, 'the read must complete', () => world.answered.has(sequence))
    // After every third read, the leader steps down, so that the next read goes to a leader that was just elected.
    if (sequence % 3 === 0) world.engine(leader).resign()
  }
}
