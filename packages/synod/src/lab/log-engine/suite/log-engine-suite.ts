import {
  assert,
  membersOf,
  isByzantineEngine,
  present,
  type MembershipChange,
  type NodeId,
} from '../../../core/index.ts'
import { electionTimeout, EngineWorld, type EngineWorldOptions, type LogEngineParts } from './engine-world.ts'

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
  const started = (options: Partial<EngineWorldOptions> = {}): World => {
    const world = new EngineWorld(parts, { members: names.slice(0, size).split(''), ...options })
    world.startAll()
    return Object.assign(world, { suite })
  }
  return [
    {
      name: 'a leader is elected, and what it proposes is decided by all in one order',
      prove: () => decides(started()),
    },
    {
      name: 'a member that does not lead refuses, and what is refused is never decided',
      prove: () => refuses(started()),
    },
    {
      name: 'a cluster of one decides by itself',
      prove: () => alone(started({ members: ['a'] })),
    },
    { name: 'a minority decides nothing, and a leader cut off from its quorum goes', prove: () => minority(started()) },
    { name: 'a leader that was replaced answers no read', prove: () => staleRead(started()) },
    { name: 'a read is answered with what was decided when it was asked', prove: () => freshRead(started()) },
    {
      name: 'a crash after any event loses nothing that was decided',
      prove: () => crashAnywhere(started, crashStride),
    },
    { name: 'a loss of power at all members at once loses nothing that was decided', prove: () => blackout(started()) },
    {
      name: 'a member that lags behind what is compacted is caught up by a snapshot',
      prove: () => snapshot(started()),
    },
    { name: 'a member starts again from its snapshot', prove: () => restart(started()) },
    {
      name: 'what is decided is told at once where a client waits, and is news elsewhere',
      prove: () => news(started()),
    },
    { name: 'no hand-over waits for news', prove: () => deferralAndTransfer(started({ newsDelay })) },
    { name: "no read waits for news, a learner's neither", prove: () => deferralAndReads(started({ newsDelay })) },
    { name: 'leadership is handed to whom it is meant for', prove: () => transfer(started()) },
    { name: 'a leader that resigns leads no more, and another one is elected', prove: () => resign(started()) },
    { name: 'a member is added as a learner, and votes once it has caught up', prove: () => added(started()) },
    { name: 'a member is removed, and the others go on without it', prove: () => removed(started()) },
    { name: 'a leader that is removed hands over', prove: () => removedLeader(started()) },
    { name: 'changes that make no sense are refused, and say why', prove: () => refusedChanges(started()) },
    {
      name: 'a member that has lost records serves nothing until its peers have made it whole',
      prove: () => damaged(started()),
    },
    ...(takesCommands === 'leader' ? [] : claimsOfEveryMember(started)),
  ]
}

/** Replaces the claims that only a leader serves, and that it steps down when it is cut off. */
function claimsOfEveryMember(started: () => World): readonly Claim[] {
  return [
    { name: 'every member takes commands, and what is refused is never decided', prove: () => allAccept(started()) },
    { name: 'every member answers reads with what was decided when they were asked', prove: () => allRead(started()) },
    {
      name: 'a minority decides nothing, and what it has taken is decided once it is back',
      prove: () => minorityReturns(started()),
    },
  ]
}

const numbers = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i)

function leaderOf(world: World): NodeId {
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
  if (!allMembersAccept(world)) return leaderOf(world)
  const ids = running(world)
  return present(ids[turn % ids.length], 'a running member')
}

/** Returns a name that no initial member has. */
function newNodeId(world: World, after = 0): NodeId {
  return names.charAt(world.options.members.length + after)
}

/**
 * Proposes until a member accepts, and waits until all running members have applied the command. Sequence numbers
 * increase as on a real member, with gaps for consent commands.
 */
function put(world: World, sequence: number): void {
  for (let tries = 0; !world.propose(proposerOf(world, sequence + tries), sequence); tries++) {
    assert(tries < 100, 'a proposal must eventually be accepted')
    world.run(electionTimeout / 10)
  }
  awaitApplied(world, sequence)
}

function awaitApplied(world: World, sequence: number, ids: readonly NodeId[] = running(world)): void {
  assert(
    world.until(() => ids.every((id) => has(world, id, sequence))),
    `all members must apply command ${sequence}`,
  )
}

