import { declareCheck, type Check, type CheckContext } from '../../../simulator/index.ts'
import { checkNames } from '../../log-engine/checks/store-checks.ts'
import { contestChecks } from '../../log-engine/contest/check-names.ts'

type CheckKey = 'proofs' | 'honestPrimary' | 'faultyPrimary' | 'allowed' | 'durable' | 'decisions'

/** The checks that only contests have. The last three are shared with the other engines. */
export const pbftContestChecks: Readonly<Record<CheckKey, string>> = {
  proofs: 'a replica accepts a proof only if its votes were cast',
  honestPrimary: 'slow links and large requests do not keep replacing honest primaries',
  faultyPrimary: 'a faulty primary can delay requests only within the documented limits',
  allowed: contestChecks.allowed,
  durable: contestChecks.durable,
  decisions: contestChecks.decisions,
}

/** The coverage goals of the contests. */
export const pbftContestGoals = {
  rivals: 'two requests are prepared for one sequence number',
  forgedProof: 'a replica accepts a genuine proof that a faulty replica has assembled',
  installed: 'a replica installs a snapshot from a later configuration',
} as const

export type Checks = Readonly<Record<CheckKey | 'reads' | 'progress', Check>>

export function declareChecks(context: CheckContext): Checks {
  return {
    proofs: declareCheck(context, pbftContestChecks.proofs),
    honestPrimary: declareCheck(context, pbftContestChecks.honestPrimary),
    faultyPrimary: declareCheck(context, pbftContestChecks.faultyPrimary),
    allowed: declareCheck(context, pbftContestChecks.allowed),
    durable: declareCheck(context, pbftContestChecks.durable),
    decisions: declareCheck(context, pbftContestChecks.decisions),
    reads: declareCheck(context, checkNames.readIndex),
    progress: declareCheck(context, 'progress'),
  }
}

/** Fails the check if there is a flaw. `subject` is called only then, and says who did what. */
export function expectNoFlaw(check: Check, flaw: string | undefined, subject: () => string): void {
  check.markInForce()
  if (flaw !== undefined) check.fail(`${subject()}, but ${flaw}`)
}
