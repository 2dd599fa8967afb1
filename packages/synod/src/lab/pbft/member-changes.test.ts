import { expect, test } from 'vitest'
import type { PbftState } from '../../protocols/pbft/index.ts'
import { canVerify, newestOf, toleratesFaulty } from './member-changes.ts'

// Tests of the helpers with which a simulated PBFT run decides what to expect after membership changes.

// Otherwise the simulation would mistake a removal for an unexplained halt.
test('of two replicas that have executed equally far, the one in the later configuration is the newest', () => {
  /**
   * A replica that has executed 312 requests: 300 that were compacted, and 12 that are still in its log. A
   * configuration is one set of voters, and configurations are numbered in order.
   */
  const replica = (configuration: number): { state: PbftState } => {
    const state = { compacted: 300, log: Array.from({ length: 12 }), membership: { voters: ['a', 'b', 'c'] } }
    return { state: { ...state, configuration } as unknown as PbftState }
  }
  const older = replica(1)
  const newer = replica(2)

  expect(newestOf([older, newer])).toBe(newer.state)
  expect(newestOf([newer, older])).toBe(newer.state)
})

test('with seven voters of which two are faulty, a faulty one may be removed, but an honest one may not', () => {
  const voters = 'abcdefg'.split('')
  const faulty = ['b', 'c']
  const mayRemove = (id: string): boolean => {
    const staying = voters.filter((voter) => voter !== id)
    return toleratesFaulty(staying, voters, faulty)
  }

  // With two faulty voters, more than four honest ones must stay. Removing b leaves five, and removing d only four.
  expect(mayRemove('b')).toBe(true)
  expect(mayRemove('d')).toBe(false)
})

test('a member that missed changes is expected to catch up only if f + 1 voters that it knows remain', () => {
  // With four voters, f is 1, so b needs two of them besides itself. n1 and n2 were added while b was away.
  const knownToB = ['a', 'b', 'c', 'd']
  const withTwoKnownPeers = ['b', 'c', 'd', 'n1']
  const withOneKnownPeer = ['b', 'd', 'n1', 'n2']

  expect(canVerify('b', knownToB, withTwoKnownPeers)).toBe(true)
  expect(canVerify('b', knownToB, withOneKnownPeer)).toBe(false)
})
