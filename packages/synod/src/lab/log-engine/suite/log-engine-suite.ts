import { assert, present } from '../../../core/index.ts'
import { electionTimeout, EngineWorld, type EngineWorldOptions, type LogEngineParts } from './engine-world.ts'
import { membershipClaims } from './membership-claims.ts'
import {
  allMembersAccept,
  appliedCommands,
  awaitApplied,
  awaitLeader,
  commit,
  hasApplied,
  names,
  newNodeId,
  others,
  proposerOf,
  range,
  requestChange,
  running,
  type Claim,
  type LogEngineSuiteOptions,
  type World,
} from './suite-world.ts'

export type { Claim, LogEngineSuiteOptions } from './suite-world.ts'

// The conformance suite for log engines. `logEngineClaims` lists the claims, and each has a function below that proves
// it in a fresh `EngineWorld`, which is a small simulated cluster. These terms and calls appear throughout:
//
// - A command is identified by its sequence number, and a read by a number too. `world.propose(member, number)` and
//   `world.read(member, number)` return whether the member accepted the request.
// - `commit(world, number)` proposes a command, and waits until all running members have applied it.
// - `world.until(condition)` runs the world until the condition holds, and returns false on timeout.
// - `world.answered` has the reads that completed, and `world.dropped` those that failed. The world itself checks that
//   no read is stale, and that the engine's invariants hold after every event.
// - When the leader has decided a command, it notifies the followers. An engine may mark such a notification as
//   deferrable if no client is waiting at that follower, and a real member then delays it. The names of the claims call
//   a deferrable message "news", and `world.news` lists the receivers of those sent so far.

/** Returns the conformance tests for a log engine. Register each `Claim` as a test with any test runner. */
export function logEngineClaims<State, Message, Durable, Node>(
  parts: LogEngineParts<State, Message, Durable, Node>,
  suite: LogEngineSuiteOptions = {},
): readonly Claim[] {
  const { size = 3, takesCommands = 'leader', crashStride = 1 } = suite
  // Two names are reserved for joining members.
  if (!Number.isInteger(size) || size < 3 || size > names.length - 2)
    throw new RangeError(`the log-engine suite needs 3 to ${names.length - 2} members, not ${size}`)
  if (!Number.isInteger(crashStride) || crashStride < 1)
    throw new RangeError(`crashStride must be a positive integer, not ${crashStride}`)

  const startWorld = (options: Partial<EngineWorldOptions> = {}): World => {
    const world = new EngineWorld(parts, { members: names.slice(0, size).split(''), ...options })
    world.startAll()
    return Object.assign(world, { suite })
  }

  return [
    {
      name: 'a leader is elected, and what it proposes is decided by all in one order',
      prove: () => proveOneOrder(startWorld()),
    },
    {
      name: 'a member that does not lead refuses, and what is refused is never decided',
      prove: () => proveFollowersReject(startWorld()),
    },
    {
      name: 'a cluster of one decides by itself',
      prove: () => proveSingleMember(startWorld({ members: ['a'] })),
    },
    {
      name: 'a minority decides nothing, and a leader cut off from its quorum goes',
      prove: () => proveMinorityStalls(startWorld()),
    },
    { name: 'a leader that was replaced answers no read', prove: () => proveNoStaleRead(startWorld()) },
    { name: 'a read is answered with what was decided when it was asked', prove: () => proveFreshReads(startWorld()) },
    {
      name: 'a crash after any event loses nothing that was decided',
      prove: () => proveCrashSafety(startWorld, crashStride),
    },
    {
      name: 'a loss of power at all members at once loses nothing that was decided',
      prove: () => proveBlackoutSafety(startWorld()),
    },
    {
      name: 'a member that lags behind what is compacted is caught up by a snapshot',
      prove: () => proveSnapshotCatchUp(startWorld()),
    },
    { name: 'a member starts again from its snapshot', prove: () => proveRestartFromSnapshot(startWorld()) },
    {
      name: 'what is decided is told at once where a client waits, and is news elsewhere',
      prove: () => proveDeferredNotifications(startWorld()),
    },
    { name: 'no hand-over waits for news', prove: () => proveTransferIsNotDeferred(startWorld({ newsDelay })) },
    {
      name: "no read waits for news, a learner's neither",
      prove: () => proveReadsAreNotDeferred(startWorld({ newsDelay })),
    },
    { name: 'leadership is handed to whom it is meant for', prove: () => proveTransfer(startWorld()) },
    {
      name: 'a leader that resigns leads no more, and another one is elected',
      prove: () => proveResignation(startWorld()),
    },
    ...membershipClaims(startWorld),
    {
      name: 'a member that has lost records serves nothing until its peers have made it whole',
      prove: () => proveRepair(startWorld()),
    },
    ...(takesCommands === 'leader' ? [] : claimsOfEveryMember(startWorld)),
  ]
}

