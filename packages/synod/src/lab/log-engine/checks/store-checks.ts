import type { FaultModel } from '../../../core/index.ts'
import { declareCheck, type CheckContext } from '../../../simulator/index.ts'

/**
 * The names of the checks in a simulated run of a log engine, besides its invariants and the simulator's own checks.
 * A violation is reported under its check's name.
 */
export const checkNames = {
  linearizability: 'linearizability',
  readIndex: 'a read covers what was decided when it arrived',
  readQuorum: 'a quorum was heard after the read arrived',
  reverts: 'a reverted member accepts no witness',
  stores: 'stores agree',
  changes: 'changes are answered truly',
  quorumAfterChange: 'a membership change leaves a working quorum',
  releasedVoters: 'an acknowledged change no longer needs the old voters',
  tolerance: 'the reported tolerance is true',
  placement: 'leadership settles',
  watches: 'watches miss nothing and repeat nothing',
  leaseEnd: 'no lease ends early',
  leaseExpiry: 'leases expire despite leader changes',
  fence: 'one holder of a lock passes the fence',
} as const

/**
 * The checks that do not apply to PBFT, the Byzantine engine:
 *
 * - `placement`, because PBFT has no leader priorities;
 * - `leaseExpiry`, because each member counts a lease's time by its own clock, whoever leads;
 * - `changes`, because a member only consents to a change, and its response does not say whether it will happen.
 */
const crashTolerantOnly: ReadonlySet<string> = new Set([
  checkNames.placement,
  checkNames.leaseExpiry,
  checkNames.changes,
])

/**
 * Declares all checks that apply to an engine, including those that this run's settings leave out. A campaign of many
 * runs can then name the checks that none of them put to the test.
 */
export function declareStoreChecks(context: CheckContext, { isByzantine }: FaultModel): void {
  for (const name of Object.values(checkNames)) {
    if (!isByzantine || !crashTolerantOnly.has(name)) declareCheck(context, name)
  }
}
