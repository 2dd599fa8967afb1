import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import {
  constrainedAndBehind,
  linkFaults,
  outcomes,
  promisedIn,
  FaultyCluster,
  type LinkFault,
  type Outcome,
} from '../../../test/fixtures/log-engine/link-faults.ts'
import { multiPaxosParts } from '../../../test/fixtures/multi-paxos/multi-paxos-parts.ts'

// Raft's README has a table of partial network faults, with the outcome of each, such as that the cluster `settles` on
// a leader.
//
// Goal: Multi-Paxos has the same outcomes. Method: each fault lasts for 30 seconds of virtual time under load. The
// worst outcome of several seeds counts. The election timeout is one second.

const readmeOfRaft = readFileSync(new URL('../raft/README.md', import.meta.url), 'utf8')

describe("the outcome is the same as Raft's with Pre-Vote and CheckQuorum, within four election timeouts", () => {
  test.each(linkFaults.map((fault) => [fault.name, fault] as const))('%s', (_, fault) => {
    const { worst, seconds } = worstOf(fault)

    const [withPreVoteAndCheckQuorum] = promisedIn(readmeOfRaft, fault)
    expect(worst).toBe(withPreVoteAndCheckQuorum)
    expect(seconds).toBeLessThanOrEqual(4)
  })
})

test('the only member that reaches a quorum leads within two election timeouts, even if it lacks a decided value', () => {
  const { worst, seconds } = worstOf(constrainedAndBehind)

  expect(worst).toBe('settles')
  expect(seconds).toBeLessThanOrEqual(2)
})

/** The worst outcome of two runs, and the longest time that one took to settle. `outcomes` goes from best to worst. */
function worstOf(fault: LinkFault): { worst: Outcome | undefined; seconds: number } {
  const seeds = [1, 2]
  const runs = seeds.map((seed) => new FaultyCluster(multiPaxosParts(), fault, seed).outcome())
  const worst = outcomes.findLast((candidate) => runs.some(({ outcome }) => outcome === candidate))
  return { worst, seconds: Math.max(...runs.map(({ settledAfter }) => settledAfter)) / 1000 }
}