/** The additional claims for an engine in which every member accepts commands and reads. */
function claimsOfEveryMember(startWorld: () => World): readonly Claim[] {
  return [
    {
      name: 'every member takes commands, and what is refused is never decided',
      prove: () => proveAllAccept(startWorld()),
    },
    {
      name: 'every member answers reads with what was decided when they were asked',
      prove: () => proveAllRead(startWorld()),
    },
    {
      name: 'a minority decides nothing, and what it has taken is decided once it is back',
      prove: () => proveMinorityReturns(startWorld()),
    },
  ]
}

// The proofs

/** "At once" means within this time, which is too short to wait for the next heartbeat. */
const promptly = electionTimeout / 20

function proveOneOrder(world: World): void {
  for (const sequence of range(1, 20)) commit(world, sequence)
  for (const id of world.members.keys())
    assert(appliedCommands(world, id) === appliedCommands(world, 'a'), 'log orders must match')
}

function proveFollowersReject(world: World): void {
  const leader = awaitLeader(world)
  commit(world, 1)

  for (const id of others(world, leader)) assert(!world.propose(id, 99), `follower ${id} must reject proposals`)

  commit(world, 2)
  for (const id of world.members.keys()) assert(!hasApplied(world, id, 99), 'a rejected command must not be decided')
}

/**
 * Each member proposes a second command while its first is in flight. An engine may accept it or not, but must say
 * which.
 */
