import {
  assert,
  membersOf,
  isByzantineEngine,
  present,
  type MembershipChange,
  type NodeId,
} from '../../../core/index.ts'
import { electionTimeout, EngineWorld, type EngineWorldOptions, type LogEngineParts } from './engine-world.ts'

// The conformance suite for log engines. `logEngineClaims` lists the claims, and each has a function below that proves
// it on a fresh `EngineWorld`. Commands are identified by their sequence numbers. "News" is a deferrable message: one
// that tells a follower of a decision for which no client is waiting there.
//
// `world.until(condition)` runs the world until the condition holds, and returns false on timeout. `world.propose` and
// `world.read` take a member and a sequence number or read ID, and return whether the member accepted the request.

/** A guarantee that every log engine must give, with a test function that throws if the engine breaks it. */
export interface Claim {
  readonly name: string
  readonly prove: () => void
}

/** Options for `logEngineClaims`. The defaults suit an engine with three members in which only the leader serves. */
export interface LogEngineSuiteOptions {
  /** The initial number of members, from 3 to 24. They are named a, b, c and so on. Default: 3. */
  readonly size?: number
  /**
   * Which members accept commands and reads. With `every member`, each must retry until they complete. Default:
   * `leader`.
   */
  readonly takesCommands?: 'leader' | 'every member'
  /**
   * For an engine that changes its membership by consent: returns the metadata that a member publishes to approve a
   * change. By default, the change is requested from the leader.
   */
  readonly consentTo?: (change: MembershipChange) => string
  /** The number of events between crash points. Raise it to speed up an engine that sends many messages. Default: 1. */
  readonly crashStride?: number
}

/** An `EngineWorld` without the engine's type parameters, together with the suite's options. */
type World = Omit<EngineWorld, 'parts' | 'listen' | 'slow'> & { readonly suite: LogEngineSuiteOptions }

const names = 'abcdefghijklmnopqrstuvwxyz'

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

function membershipClaims(startWorld: () => World): readonly Claim[] {
  return [
    {
      name: 'a member is added as a learner, and votes once it has caught up',
      prove: () => proveAddition(startWorld()),
    },
    { name: 'a member is removed, and the others go on without it', prove: () => proveRemoval(startWorld()) },
    { name: 'a leader that is removed hands over', prove: () => proveLeaderRemoval(startWorld()) },
    {
      name: 'changes that make no sense are refused, and say why',
      prove: () => proveInvalidChangesRejected(startWorld()),
    },
  ]
}

/** Replaces the claims that only a leader serves, and that it steps down when it is cut off. */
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

// Helpers

/** Returns the integers from `from` to `to`, both included. */
const range = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i)

/** Runs the world until it has a leader, and returns that leader. */
function awaitLeader(world: World): NodeId {
  assert(
    world.until(() => world.leader() !== undefined),
    'a leader must be elected',
  )
  return present(world.leader(), 'a leader')
}

function allMembersAccept(world: World): boolean {
  return world.suite.takesCommands === 'every member'
}

function running(world: World): NodeId[] {
  return [...world.members.keys()].filter((id) => world.member(id).up)
}

/** Returns the member to propose at: the leader, or the members in rotation if all accept commands. */
function proposerOf(world: World, turn: number): NodeId {
  if (!allMembersAccept(world)) return awaitLeader(world)
  const ids = running(world)
  return present(ids[turn % ids.length], 'a running member')
}

/** Returns a name that no initial member has: the first such name, or a later one if `skipped` is given. */
function newNodeId(world: World, skipped = 0): NodeId {
  return names.charAt(world.options.members.length + skipped)
}

/**
 * Proposes until a member accepts, and waits until all running members have applied the command. Sequence numbers
 * increase as on a real member, with gaps for consent commands.
 */
function commit(world: World, sequence: number): void {
  for (let tries = 0; !world.propose(proposerOf(world, sequence + tries), sequence); tries++) {
    assert(tries < 100, 'a proposal must eventually be accepted')
    world.run(electionTimeout / 10)
  }
  awaitApplied(world, sequence)
}

function awaitApplied(world: World, sequence: number, ids: readonly NodeId[] = running(world)): void {
  assert(
    world.until(() => ids.every((id) => hasApplied(world, id, sequence))),
    `all members must apply command ${sequence}`,
  )
}

/** A machine lists a command as its origin, which is one letter, followed by its sequence number. */
function hasApplied(world: World, id: NodeId, sequence: number): boolean {
  return world.member(id).machine.commands.some((command) => command.slice(1) === `${sequence}`)
}

function others(world: World, id: NodeId): NodeId[] {
  return [...world.members.keys()].filter((other) => other !== id)
}

