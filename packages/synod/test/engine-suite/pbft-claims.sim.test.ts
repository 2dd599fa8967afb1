import { describe, expect, test } from 'vitest'
import { pbftParts } from '../fixtures/pbft/pbft-parts.ts'
import { consentTo } from '../../src/lab/pbft/contest/consents.ts'
import { logEngineClaims, type Claim } from './log-engine-suite.ts'

// Runs the conformance suite for log engines (log-engine-suite.ts) on PBFT. The suite is a list of _claims_, each a
// named test. Some of them assume a leader like Raft's, and are listed here as exceptions.

/** A claim that PBFT does not make. */
interface Exception {
  readonly claim: string
  readonly reason: string
  /** Part of the message of the assertion that fails. */
  readonly failsAt: string
  /** If set, the claim fails only with this number of replicas. */
  readonly onlyWith?: number
}

const fourIsTheMinimum =
  'Three replicas tolerate no Byzantine fault, so a cluster of four ignores consent to a removal.'

/** The sections (§) are those of the PBFT paper. "News" is the suite's word for a message that may be delayed. */
const cannotHold: readonly Exception[] = [
  {
    claim: 'a member that does not lead refuses, and what is refused is never decided',
    reason: 'Each member is a client (§4.1): it signs its own commands, so that a primary cannot suppress them.',
    failsAt: 'follower b must reject proposals',
  },
  {
    claim: 'a cluster of one decides by itself',
    reason: 'It takes 3f + 1 replicas to tolerate f faulty ones, and a cluster that tolerates none is refused.',
    failsAt: 'needs 4 to 13 replicas, not 1',
  },
  {
    claim: 'a minority decides nothing, and a leader cut off from its quorum goes',
    reason: 'Backups replace a primary (§4.4). An isolated primary does not learn of that, but cannot decide.',
    failsAt: 'a leader without a quorum must step down',
  },
  {
    claim: 'what is decided is told at once where a client waits, and is news elsewhere',
    reason: 'No leader proposes for another member or announces decisions: each replica counts the commits itself.',
    failsAt: 'a member signs its own commands only',
  },
  {
    claim: 'no hand-over waits for news',
    reason: 'A primary that resigns casts one vote for the next view. The others follow only after their timeout.',
    failsAt: 'b must take over immediately',
  },
  {
    claim: "no read waits for news, a learner's neither",
    reason: 'Votes go to voters only. A learner fetches decisions and their proofs after the next status.',
    failsAt: 'the read must not wait for a heartbeat',
  },
  {
    claim: 'leadership is handed to whom it is meant for',
    reason: 'The view determines the primary (§4). Otherwise faulty replicas could pass leadership among themselves.',
    failsAt: 'the leader must accept the transfer',
  },
  {
    claim: 'changes that make no sense are refused, and say why',
    reason: 'Changes are made by consent and not by a leader, so no member rejects one as `not-leader`.',
    failsAt: 'instead of not-leader',
  },
  {
    claim: 'a member that has lost records serves nothing until its peers have made it whole',
    reason: 'A replica under repair does not vote, but can read by asking its peers, as a client does.',
    failsAt: 'a member under repair must reject reads',
  },
  {
    claim: 'a member is removed, and the others go on without it',
    reason: fourIsTheMinimum,
    failsAt: 'the removal must be committed',
    onlyWith: 4,
  },
  {
    claim: 'a leader that is removed hands over',
    reason: fourIsTheMinimum,
    failsAt: 'another member must take over',
    onlyWith: 4,
  },
]

/** A PBFT decision takes many more events than one of Raft, so the primary is crashed only after every fifth. */
const crashStride = 5

/** Returns the suite's claims for a PBFT cluster of this size. Each has a `prove` function that throws on failure. */
function claimsWith(size: number): readonly Claim[] {
  const parts = pbftParts('abcde'.slice(0, size).split(''))
  return logEngineClaims(parts, { size, takesCommands: 'every member', consentTo, crashStride })
}

// Goal: PBFT passes each conformance test, or the list above says why it cannot. Method: run every test. A listed one
// must fail at the listed assertion, so that the list cannot become stale.
describe.each([4, 5])('PBFT with %i replicas', (size) => {
  const claims = claimsWith(size)
  const exceptions = cannotHold.filter(({ onlyWith = size }) => onlyWith === size)

  const expectedToHold = claims.filter(({ name }) => !exceptions.some(({ claim }) => claim === name))
  for (const { name, prove } of expectedToHold) test(name, () => expect(prove).not.toThrow())

  for (const { claim, reason, failsAt } of exceptions) {
    test(`cannot hold: ${claim}`, () => {
      const listed = claims.find(({ name }) => name === claim)

      expect(listed, 'the suite has this claim').toBeDefined()
      expect(listed?.prove, reason).toThrow(failsAt)
    })
  }
})

test.each(cannotHold.filter(({ onlyWith }) => onlyWith === 4))('one more replica is enough: $claim', ({ claim }) => {
  const listed = claimsWith(5).find(({ name }) => name === claim)

  expect(listed?.prove).not.toThrow()
})

// The suite checks its own options: the number of members must be an integer in its range, and the
// `crashStride`, by which it steps through the crash points, must be positive.
test.each([{ size: 2 }, { size: 25 }, { size: 3.5 }, { crashStride: 0 }])('the suite refuses %o', (options) => {
  expect(() => logEngineClaims(pbftParts([]), options)).toThrow(RangeError)
})