function proveAllAccept(world: World): void {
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

/** Each member in turn misses a decision, and then starts a read, which must include that decision. */
function proveAllRead(world: World): void {
  for (const [i, reader] of running(world).entries()) {
    const sequence = 1 + i
    const rest = others(world, reader)

    world.partition([reader], rest)
    assert(world.propose(present(rest[0], 'another member'), sequence), 'another member must accept a command')
    awaitApplied(world, sequence, rest)

    world.heal()
    assert(
      !hasApplied(world, reader, sequence) && world.read(reader, sequence),
      `${reader} must accept a read while it lags`,
    )
    assert(
      world.until(() => world.answered.has(sequence)),
      'the read must complete',
    )

    awaitApplied(world, sequence)
  }
}

/** A real member delays deferrable messages, so a message for which a client waits must not be deferrable. */
function proveDeferredNotifications(world: World): void {
  const leader = awaitLeader(world)
  commit(world, 1)
  world.run(electionTimeout)
  const followers = others(world, leader)
  const waiting = present(followers[0], 'a follower')
  const other = present(followers[1], 'a second follower')

  // The leader proposes a command that the follower `waiting` has forwarded, so the client waits at that follower.
  // Forget the news so far, to see only what this command causes.
  world.news.length = 0
  const asked = world.now
  const commandBytes = 1
  assert(world.propose(leader, 2, commandBytes, waiting), 'the leader must accept a forwarded command')
  assert(
    world.until(() => hasApplied(world, waiting, 2)),
    'the forwarding member must learn the decision',
  )
  assert(world.now - asked < promptly, 'the decision must not wait for a heartbeat')
  assert(!world.news.includes(waiting) && world.news.includes(other), 'only the other follower may be notified late')

  // No client waits at any follower for the leader's own command.
  world.news.length = 0
  commit(world, 3)
  assert(
    world.news.includes(waiting) && world.news.includes(other),
    "notifications about the leader's own command must be deferrable",
  )
}

/** A delay of deferrable messages that is effectively forever, so that a proof fails if anything waits for one. */
const newsDelay = 100 * electionTimeout

/**
 * Ten times, brings the world into a state in which only the leader knows of the latest decision, and yields that
 * command's sequence number. Each round waits a little longer, to reach another point between two heartbeats.
 */
function* unannouncedDecisions(world: World): Generator<number> {
  for (const round of range(1, 10)) {
    commit(world, 100 * round)
    world.run(electionTimeout + (round * electionTimeout) / 50)
    const leader = awaitLeader(world)
    // The numbers are 101, 202, 303 and so on.
    const unannounced = 100 * round + round
    assert(world.propose(leader, unannounced), 'the leader must accept the command')
    assert(
      world.until(() => hasApplied(world, leader, unannounced)),
      'the command must be decided',
    )
    yield unannounced
  }
}

function proveTransferIsNotDeferred(world: World): void {
  let round = 0
  for (const unannounced of unannouncedDecisions(world)) {
    round++
    const leader = awaitLeader(world)
    const successor = present(others(world, leader)[0], 'a follower')

    // In every other round, a further command is in flight during the transfer.
    if (round % 2 === 0) assert(world.propose(leader, unannounced + 1), 'the leader must accept a second command')
    assert(world.engine(leader).transfer(successor), 'the leader must accept the transfer')
    assert(
      world.until(() => world.leader() === successor && hasApplied(world, successor, unannounced), electionTimeout / 8),
      `${successor} must take over immediately`,
    )
  }
}

/**
 * A member can serve a read only after it has applied the leader's read index. The leader does not know for which
 * member it confirms a read, so a read must make it announce its decisions to all members at once, including learners.
 */
function proveReadsAreNotDeferred(world: World): void {
  const learner = newNodeId(world)
  commit(world, 1)
  world.add(learner)
  requestChange(world, 'addLearner', learner)

  world.start(learner)
  for (const unannounced of unannouncedDecisions(world)) {
    const asked = world.now
    assert(world.read(awaitLeader(world), unannounced), 'the leader must accept a read')
    const all = [...world.members.keys()]
    assert(
      world.until(() => world.answered.has(unannounced) && all.every((id) => hasApplied(world, id, unannounced))),
      'every member must reach the read index',
    )
    assert(world.now - asked < promptly, 'the read must not wait for a heartbeat')
  }
}

function proveSingleMember(world: World): void {
  for (const sequence of range(1, 5)) commit(world, sequence)

  world.crash('a')
  world.start('a')

  commit(world, 6)
  assert(
    range(1, 6).every((sequence) => hasApplied(world, 'a', sequence)),
    'a restart must lose no command',
  )
}

function proveMinorityStalls(world: World): void {
  const leader = awaitLeader(world)
  commit(world, 1)

  world.partition([leader], others(world, leader))
  world.propose(leader, 2)
  assert(
    world.until(() => !world.engine(leader).status.leading),
    'a leader without a quorum must step down',
  )

  assert(
    world.until(() => world.leader() !== undefined),
    'the majority must elect a leader',
  )
  world.propose(awaitLeader(world), 3)
  world.run(10 * electionTimeout)
  assert(!hasApplied(world, leader, 2) && !hasApplied(world, leader, 3), 'a minority must not decide')

  world.heal()
  commit(world, 4)
  for (const id of world.members.keys())
    assert(appliedCommands(world, id) === appliedCommands(world, leader), 'log orders must match')
}

function proveMinorityReturns(world: World): void {
  commit(world, 1)
  const leader = awaitLeader(world)
  const rest = others(world, leader)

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

function proveNoStaleRead(world: World): void {
  const old = awaitLeader(world)
  commit(world, 1)

  world.partition([old], others(world, old))
  const isReplaced = (): boolean => world.leader() !== undefined && world.leader() !== old
  // The old leader is cut off, but has not noticed yet.
  assert(world.engine(old).status.leading && world.read(old, 1), 'the old leader must accept the read')

  // If every member accepts commands, the engine may replace a leader only when a command is waiting. So provide one.
  if (allMembersAccept(world)) world.propose(present(others(world, old)[0], 'another member'), 2)
  assert(world.until(isReplaced), 'the majority must elect a leader')
  world.run(10 * electionTimeout)
  assert(!world.answered.has(1), 'a deposed leader must not serve a read')

  // If only the leader serves, the read fails when it steps down. Otherwise the member keeps retrying the read.
  if (!allMembersAccept(world)) {
    assert(world.dropped.has(1), 'the read must be reported as failed')
    return
  }

  world.heal()
  assert(
    world.until(() => world.answered.has(1)),
    'the read must complete after the partition heals',
  )
}

function proveFreshReads(world: World): void {
  for (const sequence of range(1, 10)) {
    commit(world, sequence)
    const leader = awaitLeader(world)
    assert(world.read(leader, sequence), 'the leader must accept a read')
    assert(
      world.until(() => world.answered.has(sequence)),
      'the read must complete',
    )
    // Some reads thus go to a leader that was just elected.
    if (sequence % 3 === 0) world.engine(leader).resign()
  }
}

/** Crashes are tried for at least this many events, and for longer if the scenario takes more. */
const crashPointsMin = 60

/** Runs a short scenario again and again, and crashes the leader or a follower a little later each time. */
function proveCrashSafety(startWorld: (options: Partial<EngineWorldOptions>) => World, stride: number): void {
  for (const victim of ['leader', 'follower'] as const) {
    // A follower's crash is tried at only a third as many points.
    const step = victim === 'leader' ? stride : 3 * stride

    // Each disk sync and each message takes a random number of milliseconds in these ranges.
    const unevenTimes = { sync: [1, 3], delay: [1, 4] } as const

    // Move the crash on until it comes after the end of the scenario, however many events the engine needs for that.
    let wasAllApplied = false
    for (let events = 1; events < crashPointsMin || !wasAllApplied; events += step)
      wasAllApplied = crashAfter(startWorld(unevenTimes), events, victim)
  }
}

/**
 * Proposes three commands, crashes the victim after this many events, and checks that nothing decided is lost. Returns
 * whether all members had applied the accepted commands before the crash.
 */
function crashAfter(world: World, events: number, victim: 'leader' | 'follower'): boolean {
  const leader = awaitLeader(world)
  commit(world, 1)
  const accepted = range(2, 4).filter((sequence) => world.propose(proposerOf(world, sequence), sequence))

  const deadline = world.now + 5 * electionTimeout
  // With no time limit, each step runs exactly one event.
  for (let i = 0; i < events; i++) world.step(Infinity)
  const wasAllApplied = running(world).every((id) => accepted.every((sequence) => hasApplied(world, id, sequence)))
  // The caller tries later and later crashes until all is applied. With an engine that never applies the commands, its
  // loop would not end, so fail once both the number of events and the time should have been enough.
  const isOverdue = events >= crashPointsMin && world.now >= deadline
  assert(wasAllApplied || !isOverdue, 'accepted commands must be decided')

  // Whatever any member has applied is decided, and must survive the crash.
  const logs = [...world.members.values()].map(({ machine }) => machine.commands)
  const [longestLog] = logs.toSorted((a, b) => b.length - a.length)
  const id = victim === 'leader' ? leader : present(others(world, leader)[0], 'a follower')
  world.crash(id)
  world.run(5 * electionTimeout)
  world.start(id)
  commit(world, 5)

  const decided = present(longestLog, 'the longest decided log').join()
  assert(appliedCommands(world, id).startsWith(decided), `a crash after ${events} events lost a decided command`)
  return wasAllApplied
}

function proveBlackoutSafety(world: World): void {
  for (const round of range(1, 5)) {
    commit(world, round)
    for (const id of world.members.keys()) world.crash(id)
    world.startAll()
  }

  commit(world, 6)
  for (const id of world.members.keys())
    for (const sequence of range(1, 6)) assert(hasApplied(world, id, sequence), 'decided')
}

function proveSnapshotCatchUp(world: World): void {
  const id = present(others(world, awaitLeader(world))[0], 'a follower')

  world.crash(id)
  for (const sequence of range(1, 30)) commit(world, sequence)
  for (const other of others(world, id)) world.compact(other)

  world.start(id)
  commit(world, 31)
  assert(world.installed > 0, 'a snapshot must be installed')
  assert(appliedCommands(world, id) === appliedCommands(world, awaitLeader(world)), "the state must match the leader's")
}

function proveRestartFromSnapshot(world: World): void {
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

function proveTransfer(world: World): void {
  for (const round of range(1, 4)) {
    commit(world, round)
    const leader = awaitLeader(world)
    const successor = present(others(world, leader)[round % 2], 'another member')

    assert(!world.engine(successor).transfer(leader), 'a follower must reject a transfer')
    assert(world.engine(leader).transfer(successor), 'the leader must accept the transfer')
    assert(
      world.until(() => world.leader() === successor, electionTimeout / 2),
      `${successor} must take over immediately`,
    )
  }
}

function proveResignation(world: World): void {
  commit(world, 1)
  const leader = awaitLeader(world)
  const { term } = world.engine(leader).status

  world.engine(leader).resign()
  assert(!world.engine(leader).status.leading, 'the leader must step down')

  commit(world, 2)
  assert(world.engine(awaitLeader(world)).status.term > term, 'the next leader must have a higher term')
}

function proveRepair(world: World): void {
  for (const sequence of range(1, 10)) commit(world, sequence)
  const leader = awaitLeader(world)
  const id = present(others(world, leader)[0], 'a follower')
  const other = present(others(world, leader)[1], 'a follower')

  // The follower loses all records but its first three.
  world.crash(id)
  const { journal, unreadable } = world.member(id)
  for (const position of range(3, journal.length - 1)) unreadable.add(position)

  // With a second member down, the repair cannot complete.
  world.crash(other)
  world.start(id)
  world.run(20 * electionTimeout)

  assert(world.engine(id).status.repairing && !world.engine(id).status.leading, 'the member must be under repair')
  assert(!world.read(id, 1), 'a member under repair must reject reads')

  world.start(other)
  const isRepaired = (): boolean => !world.engine(id).status.repairing
  // A repair may need new decisions to complete, so keep the cluster busy while it lasts.
  for (const sequence of range(11, 40)) if (!isRepaired()) commit(world, sequence)
  assert(world.until(isRepaired), 'the repair must complete')
  for (const sequence of range(1, 10)) assert(hasApplied(world, id, sequence), 'the repair must restore all commands')
}