function has(world: World, id: NodeId, sequence: number): boolean {
  return world.member(id).machine.commands.some((command) => command.slice(1) === `${sequence}`)
}

function others(world: World, id: NodeId): NodeId[] {
  return [...world.members.keys()].filter((other) => other !== id)
}

function commands(world: World, id: NodeId): string {
  return world.member(id).machine.commands.join()
}

function decides(world: World): void {
  for (const sequence of numbers(1, 20)) put(world, sequence)
  for (const id of world.members.keys()) assert(commands(world, id) === commands(world, 'a'), 'log orders must match')
}

function refuses(world: World): void {
  const leader = leaderOf(world)
  put(world, 1)
  for (const id of others(world, leader)) assert(!world.propose(id, 99), `follower ${id} must reject proposals`)
  put(world, 2)
  for (const id of world.members.keys()) assert(!has(world, id, 99), 'a rejected command must not be decided')
}

/**
 * Each member proposes a second command while its first is in flight. An engine may accept it or not, but must say
 * which.
 */
function allAccept(world: World): void {
  const ids = running(world)
  for (const [i, id] of ids.entries()) assert(world.propose(id, 1 + i), `${id} must accept a command`)
  const accepted = ids.map((id, i) => world.propose(id, 101 + i))
  for (const sequence of numbers(1, ids.length)) awaitApplied(world, sequence)
  world.run(5 * electionTimeout)
  for (const [i, isAccepted] of accepted.entries())
    assert(has(world, 'a', 101 + i) === isAccepted, 'exactly the accepted commands must be decided')
  for (const id of ids) assert(commands(world, id) === commands(world, 'a'), 'log orders must match')
}

/** The reader has missed the last decision. The world checks each read index. */
function allRead(world: World): void {
  for (const [i, reader] of running(world).entries()) {
    const sequence = 1 + i
    const rest = others(world, reader)
    world.partition([reader], rest)
    assert(world.propose(present(rest[0], 'another member'), sequence), 'another member must accept a command')
    awaitApplied(world, sequence, rest)
    world.heal()
    assert(!has(world, reader, sequence) && world.read(reader, sequence), `${reader} must accept a read while it lags`)
    assert(
      world.until(() => world.answered.has(sequence)),
      'the read must complete',
    )
    awaitApplied(world, sequence)
  }
}

/** A member defers deferrable messages, so a message for which a client waits must not be deferrable. */
function news(world: World): void {
  const leader = leaderOf(world)
  put(world, 1)
  world.run(electionTimeout)
  const [waiting = '', other = ''] = others(world, leader)
  world.news.length = 0
  const asked = world.now
  assert(world.propose(leader, 2, 1, waiting), 'the leader must accept a forwarded command')
  assert(
    world.until(() => has(world, waiting, 2)),
    'the forwarding member must learn the decision',
  )
  assert(world.now - asked < electionTimeout / 20, 'the decision must not wait for a heartbeat')
  assert(!world.news.includes(waiting) && world.news.includes(other), 'only the other follower may be notified late')
  world.news.length = 0
  put(world, 3)
  assert(
    world.news.includes(waiting) && world.news.includes(other),
    "notifications about the leader's own command must be deferrable",
  )
}

/** Effectively forever. */
const newsDelay = 100 * electionTimeout

/** Yields states in which only the leader knows of a decision, at several times between two heartbeats. */
function* unannouncedDecisions(world: World): Generator<number> {
  for (const round of numbers(1, 10)) {
    put(world, 100 * round)
    world.run(electionTimeout + (round * electionTimeout) / 50)
    const [leader, unannounced] = [leaderOf(world), 100 * round + round]
    assert(world.propose(leader, unannounced), 'the leader must accept the command')
    assert(
      world.until(() => has(world, leader, unannounced)),
      'the command must be decided',
    )
    yield unannounced
  }
}

function deferralAndTransfer(world: World): void {
  for (const unannounced of unannouncedDecisions(world)) {
    const leader = leaderOf(world)
    const [successor = ''] = others(world, leader)
    if (unannounced % 2 === 0) assert(world.propose(leader, unannounced + 1), 'the leader must accept a second command')
    assert(world.engine(leader).transfer(successor), 'the leader must accept the transfer')
    assert(
      world.until(() => world.leader() === successor && has(world, successor, unannounced), electionTimeout / 8),
      `${successor} must take over immediately`,
    )
  }
}

