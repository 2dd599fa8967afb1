import { expect, test } from 'vitest'
import { present } from 'synod'
import type { NodeId } from 'synod'
import { defaultMultiPaxosOptions, MultiPaxos } from 'synod/multi-paxos'
import { Raft, raftCodec } from 'synod/raft'
import type { Durable, Message, RaftState } from 'synod/raft'
import { logEngineClaims, MemberWorld, randomWorld } from 'synod/testing'
import { RaftWorld } from 'synod/testing'
import type { LogEngineParts } from 'synod/testing'
import {
  doNothing,
  expectCommit,
  firstReleaseEngine,
  followerOf,
  machine,
  nodes,
  raftOptions,
  startAndElect,
} from '../fixtures/deprecated-names/first-release.ts'

// Programs for the first release (commit 78bc5fe) must still compile and work. These cover its names for log engines,
// which are in backticks in the titles. `firstReleaseEngine` wraps Raft, and has `standing` in place of `status`.
// A world is a simulated cluster. `world.run(ms, condition)` runs it until the condition holds, and says if it did.

test('an engine with only `standing` runs in a world of members, and its `parting` is read', () => {
  const world = new MemberWorld({ seed: 1, nodes, machine }, { codec: raftCodec, engine: firstReleaseEngine })
  const leader = startAndElect(world)
  expectCommit(world, leader)

  const follower = leader.standing.membership.voters.find((id) => id !== leader.options.self)
  const removed = present(follower, 'a follower')
  world.kill(removed)
  leader.change([{ type: 'remove', id: removed }], doNothing)

  // `parting` lists the removed members to which the leader still sends, until they learn of their removal.
  expect(world.run(5000, () => leader.engine.standing.parting.length > 0)).toBe(true)

  // The member has each value under its old name and under its new one.
  expect(leader.standing.parting).toEqual([removed])
  expect(leader.status.removedPeers).toEqual([removed])
  expect(leader.standing.stranded).toBe(false)
  expect(leader.status.unrepairable).toBe(false)
})

test('an engine with only `standing` runs in the suite and in a random world', () => {
  const parts: LogEngineParts<RaftState, Message, Durable, NodeId> = {
    name: 'own',
    create: firstReleaseEngine,
    invariants: [],
    look: ({ id }) => id,
  }

  // The conformance suite for log engines is a list of claims. One of them is enough here.
  const [claim] = logEngineClaims(parts)
  expect(() => present(claim, 'a claim').prove()).not.toThrow()

  // A run with random faults has the same result as with plain Raft.
  const seed = 1
  const ofPlainRaft = randomWorld({ ...parts, create: (env) => new Raft(env, raftOptions) }, seed)
  expect(randomWorld(parts, seed)).toEqual(ofPlainRaft)
})

test('`standing` of Multi-Paxos follows its state', () => {
  const engine = new MultiPaxos({ self: 'a' } as MultiPaxos['env'], defaultMultiPaxosOptions)
  const { standing } = engine

  engine.state.decided = 3
  expect(standing.decided).toBe(3)
  expect(standing.parting).toEqual([])
  expect(standing.stranded).toBe(false)
})

test('the state of Raft has `heard`, `beats` and `parting`, which stay out of clones', () => {
  const world = new RaftWorld({ seed: 1, nodes, machine })
  const leader = startAndElect(world)
  const state = leader.engine.state as RaftState

  const removed = followerOf(leader)

  world.kill(removed)
  leader.change([{ type: 'remove', id: removed }], doNothing)
  const isParting = world.run(5000, () => state.progress[removed]?.parting !== undefined)
  expect(isParting).toBe(true)

  // `left` counts the election timeouts for which the leader keeps sending to the removed member.
  expect(state.progress[removed]?.parting?.left).toBe(10)
  expect(state.beats).toBe(state.heartbeatRounds)
  state.heard = true
  expect(state.heardFromLeader).toBe(true)

  // The old names are only aliases, so they appear neither in JSON nor in a clone.
  expect(JSON.stringify(state)).not.toMatch(/"(heard|beats|parting|left)"/)
  expect(Object.getOwnPropertyNames(structuredClone(state))).toEqual(Object.keys(state))
})

test('the state of Multi-Paxos has its former names', () => {
  const { state } = new MultiPaxos({ self: 'a' } as MultiPaxos['env'], defaultMultiPaxosOptions)
  Object.assign(state, { heard: true, seen: 3, behind: 4 })

  expect(state).toMatchObject({ heardFromLeader: true, highestRoundSeen: 3, mustLearnThrough: 4 })
  expect(state.goesBy).toEqual(state.activeMembership)
  expect(state.beats).toBe(state.heartbeatRounds)
  expect(Object.keys(state)).not.toContain('goesBy')
})
