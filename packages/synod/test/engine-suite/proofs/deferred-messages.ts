import { assert, present, type Milliseconds, type NodeId } from '../../../src/core/index.ts'
import { electionTimeout } from '../engine-world.ts'
import {
  assertEventually,
  awaitLeader,
  commit,
  hasApplied,
  newNodeId,
  others,
  range,
  requestChange,
  type World,
} from '../suite-world.ts'

// The conformance suite's tests of deferrable messages. When a leader has decided a command, it notifies the followers.
// An engine may mark such a notification as deferrable if no client is waiting at that follower, and a real member then
// delays it.
//
// Each `prove…` function is one test. It identifies commands and reads by numbers.
// `commit(world, number)` proposes a command, and waits until all running members have applied it.

/** "At once" means within this time, which is too short to wait for the next heartbeat. */
const promptly = electionTimeout / 20

/** Starts a new recording. Returns a test for whether a member has been sent a deferrable message since. */
function watchDeferrable(world: World): (receiver: NodeId) => boolean {
  // `news` lists the receivers of all deferrable messages.
  world.news.length = 0
  return (receiver) => world.news.includes(receiver)
}

/** A real member delays deferrable messages, so a message for which a client waits must not be deferrable. */
export function proveDeferredNotifications(world: World): void {
  const leader = awaitLeader(world)
  commit(world, 1)
  world.run(electionTimeout)
  const followers = others(world, leader)
  const waiting = present(followers[0], 'a follower')
  const other = present(followers[1], 'a second follower')

  // The leader proposes a command that the follower `waiting` has forwarded, so the client waits at that follower.
  const wasDeferredForForwarded = watchDeferrable(world)
  const asked = world.now
  const forwarded = 2
  const commandBytes = 1
  assert(world.propose(leader, forwarded, commandBytes, waiting), 'the leader must accept a forwarded command')
  assertEventually(world, 'the forwarding member must learn the decision', () => hasApplied(world, waiting, forwarded))
  assert(world.now - asked < promptly, 'the decision must not wait for a heartbeat')
  assert(
    !wasDeferredForForwarded(waiting) && wasDeferredForForwarded(other),
    'only the other follower may be notified late',
  )

  // No client waits at any follower for the leader's own command.
  const wasDeferredForOwn = watchDeferrable(world)
  commit(world, 3)
  assert(
    wasDeferredForOwn(waiting) && wasDeferredForOwn(other),
    "notifications about the leader's own command must be deferrable",
  )
}

/** A delay of deferrable messages that is effectively forever, so that a proof fails if anything waits for one. */
export const newsDelay: Milliseconds = 100 * electionTimeout

/**
 * Ten times, brings the world into a state in which only the leader knows of the latest decision, and yields that
 * command's sequence number. Each round waits a little longer, to reach another point between two heartbeats. The world
 * must delay deferrable messages by `newsDelay`, so that the followers are not notified.
 */
function* unannouncedDecisions(world: World): Generator<number> {
  for (const round of range(1, 10)) {
    // Begin with all members up to date. Each round has its own hundred of command numbers.
    const announced = 100 * round
    commit(world, announced)
    world.run(electionTimeout + (round * electionTimeout) / 50)

    // Run only until the leader has applied the next command.
    const leader = awaitLeader(world)
    const unannounced = announced + round
    assert(world.propose(leader, unannounced), 'the leader must accept the command')
    assertEventually(world, 'the command must be decided', () => hasApplied(world, leader, unannounced))
    yield unannounced
  }
}

/**
 * A leadership transfer must finish within an eighth of an election timeout, even if the successor has not been told of
 * the latest decision.
 */
export function proveTransferIsNotDeferred(world: World): void {
  let round = 0
  for (const unannounced of unannouncedDecisions(world)) {
    round++
    const leader = awaitLeader(world)
    const successor = present(others(world, leader)[0], 'a follower')

    // In every other round, a further command is in flight during the transfer.
    if (round % 2 === 0) assert(world.propose(leader, unannounced + 1), 'the leader must accept a second command')
    assert(world.engine(leader).transfer(successor), 'the leader must accept the transfer')
    const hasTakenOver = (): boolean => world.leader() === successor && hasApplied(world, successor, unannounced)
    assert(world.until(hasTakenOver, electionTimeout / 8), `${successor} must take over immediately`)
  }
}

/**
 * A member can serve a read only after it has applied the leader's read index. The leader does not know for which
 * member it confirms a read, so a read must make it announce its decisions to all members at once, including learners.
 */
export function proveReadsAreNotDeferred(world: World): void {
  const learner = newNodeId(world)
  commit(world, 1)
  world.add(learner)
  requestChange(world, 'addLearner', learner)

  world.start(learner)
  for (const unannounced of unannouncedDecisions(world)) {
    const asked = world.now
    // The read gets the command's number, which appears in `world.answered` once the read has completed.
    assert(world.read(awaitLeader(world), unannounced), 'the leader must accept a read')
    const all = [...world.members.keys()]
    assertEventually(
      world,
      'every member must reach the read index',
      () => world.answered.has(unannounced) && all.every((id) => hasApplied(world, id, unannounced)),
    )
    assert(world.now - asked < promptly, 'the read must not wait for a heartbeat')
  }
}