/** The member whose client reads must have applied the leader's index, and the leader does not know which member that is. */
function deferralAndReads(world: World): void {
  const learner = newNodeId(world)
  put(world, 1)
  world.add(learner)
  change(world, 'addLearner', learner)
  world.start(learner)
  for (const unannounced of unannouncedDecisions(world)) {
    const asked = world.now
    assert(world.read(leaderOf(world), unannounced), 'the leader must accept a read')
    const all = [...world.members.keys()]
    assert(
      world.until(() => world.answered.has(unannounced) && all.every((id) => has(world, id, unannounced))),
      'every member must reach the read index',
    )
    assert(world.now - asked < electionTimeout / 20, 'the read must not wait for a heartbeat')
  }
}

function alone(world: World): void {
  for (const sequence of numbers(1, 5)) put(world, sequence)
  world.crash('a')
  world.start('a')
  put(world, 6)
  assert(
    numbers(1, 6).every((sequence) => has(world, 'a', sequence)),
    'a restart must lose no command',
  )
}

function minority(world: World): void {
  const leader = leaderOf(world)
  put(world, 1)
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
  world.propose(leaderOf(world), 3)
  world.run(10 * electionTimeout)
  assert(!has(world, leader, 2) && !has(world, leader, 3), 'a minority must not decide')
  world.heal()
  put(world, 4)
  for (const id of world.members.keys())
    assert(commands(world, id) === commands(world, leader), 'log orders must match')
}

function minorityReturns(world: World): void {
  put(world, 1)
  const leader = leaderOf(world)
  const rest = others(world, leader)
  world.partition([leader], rest)
  assert(world.propose(leader, 2) && world.propose(present(rest[0], 'another member'), 3), 'both sides must accept')
  awaitApplied(world, 3, rest)
  world.run(10 * electionTimeout)
  assert(!has(world, leader, 3) && !running(world).some((id) => has(world, id, 2)), 'a minority must not decide')
  world.heal()
  awaitApplied(world, 2)
  for (const id of rest) assert(commands(world, id) === commands(world, leader), 'log orders must match')
}

function staleRead(world: World): void {
  const old = leaderOf(world)
  put(world, 1)
  world.partition([old], others(world, old))
  const isReplaced = (): boolean => world.leader() !== undefined && world.leader() !== old
  // The old leader still leads, and cannot know of the new one.
  assert(world.engine(old).status.leading && world.read(old, 1), 'the old leader must accept the read')
  // These engines may replace a leader only when a request is pending.
  if (allMembersAccept(world)) world.propose(present(others(world, old)[0], 'another member'), 2)
  assert(world.until(isReplaced), 'the majority must elect a leader')
  world.run(10 * electionTimeout)
  assert(!world.answered.has(1), 'a deposed leader must not serve a read')
  if (!allMembersAccept(world)) return assert(world.dropped.has(1), 'the read must be reported as failed')
  world.heal()
  assert(
    world.until(() => world.answered.has(1)),
    'the read must complete after the partition heals',
  )
}

function freshRead(world: World): void {
  for (const sequence of numbers(1, 10)) {
    put(world, sequence)
    const leader = leaderOf(world)
    assert(world.read(leader, sequence), 'the leader must accept a read')
    assert(
      world.until(() => world.answered.has(sequence)),
      'the read must complete',
    )
    if (sequence % 3 === 0) world.engine(leader).resign()
  }
}

/** Each member in turn crashes at each event of a short run. */
function crashAnywhere(started: (options: Partial<EngineWorldOptions>) => World, stride: number): void {
  for (const victim of ['leader', 'follower'] as const) {
    // Continue until all members have applied the accepted commands, however many messages the engine needs.
    for (let events = 1, isOver = false; events < 60 || !isOver; events += victim === 'leader' ? stride : 3 * stride) {
      const world = started({ sync: [1, 3], delay: [1, 4] })
      const leader = leaderOf(world)
      put(world, 1)
      const accepted = numbers(2, 4).filter((sequence) => world.propose(proposerOf(world, sequence), sequence))
      const deadline = world.now + 5 * electionTimeout
      for (let i = 0; i < events; i++) world.step(Infinity)
      isOver = running(world).every((id) => accepted.every((sequence) => has(world, id, sequence)))
      assert(isOver || events < 60 || world.now < deadline, 'accepted commands must be decided')
      const decided = [...world.members.values()]
        .map(({ machine }) => machine.commands)
        .toSorted((a, b) => b.length - a.length)
      const id = victim === 'leader' ? leader : present(others(world, leader)[0], 'a follower')
      world.crash(id)
      world.run(5 * electionTimeout)
      world.start(id)
      put(world, 5)
      const before = present(decided[0], 'the longest decided log').join()
      assert(commands(world, id).startsWith(before), `a crash after ${events} events lost a decided command`)
    }
  }
}

