import { assert, present } from '../../../src/core/index.ts'
import { electionTimeout } from '../engine-world.ts'
import {
  appliedCommands,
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

// The conformance suite's tests that a log engine decides the accepted commands in one order, and only with a quorum.
//
// A command is identified by its sequence number. `world.propose(member, number)` returns whether the member accepted
// it. `commit(world, number)` proposes a command, and waits until all running members have applied it.
// `appliedCommands` lists a member's applied commands as one text, so that two logs can be compared with `===`.
//
// In some engines only the leader accepts commands, and in others every member does. `proveAllAccept` and
// `proveMinorityReturns` run only for the second kind.

export function proveOneOrder(world: World): void {
  for (const sequence of range(1, 20)) commit(world, sequence)
  for (const id of world.members.keys())
    assert(appliedCommands(world, id) === appliedCommands(world, 'a'), 'log orders must match')
}

export function proveFollowersReject(world: World): void {
  const leader = awaitLeader(world)
  commit(world, 1)

  const rejected = 99
  for (const id of others(world, leader)) assert(!world.propose(id, rejected), `follower ${id} must reject proposals`)

  commit(world, 2)
  for (const id of world.members.keys())
    assert(!hasApplied(world, id, rejected), 'a rejected command must not be decided')
}

/**
 * Each member proposes a second command while its first is in flight. An engine may accept it or not, but must say
 * which.
 */
export function proveAllAccept(world: World): void {
  const ids = running(world)
  for (const [i, id] of ids.entries()) assert(world.propose(id, 1 + i), `${id} must accept a command`)
  // The first commands are numbered from 1, and the second ones from 101.
  const secondCommands = ids.map((id, i) => ({ sequence: 101 + i, isAccepted: world.propose(id, 101 + i) }))

  for (const sequence of range(1, ids.length)) awaitApplied(world, sequence)
  world.run(5 * electionTimeout)

  for (const { sequence, isAccepted } of secondCommands)
    assert(hasApplied(world, 'a', sequence) === isAccepted, 'exactly the accepted commands must be decided')
  for (const id of ids) assert(appliedCommands(world, id) === appliedCommands(world, 'a'), 'log orders must match')
}

export function proveSingleMember(world: World): void {
  for (const sequence of range(1, 5)) commit(world, sequence)

  world.crash('a')
  world.start('a')

  commit(world, 6)
  assert(
    range(1, 6).every((sequence) => hasApplied(world, 'a', sequence)),
    'a restart must lose no command',
  )
}

/** A leader that is cut off decides nothing and steps down, while the majority elects another. */
export function proveMinorityStalls(world: World): void {
  const leader = awaitLeader(world)
  commit(world, 1)

  world.partition([leader], others(world, leader))
  // Command 2 goes to the isolated leader, and command 3 to its successor. The former must apply neither.
  world.propose(leader, 2)
  assertEventually(world, 'a leader without a quorum must step down', () => !world.engine(leader).status.leading)

  assertEventually(world, 'the majority must elect a leader', () => world.leader() !== undefined)
  world.propose(awaitLeader(world), 3)
  world.run(10 * electionTimeout)
  assert(!hasApplied(world, leader, 2) && !hasApplied(world, leader, 3), 'a minority must not decide')

  world.heal()
  commit(world, 4)
  for (const id of world.members.keys())
    assert(appliedCommands(world, id) === appliedCommands(world, leader), 'log orders must match')
}

/** A command that a member accepts while it is cut off is not lost, but is decided once the partition heals. */
export function proveMinorityReturns(world: World): void {
  commit(world, 1)
  const leader = awaitLeader(world)
  const rest = others(world, leader)

  // Command 2 goes to the isolated leader, and command 3 to the majority.
  world.partition([leader], rest)
  assert(world.propose(leader, 2) && world.propose(present(rest[0], 'another member'), 3), 'both sides must accept')
  awaitApplied(world, 3, rest)
  world.run(10 * electionTimeout)
  assert(
    !hasApplied(world, leader, 3) && !running(world).some((id) => hasApplied(world, id, 2)),
    'a minority must not decide',
  )

  world.heal()
  awaitApplied(world, 2)
  for (const id of rest) assert(appliedCommands(world, id) === appliedCommands(world, leader), 'log orders must match')
}
