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
  // A member is "reverted" if its disk was replaced by an older copy. A "witness" is a peer that saw its later writes.
  reverts: 'a reverted member accepts no witness',
  stores: 'stores agree',
  writeOrder: "a member's writes keep their order",
  // The responses to membership changes match their effects.
  changes: 'changes are answered truly',
  quorumAfterChange: 'a membership change leaves a working quorum',
  releasedVoters: 'an acknowledged change no longer needs the old voters',
  // The "tolerance" is the number of further failures that the cluster can survive.
  tolerance: 'the reported tolerance is true',
  // Leadership moves to the member with the highest priority, and stays there.
  placement: 'leadership settles',
  watches: 'watches miss nothing and repeat nothing',
  leaseEnd: 'no lease ends early',
  leaseExpiry: 'leases expire despite leader changes',
  // The "fence" is a condition on a write, which stops a client that has lost the lock.
  fence: 'one holder of a lock passes the fence',
} as const

/**
 * The checks that do not apply to PBFT, the Byzantine engine:
 *
 * - `placement`, because PBFT has no leader priorities;
 * - `leaseExpiry`, because each member counts a lease's time by its own clock, whoever leads;
 * - `changes`, because a member only consents to a change, and its response does not say whether it will happen;
 * - `writeOrder`, because the primary may skip a member's batch.
 */
const crashTolerantOnly: ReadonlySet<string> = new Set([
  checkNames.placement,
  checkNames.leaseExpiry,
  checkNames.changes,
  checkNames.writeOrder,
])

/**
 * Declares all checks that apply to an engine, even those that this run will not use. After many runs, the simulator
 * lists each declared check that none of them put to the test. A check that was never declared would escape that list.
 */
export function declareStoreChecks(context: CheckContext, { isByzantine }: FaultModel): void {
  for (const name of Object.values(checkNames)) {
    if (!isByzantine || !crashTolerantOnly.has(name)) declareCheck(context, name)
  }
}