function blackout(world: World): void {
  for (const round of numbers(1, 5)) {
    put(world, round)
    for (const id of world.members.keys()) world.crash(id)
    world.startAll()
  }
  put(world, 6)
  for (const id of world.members.keys())
    for (const sequence of numbers(1, 6)) assert(has(world, id, sequence), 'decided')
}

function snapshot(world: World): void {
  const [lagging] = others(world, leaderOf(world))
  const id = present(lagging, 'a follower')
  world.crash(id)
  for (const sequence of numbers(1, 30)) put(world, sequence)
  for (const other of others(world, id)) world.compact(other)
  world.start(id)
  put(world, 31)
  assert(world.installed > 0, 'a snapshot must be installed')
  assert(commands(world, id) === commands(world, leaderOf(world)), "the state must match the leader's")
}

function restart(world: World): void {
  for (const sequence of numbers(1, 10)) put(world, sequence)
  world.compact('a', 2)
  for (const sequence of numbers(11, 15)) put(world, sequence)
  world.crash('a')
  world.start('a')
  assert(world.engine('a').status.snapshot !== undefined, 'the snapshot must survive the restart')
  put(world, 16)
  for (const sequence of numbers(1, 16)) assert(has(world, 'a', sequence), 'a restart must lose no command')
}

function transfer(world: World): void {
  for (const round of numbers(1, 4)) {
    put(world, round)
    const leader = leaderOf(world)
    const successor = present(others(world, leader)[round % 2], 'another member')
    assert(!world.engine(successor).transfer(leader), 'a follower must reject a transfer')
    assert(world.engine(leader).transfer(successor), 'the leader must accept the transfer')
    assert(
      world.until(() => world.leader() === successor, electionTimeout / 2),
      `${successor} must take over immediately`,
    )
  }
}

function resign(world: World): void {
  put(world, 1)
  const leader = leaderOf(world)
  const { term } = world.engine(leader).status
  world.engine(leader).resign()
  assert(!world.engine(leader).status.leading, 'the leader must step down')
  put(world, 2)
  assert(world.engine(leaderOf(world)).status.term > term, 'the next leader must have a higher term')
}

function voters(world: World): readonly NodeId[] {
  const { committedMembership } = world.engine(leaderOf(world)).status
  return committedMembership.outgoing.length > 0 ? [] : committedMembership.voters
}

function change(world: World, type: 'addVoter' | 'addLearner' | 'remove' | 'demote', id: NodeId): void {
  const { consentTo } = world.suite
  if (consentTo !== undefined) return publish(world, running(world), consentTo({ type, id, contact: '' }))
  for (let tries = 0; ; tries++) {
    const outcome = world.change(leaderOf(world), { type, id, contact: '' })
    if ('index' in outcome) return
    assert(tries < 100, `the change was never accepted: ${outcome.message}`)
    world.run(electionTimeout)
  }
}

/** Publishes the metadata from each of these members, with the sequence number after the last command's. */
function publish(world: World, ids: readonly NodeId[], contact: string): void {
  const sequence = Number(world.member(leaderOf(world)).machine.commands.at(-1)?.slice(1) ?? 0) + 1
  for (const id of ids) {
    const engine = world.engine(id)
    assert(isByzantineEngine(engine), 'an engine that uses consent must be able to publish metadata')
    for (let tries = 0; !engine.publishContact(contact, sequence); tries++) {
      assert(tries < 100, `${id} must eventually publish its metadata`)
      world.run(electionTimeout / 10)
    }
  }
}

