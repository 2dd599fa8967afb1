import { assert, present } from '../../../src/core/index.ts'
import { electionTimeout } from '../engine-world.ts'
import {
  appliedCommands,
  assertEventually,
  awaitLeader,
  commit,
  hasApplied,
  others,
  range,
  type World,
} from '../suite-world.ts'

// The conformance suite's tests that a member of a log engine gets its state back: from a peer's snapshot, from its own
// snapshot, or by a repair after its disk has lost records.
//
// A command is identified by its sequence number. `commit(world, number)` proposes a command, and waits until all
// running members have applied it. `range` includes both ends. `world.compact(id)` takes a snapshot on a member, and
// discards the log entries that it covers.

/** A follower misses entries that all its peers then discard, so it can catch up only by installing a snapshot. */
export function proveSnapshotCatchUp(world: World): void {
  const id = present(others(world, awaitLeader(world))[0], 'a follower')

  world.crash(id)
  for (const sequence of range(1, 30)) commit(world, sequence)
  for (const other of others(world, id)) world.compact(other)

  world.start(id)
  commit(world, 31)
  assert(world.installed > 0, 'a snapshot must be installed')
  assert(appliedCommands(world, id) === appliedCommands(world, awaitLeader(world)), "the state must match the leader's")
}

/** A member restarts with a snapshot, and with a log that overlaps the snapshot and continues after it. */
export function proveRestartFromSnapshot(world: World): void {
  for (const sequence of range(1, 10)) commit(world, sequence)
  const entriesKept = 2
  world.compact('a', entriesKept)
  for (const sequence of range(11, 15)) commit(world, sequence)

  world.crash('a')
  world.start('a')
  assert(world.engine('a').status.snapshot !== undefined, 'the snapshot must survive the restart')

  commit(world, 16)
  for (const sequence of range(1, 16)) assert(hasApplied(world, 'a', sequence), 'a restart must lose no command')
}

/** A member that has lost records neither leads nor serves reads, until it has got them back from its peers. */
export function proveRepair(world: World): void {
  for (const sequence of range(1, 10)) commit(world, sequence)
  const leader = awaitLeader(world)
  const id = present(others(world, leader)[0], 'a follower')
  const other = present(others(world, leader)[1], 'a follower')

  // The follower loses all records but its first three. `unreadable` has the positions that a start cannot read.
  world.crash(id)
  const { journal, unreadable } = world.member(id)
  for (const position of range(3, journal.length - 1)) unreadable.add(position)

  // With a second member down, the repair cannot complete.
  world.crash(other)
  world.start(id)
  world.run(20 * electionTimeout)

  assert(world.engine(id).status.repairing && !world.engine(id).status.leading, 'the member must be under repair')
  // `read` takes an ID for the read, and returns whether the member has accepted it.
  assert(!world.read(id, 1), 'a member under repair must reject reads')

  world.start(other)
  const isRepaired = (): boolean => !world.engine(id).status.repairing
  // A repair may need new decisions to complete, so keep the cluster busy while it lasts.
  for (const sequence of range(11, 40)) if (!isRepaired()) commit(world, sequence)
  assertEventually(world, 'the repair must complete', isRepaired)
  for (const sequence of range(1, 10)) assert(hasApplied(world, id, sequence), 'the repair must restore all commands')
}
