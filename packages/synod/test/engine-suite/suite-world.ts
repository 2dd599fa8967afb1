// What the proofs of the conformance suite for log engines share: their types, and the steps that they are built from.
// Each proof runs in an `EngineWorld`, which is a small simulated cluster. There, a command is identified by its
// sequence number.
//
// Engines change their membership in one of two ways. Usually the leader is asked. In an engine that does not trust its
// leader, the members _consent_ instead: each publishes its approval in its own metadata, which is called its
// `contact`.

import { assert, isByzantineEngine, present, type MembershipChange, type NodeId } from '../../src/core/index.ts'
import { electionTimeout, type EngineWorld } from './engine-world.ts'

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
export type World = Omit<EngineWorld, 'parts' | 'listen' | 'slow'> & { readonly suite: LogEngineSuiteOptions }

/** The members' names, in the order in which they are used. */
export const names = 'abcdefghijklmnopqrstuvwxyz'

/** Returns the integers from `from` to `to`, both included. */
export const range = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i)

/** Runs the world until the condition holds. On timeout, throws an error with the text `claim`. */
export function assertEventually(world: World, claim: string, condition: () => boolean): void {
  assert(world.until(condition), claim)
}

/** Runs the world until it has a leader, and returns that leader. */
export function awaitLeader(world: World): NodeId {
  assertEventually(world, 'a leader must be elected', () => world.leader() !== undefined)
  return present(world.leader(), 'a leader')
}

export function allMembersAccept(world: World): boolean {
  return world.suite.takesCommands === 'every member'
}

export function running(world: World): NodeId[] {
  return [...world.members.keys()].filter((id) => world.member(id).up)
}

/** Returns the member to propose at: the leader, or the members in rotation if all accept commands. */
export function proposerOf(world: World, turn: number): NodeId {
  if (!allMembersAccept(world)) return awaitLeader(world)
  const ids = running(world)
  return present(ids[turn % ids.length], 'a running member')
}

/** Returns a name that no initial member has. `skipped` selects among them: 0 for the first, 1 for the second. */
export function newNodeId(world: World, skipped = 0): NodeId {
  return names.charAt(world.options.members.length + skipped)
}

/**
 * Proposes a command until a member accepts it, and waits until all running members have applied it. If every member
 * accepts commands, the sequence number selects the first one to ask, and each further attempt goes to the next.
 *
 * As on a real member, sequence numbers must increase. A membership change by consent uses up a number too (see
 * `publish`), so leave a gap for it: commit 10, request the change, which takes 11, and then commit 20.
 */
export function commit(world: World, sequence: number): void {
  for (let tries = 0; !world.propose(proposerOf(world, sequence + tries), sequence); tries++) {
    assert(tries < 100, 'a proposal must eventually be accepted')
    world.run(electionTimeout / 10)
  }
  awaitApplied(world, sequence)
}

export function awaitApplied(world: World, sequence: number, ids: readonly NodeId[] = running(world)): void {
  assertEventually(world, `all members must apply command ${sequence}`, () =>
    ids.every((id) => hasApplied(world, id, sequence)),
  )
}

/** A member's state machine lists each applied command as its origin and sequence number, such as "a17". */
export function hasApplied(world: World, id: NodeId, sequence: number): boolean {
  return world.member(id).machine.commands.some((command) => command.slice(1) === `${sequence}`)
}

export function others(world: World, id: NodeId): NodeId[] {
  return [...world.members.keys()].filter((other) => other !== id)
}

export function appliedCommands(world: World, id: NodeId): string {
  return world.member(id).machine.commands.join()
}

/** Retries a change until the leader accepts it. If the engine uses consent instead, all running members consent. */
export function requestChange(world: World, type: 'addVoter' | 'addLearner' | 'remove' | 'demote', id: NodeId): void {
  const { consentTo } = world.suite
  if (consentTo !== undefined) {
    publish(world, running(world), consentTo({ type, id, contact: '' }))
    return
  }

  for (let tries = 0; ; tries++) {
    const outcome = world.change(awaitLeader(world), { type, id, contact: '' })
    // An accepted change has the index of its log entry, and a refused one has a message.
    if ('index' in outcome) return
    assert(tries < 100, `the change was never accepted: ${outcome.message}`)
    world.run(electionTimeout)
  }
}

/**
 * Makes each of these members publish `contact` as its metadata. Like a command, that needs a sequence number, so it
 * takes the one after that of the last applied command.
 */
export function publish(world: World, ids: readonly NodeId[], contact: string): void {
  const lastCommand = world.member(awaitLeader(world)).machine.commands.at(-1)
  // A command such as "a17" begins with the one letter of its origin.
  const lastSequence = Number(lastCommand?.slice(1) ?? 0)
  const sequence = lastSequence + 1

  for (const id of ids) {
    const engine = world.engine(id)
    assert(isByzantineEngine(engine), 'an engine that uses consent must be able to publish metadata')
    for (let tries = 0; !engine.publishContact(contact, sequence); tries++) {
      assert(tries < 100, `${id} must eventually publish its metadata`)
      world.run(electionTimeout / 10)
    }
  }
}