function added(world: World): void {
  for (const sequence of numbers(1, 10)) put(world, sequence)
  const joining = newNodeId(world)
  world.add(joining)
  change(world, 'addVoter', joining)
  world.run(5 * electionTimeout)
  assert(!voters(world).includes(joining), 'a member that has not started must not become a voter')
  put(world, 20)
  world.start(joining)
  // The leader is not trusted to report that the new member has caught up, so the member announces that itself.
  if (world.suite.consentTo !== undefined) publish(world, [joining], '')
  assert(
    world.until(() => voters(world).includes(joining)),
    `${joining} must become a voter`,
  )
  put(world, 30)
  assert(commands(world, joining) === commands(world, 'a'), 'the new member must have all commands')
  // In the smallest cluster, the remaining members need the new one for a quorum.
  const leader = leaderOf(world)
  const other = others(world, leader).find((id) => id !== joining)
  world.crash(present(other, 'a member'))
  put(world, 31)
}

function hasOneVoterLess(world: World): boolean {
  return voters(world).length === world.options.members.length - 1
}

function removed(world: World): void {
  put(world, 1)
  const gone = present(others(world, leaderOf(world))[0], 'a follower')
  change(world, 'remove', gone)
  assert(
    world.until(() => hasOneVoterLess(world)),
    'the removal must be committed',
  )
  world.run(5 * electionTimeout)
  assert(
    !membersOf(world.engine(gone).status.committedMembership).includes(gone),
    'the member must learn of its removal',
  )
  world.crash(gone)
  put(world, 10)
}

function removedLeader(world: World): void {
  put(world, 1)
  const gone = leaderOf(world)
  change(world, 'remove', gone)
  const isOver = (): boolean => world.leader() !== undefined && world.leader() !== gone && hasOneVoterLess(world)
  assert(world.until(isOver), 'another member must take over')
  assert(
    world.until(() => !membersOf(world.engine(gone).status.committedMembership).includes(gone)),
    'the old leader must learn of its removal',
  )
  world.crash(gone)
  put(world, 10)
}

function refusedChanges(world: World): void {
  put(world, 1)
  const leader = leaderOf(world)
  const follower = present(others(world, leader)[0], 'a follower')
  const code = (id: NodeId, ...changes: Parameters<World['change']>[1][]): string | undefined => {
    const outcome = world.change(id, ...changes)
    return 'code' in outcome ? outcome.code : undefined
  }
  const refusals = [
    [code(follower, { type: 'remove', id: leader }), 'not-leader'],
    [code(leader, { type: 'addVoter', id: follower, contact: '' }), 'exists'],
    [code(leader, { type: 'remove', id: 'z' }), 'unknown-member'],
    [code(leader, { type: 'promote', id: follower }), 'not-learner'],
    [code(leader, ...world.options.members.map((id) => ({ type: 'remove', id }) as const)), 'no-voters'],
  ] as const
  for (const [refused, expected] of refusals) assert(refused === expected, `${refused} instead of ${expected}`)
  for (const id of others(world, leader)) world.crash(id)
  // The leader no longer receives from the other members, but has not stepped down yet.
  world.run(electionTimeout / 2)
  assert(
    code(leader, { type: 'addLearner', id: newNodeId(world), contact: '' }) === undefined,
    'adding a learner must be accepted',
  )
  assert(
    code(leader, { type: 'addLearner', id: newNodeId(world, 1), contact: '' }) === 'pending',
    'a second concurrent change must be rejected',
  )
}

function damaged(world: World): void {
  for (const sequence of numbers(1, 10)) put(world, sequence)
  const leader = leaderOf(world)
  const [id, other] = [present(others(world, leader)[0], 'a follower'), present(others(world, leader)[1], 'a follower')]
  world.crash(id)
  const { journal, unreadable } = world.member(id)
  for (const position of numbers(3, journal.length - 1)) unreadable.add(position)
  // With a second member down, the repair cannot complete.
  world.crash(other)
  world.start(id)
  world.run(20 * electionTimeout)
  assert(world.engine(id).status.repairing && !world.engine(id).status.leading, 'the member must be under repair')
  assert(!world.read(id, 1), 'a member under repair must reject reads')
  world.start(other)
  const isRepaired = (): boolean => !world.engine(id).status.repairing
  for (const sequence of numbers(11, 40)) if (!isRepaired()) put(world, sequence)
  assert(world.until(isRepaired), 'the repair must complete')
  for (const sequence of numbers(1, 10)) assert(has(world, id, sequence), 'the repair must restore all commands')
}