function appliedCommands(world: World, id: NodeId): string {
  return world.member(id).machine.commands.join()
}

// The proofs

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
  const accepted = ids.map((id, i) => world.propose(id, 101 + i))

  for (const sequence of range(1, ids.length)) awaitApplied(world, sequence)
  world.run(5 * electionTimeout)

  for (const [i, isAccepted] of accepted.entries())
    assert(hasApplied(world, 'a', 101 + i) === isAccepted, 'exactly the accepted commands must be decided')
  for (const id of ids) assert(appliedCommands(world, id) === appliedCommands(world, 'a'), 'log orders must match')
}

/** The reader has missed the last decision. The world checks each read index. */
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

  // A client waits at the follower that forwarded this command.
  world.news.length = 0
  const asked = world.now
  const commandBytes = 1
  assert(world.propose(leader, 2, commandBytes, waiting), 'the leader must accept a forwarded command')
  assert(
    world.until(() => hasApplied(world, waiting, 2)),
    'the forwarding member must learn the decision',
  )
  assert(world.now - asked < electionTimeout / 20, 'the decision must not wait for a heartbeat')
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
 * Brings the world into states in which only the leader knows of a decision, at several times between two heartbeats.
 * In each, it yields the sequence number of that command.
 */
function* unannouncedDecisions(world: World): Generator<number> {
  for (const round of range(1, 10)) {
    commit(world, 100 * round)
    world.run(electionTimeout + (round * electionTimeout) / 50)
    const leader = awaitLeader(world)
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
  for (const unannounced of unannouncedDecisions(world)) {
    const leader = awaitLeader(world)
    const successor = present(others(world, leader)[0], 'a follower')

    // In every other round, a further command is in flight during the transfer.
    if (unannounced % 2 === 0) assert(world.propose(leader, unannounced + 1), 'the leader must accept a second command')
    assert(world.engine(leader).transfer(successor), 'the leader must accept the transfer')
    assert(
      world.until(() => world.leader() === successor && hasApplied(world, successor, unannounced), electionTimeout / 8),
      `${successor} must take over immediately`,
    )
  }
}

/**
 * The member whose client reads must have applied the leader's index, and the leader does not know which member that
 * is.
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
    assert(world.now - asked < electionTimeout / 20, 'the read must not wait for a heartbeat')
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
  // The old leader still leads, and cannot know of the new one.
  assert(world.engine(old).status.leading && world.read(old, 1), 'the old leader must accept the read')

  // These engines may replace a leader only when a request is pending.
  if (allMembersAccept(world)) world.propose(present(others(world, old)[0], 'another member'), 2)
  assert(world.until(isReplaced), 'the majority must elect a leader')
  world.run(10 * electionTimeout)
  assert(!world.answered.has(1), 'a deposed leader must not serve a read')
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
    if (sequence % 3 === 0) world.engine(leader).resign()
  }
}

/** Runs a short scenario again and again, and crashes the leader or a follower after each of its events in turn. */
function proveCrashSafety(startWorld: (options: Partial<EngineWorldOptions>) => World, stride: number): void {
  for (const victim of ['leader', 'follower'] as const) {
    const step = victim === 'leader' ? stride : 3 * stride

    // Continue until all members have applied the accepted commands, however many messages the engine needs.
    let wasAllApplied = false
    for (let events = 1; events < crashPointsMin || !wasAllApplied; events += step)
      wasAllApplied = crashAfter(startWorld({ sync: [1, 3], delay: [1, 4] }), events, victim)
  }
}

/** Crashes are tried after at least this many events. */
const crashPointsMin = 60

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
  assert(wasAllApplied || events < crashPointsMin || world.now < deadline, 'accepted commands must be decided')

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

/** Returns the committed voters, or none while a joint membership is in force. */
function voters(world: World): readonly NodeId[] {
  const { committedMembership } = world.engine(awaitLeader(world)).status
  return committedMembership.outgoing.length > 0 ? [] : committedMembership.voters
}

/** Retries a change until the leader accepts it. With an engine that uses consent, all running members consent. */
function requestChange(world: World, type: 'addVoter' | 'addLearner' | 'remove' | 'demote', id: NodeId): void {
  const { consentTo } = world.suite
  if (consentTo !== undefined) {
    publish(world, running(world), consentTo({ type, id, contact: '' }))
    return
  }

  for (let tries = 0; ; tries++) {
    const outcome = world.change(awaitLeader(world), { type, id, contact: '' })
    if ('index' in outcome) return
    assert(tries < 100, `the change was never accepted: ${outcome.message}`)
    world.run(electionTimeout)
  }
}

/** Publishes the metadata from each of these members, with the sequence number after the last command's. */
function publish(world: World, ids: readonly NodeId[], contact: string): void {
  const lastCommand = world.member(awaitLeader(world)).machine.commands.at(-1)
  const sequence = Number(lastCommand?.slice(1) ?? 0) + 1

  for (const id of ids) {
    const engine = world.engine(id)
    assert(isByzantineEngine(engine), 'an engine that uses consent must be able to publish metadata')
    for (let tries = 0; !engine.publishContact(contact, sequence); tries++) {
      assert(tries < 100, `${id} must eventually publish its metadata`)
      world.run(electionTimeout / 10)
    }
  }
}

function proveAddition(world: World): void {
  for (const sequence of range(1, 10)) commit(world, sequence)

  const joining = newNodeId(world)
  world.add(joining)
  requestChange(world, 'addVoter', joining)
  world.run(5 * electionTimeout)
  assert(!voters(world).includes(joining), 'a member that has not started must not become a voter')

  commit(world, 20)
  world.start(joining)
  // The leader is not trusted to report that the new member has caught up, so the member announces that itself.
  if (world.suite.consentTo !== undefined) publish(world, [joining], '')
  assert(
    world.until(() => voters(world).includes(joining)),
    `${joining} must become a voter`,
  )

  commit(world, 30)
  assert(appliedCommands(world, joining) === appliedCommands(world, 'a'), 'the new member must have all commands')

  // In the smallest cluster, the remaining members need the new one for a quorum.
  const leader = awaitLeader(world)
  const other = others(world, leader).find((id) => id !== joining)
  world.crash(present(other, 'a member'))
  commit(world, 31)
}

function hasOneVoterLess(world: World): boolean {
  return voters(world).length === world.options.members.length - 1
}

function proveRemoval(world: World): void {
  commit(world, 1)
  const leaving = present(others(world, awaitLeader(world))[0], 'a follower')

  requestChange(world, 'remove', leaving)
  assert(
    world.until(() => hasOneVoterLess(world)),
    'the removal must be committed',
  )

  world.run(5 * electionTimeout)
  assert(
    !membersOf(world.engine(leaving).status.committedMembership).includes(leaving),
    'the member must learn of its removal',
  )

  world.crash(leaving)
  commit(world, 10)
}

function proveLeaderRemoval(world: World): void {
  commit(world, 1)
  const leaving = awaitLeader(world)

  requestChange(world, 'remove', leaving)
  const hasNewLeader = (): boolean =>
    world.leader() !== undefined && world.leader() !== leaving && hasOneVoterLess(world)
  assert(world.until(hasNewLeader), 'another member must take over')

  assert(
    world.until(() => !membersOf(world.engine(leaving).status.committedMembership).includes(leaving)),
    'the old leader must learn of its removal',
  )

  world.crash(leaving)
  commit(world, 10)
}

function proveInvalidChangesRejected(world: World): void {
  commit(world, 1)
  const leader = awaitLeader(world)
  const follower = present(others(world, leader)[0], 'a follower')

  const rejectionCode = (id: NodeId, ...changes: Parameters<World['change']>[1][]): string | undefined => {
    const outcome = world.change(id, ...changes)
    return 'code' in outcome ? outcome.code : undefined
  }
  const refusals = [
    [rejectionCode(follower, { type: 'remove', id: leader }), 'not-leader'],
    [rejectionCode(leader, { type: 'addVoter', id: follower, contact: '' }), 'exists'],
    [rejectionCode(leader, { type: 'remove', id: 'z' }), 'unknown-member'],
    [rejectionCode(leader, { type: 'promote', id: follower }), 'not-learner'],
    [rejectionCode(leader, ...world.options.members.map((id) => ({ type: 'remove', id }) as const)), 'no-voters'],
  ] as const
  for (const [refused, expected] of refusals) assert(refused === expected, `${refused} instead of ${expected}`)

  for (const id of others(world, leader)) world.crash(id)
  // The leader no longer receives from the other members, but has not stepped down yet.
  world.run(electionTimeout / 2)
  assert(
    rejectionCode(leader, { type: 'addLearner', id: newNodeId(world), contact: '' }) === undefined,
    'adding a learner must be accepted',
  )
  assert(
    rejectionCode(leader, { type: 'addLearner', id: newNodeId(world, 1), contact: '' }) === 'pending',
    'a second concurrent change must be rejected',
  )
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
  for (const sequence of range(11, 40)) if (!isRepaired()) commit(world, sequence)
  assert(world.until(isRepaired), 'the repair must complete')
  for (const sequence of range(1, 10)) assert(hasApplied(world, id, sequence), 'the repair must restore all commands')
}
