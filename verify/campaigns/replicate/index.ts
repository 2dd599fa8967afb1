/**
 * The campaigns `replicate`, `joining`, `pages` and `libsql`, and the parts of the last that the chaos run shares.
 *
 * @module
 */
export { Checks } from './checks.ts'
export { coverageGoals, guarantees, Violation } from './guarantees.ts'
export { joiningCoverageGoals, joiningGuarantees } from './joining/guarantees.ts'
export { joiningPlanOf, joiningPlanText } from './joining/plan.ts'
export { runJoiningPlan } from './joining/run.ts'
export type { Caller } from './libsql/caller.ts'
export { libsqlCoverageGoals, libsqlGuarantees } from './libsql/guarantees.ts'
export { checkHistory, type Call } from './libsql/history.ts'
export { createSchema, type FinalState } from './libsql/ledger.ts'
export { readFinalState } from './libsql/lone-calls.ts'
export { libsqlPlanOf, libsqlPlanText } from './libsql/plan.ts'
export { runLibsqlPlan } from './libsql/run.ts'
export { callOnce, mixes } from './libsql/workload.ts'
export { pagesCoverageGoals, pagesGuarantees } from './pages/guarantees.ts'
export { pagesPlanOf, pagesPlanText } from './pages/plan.ts'
export { runPagesPlan } from './pages/run.ts'
export { planOf, planText } from './plan.ts'
export { runPlan, type Run } from './run.ts'
