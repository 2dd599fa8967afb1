import { expect, test } from 'vitest'
import type { MembershipChange, NodeId } from '../../core/index.ts'
import { writeConsent } from '../../member/index.ts'
import type { PbftState } from '../../protocols/pbft/index.ts'
import { TallyCluster } from '../../../test/fixtures/member/tally-cluster.ts'

// Goal: members join, catch up, leave and are replaced, each by the consent of a quorum.
// Method: complete members a to d on virtual machines. Their state machine is a list of numbers. `put(id, n)` appends
// one at a member and returns its position, `puts(from, to, at)` appends a range, and `read(id)` returns the list.
// `run(ms, condition)` lets time pass, and returns whether the condition came true.

const numbers = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, i) => from + i)

/** The change that adds a voter. `contact` is a member's metadata, which here has only its format version. */
function add(id: NodeId): MembershipChange {
  return { type: 'addVoter', id, contact: '{"v":1}' }
}

/** These members consent to the change, each by publishing it in its own metadata. An `index` shows success. */
function consent(cluster: TallyCluster, by: readonly NodeId[], change: MembershipChange): void {
  for (const id of by)
    expect(cluster.change(id, { type: 'update', id, contact: writeConsent(change) })).toHaveProperty('index')
}

function stateOf(cluster: TallyCluster, id: NodeId): PbftState {
  return cluster.present(id).engine.state as PbftState
}

function isVoter(cluster: TallyCluster, id: NodeId): boolean {
  // `replicas` are the current voters.
  return stateOf(cluster, id).replicas.includes(id)
}

test('a member joins, catches up, votes, and replaces another one', () => {
  const cluster = new TallyCluster({ engine: 'pbft' })
  cluster.startAll()
  cluster.puts(1, 20, () => 'b')

  // With the consent of a quorum, e is joining, but does not vote yet.
  consent(cluster, ['a', 'b', 'c'], add('e'))
  expect(cluster.run(1000, () => stateOf(cluster, 'a').membership.joining.includes('e'))).toBe(true)
  expect(stateOf(cluster, 'a').replicas).toEqual(['a', 'b', 'c', 'd'])

  // Once started, e catches up and becomes a voter.
  cluster.add('e')
  cluster.start('e')
  expect(cluster.run(10_000, () => isVoter(cluster, 'e'))).toBe(true)
  expect(cluster.read('e')).toEqual(numbers(1, 20))
  expect(cluster.put('e', 21)).toBe(21)

  // b is removed, and halts.
  consent(cluster, ['a', 'c', 'd', 'e'], { type: 'remove', id: 'b' })
  expect(cluster.run(10_000, () => cluster.node('b').halted !== undefined)).toBe(true)
  expect(cluster.node('b').halted?.code).toBe('removed')

  // With a down as well, c, d and e are all needed for a quorum.
  cluster.kill('a')
  expect(cluster.put('e', 22)).toBe(22)
  expect(cluster.read('d')).toEqual(numbers(1, 22))
})
