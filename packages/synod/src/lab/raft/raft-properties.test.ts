import { expect, test } from 'vitest'
import { simpleMembership, type NodeId } from '../../core/index.ts'
import type { SituationNode } from '../../explorer/index.ts'
import { initialState, type RaftState } from '../../protocols/raft/state.ts'
import { enginePast } from '../log-engine/model/engine-past.ts'
import { raftProperties } from './raft-properties.ts'

// Goal: the properties that compare servers fail when they should. Method: states that are written by hand.

const memberships = [{ index: 0, membership: simpleMembership(['a', 'b', 'c']) }]

/** A running server with these fields, whose whole state is on disk. */
function server(id: NodeId, fields: Partial<RaftState>): SituationNode<RaftState> {
  const state = { ...initialState(), memberships, ...fields }
  return { id, up: true, state, durable: state }
}

/** Returns the names of the properties that these servers violate. */
function violated(nodes: readonly SituationNode<RaftState>[]): string[] {
  // The history is what the model checker remembers of earlier states, such as former leaders. Here it is empty.
  const situation = { nodes, history: enginePast.initial }
  // A safety property has a function `broken`, which describes a violation or returns undefined.
  const broken = raftProperties.filter((property) => 'broken' in property && property.broken(situation) !== undefined)
  return broken.map(({ name }) => name)
}

test('a leader that lacks a committed entry violates leader completeness', () => {
  const follower = server('a', { currentTerm: 1, log: [{ term: 1 }], commitIndex: 1 })
  const leader = server('b', { currentTerm: 2, role: 'leader', log: [{ term: 2 }] })

  expect(violated([follower, leader])).toContain('leader completeness')
})

test('logs that share an entry but differ before it violate log matching', () => {
  const one = server('a', { currentTerm: 3, log: [{ term: 1 }, { term: 3 }] })
  const other = server('b', { currentTerm: 3, log: [{ term: 2 }, { term: 3 }] })

  expect(violated([one, other])).toEqual(['log matching'])
})

test('a damaged server counts for a quorum only with what it had before', () => {
  // The leader has committed entry 1, which must therefore be on two of the three disks. c is left out, so b decides.
  const committed = { currentTerm: 1, votedFor: 'a', log: [{ term: 1 }] }
  const leader = server('a', { ...committed, role: 'leader', termStart: 1, commitIndex: 1 })
  // b has lost everything. `beforeDamage` is what its disk held until then.
  const damaged = server('b', {})
  const hadEntry = { ...damaged, beforeDamage: server('b', committed).durable }
  const hadOnlyVote = { ...damaged, beforeDamage: server('b', { ...committed, log: [] }).durable }

  expect(violated([leader, hadEntry])).toEqual([])
  expect(violated([leader, hadOnlyVote])).toEqual(['durable quorum'])
})
