import { expect, test } from 'vitest'
import { recoveryTermAfter, simpleMembership, type RecoveryStage, type Term } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { Recovery } from './recovery.ts'

// After most voters have lost data, a recovery election picks the best log that is left. It uses a much higher term,
// which begins a new "generation" of terms. `Recovery` collects the members' reports about their logs, and sets the
// engine's stage: `due` if another such election is needed, or `allowed` if ordinary elections may be held again.

const oldTerm = 1
const recoveryTerm = recoveryTermAfter(oldTerm)

/** The last index that was committed before the recovery. */
const oldCommitIndex = 10
/** The index at which every member's log ends after the recovery election. */
const lastIndex = 20

/**
 * Returns the stage that member a reaches after a recovery election, while there is no leader. Member a has committed
 * nothing since that election. `decidedTerms` has the term of each peer's last committed entry.
 */
function stageWith(decidedTerms: { readonly b: Term; readonly c: Term }): RecoveryStage | undefined {
  const membership = simpleMembership(['a', 'b', 'c'])
  let stage: RecoveryStage | undefined
  const core = {
    options: { self: 'a', electionTimeout: 1000 },
    status: { term: recoveryTerm, decided: oldCommitIndex, lastIndex, repairing: false, membership },
    state: { journalExtent: { furthest: { index: lastIndex, term: oldTerm }, followsHole: false } },
    engine: {
      // `Recovery` calls this to look up the term of a committed entry.
      snapshotAt: () => ({ term: oldTerm }),
      setRecovery: (next: RecoveryStage | undefined) => (stage = next),
    },
    ports: { clock: { now: () => 0 }, log: { warn: () => {} } },
    timers: { on: () => {}, set: () => {} },
    transmit: () => {},
  }
  const recovery = new Recovery(core as unknown as MemberCore)

  // `Recovery` asks for an election only after five checks in a row have come to the same conclusion. Reports expire,
  // so the peers repeat theirs before each check. In a report, `decided` is the commit index.
  for (let checks = 0; checks < 10; checks++) {
    for (const [id, decidedTerm] of Object.entries(decidedTerms)) {
      const decided = decidedTerm === recoveryTerm ? lastIndex : oldCommitIndex
      const { voters } = membership
      recovery.handleReport(id, { type: 'logReport', isRepairing: false, lastIndex, decided, decidedTerm, voters })
    }
    // No timer fires here, but each call of `begin` runs one check.
    recovery.begin()
  }
  return stage
}

// All logs end at the same index, but that does not prove that the recovery is complete: a Multi-Paxos log can reach an
// index and still lack the slots before it.
test('a recovery is repeated until a quorum has committed an entry of its generation', () => {
  // Member a has not. So c alone is one of three, and b and c together are a quorum.
  expect(stageWith({ b: oldTerm, c: recoveryTerm })).toBe('due')
  expect(stageWith({ b: recoveryTerm, c: recoveryTerm })).toBe('allowed')
})
