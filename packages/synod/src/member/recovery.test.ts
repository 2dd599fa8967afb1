import { expect, test } from 'vitest'
import { recoveryTermAfter, simpleMembership, type RecoveryStage, type Term } from '../core/index.ts'
import type { MemberCore } from './member-core.ts'
import { Recovery } from './recovery.ts'

// After most voters have lost data, a recovery election begins a new generation of terms. `Recovery` tells the engine
// whether another such election is needed (`due`), or ordinary ones may be held again (`allowed`).

const recoveryTerm = recoveryTermAfter(1)

/**
 * Returns the stage that member a reaches after a recovery election, if all logs end at the same index and there is no
 * leader. `decidedTerms` has the term of each peer's last committed entry. That of a is from before the recovery.
 */
function stageWith(decidedTerms: { readonly b: Term; readonly c: Term }): RecoveryStage | undefined {
  const membership = simpleMembership(['a', 'b', 'c'])
  let stage: RecoveryStage | undefined
  const core = {
    options: { self: 'a', electionTimeout: 1000 },
    status: { term: recoveryTerm, decided: 10, lastIndex: 20, repairing: false, membership },
    engine: { snapshotAt: () => ({ term: 1 }), setRecovery: (next: RecoveryStage | undefined) => (stage = next) },
    ports: { clock: { now: () => 0 }, log: { warn: () => {} } },
    timers: { on: () => {}, set: () => {} },
    transmit: () => {},
  }
  const recovery = new Recovery(core as unknown as MemberCore)

  // A finding counts only after it has held for several checks.
  for (let checks = 0; checks < 10; checks++) {
    for (const [id, decidedTerm] of Object.entries(decidedTerms)) {
      const decided = decidedTerm === recoveryTerm ? 20 : 10
      const { voters } = membership
      recovery.handleReport(id, { type: 'logReport', isRepairing: false, lastIndex: 20, decided, decidedTerm, voters })
    }
    // This runs one check.
    recovery.begin()
  }
  return stage
}

// A Multi-Paxos log can reach an index and still lack the slots before it.
test('a recovery is repeated until a quorum has committed an entry of its generation', () => {
  expect(stageWith({ b: 1, c: recoveryTerm })).toBe('due')
  expect(stageWith({ b: recoveryTerm, c: recoveryTerm })).toBe('allowed')
})
