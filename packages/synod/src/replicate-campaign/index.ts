/**
 * The campaign of `synod simulate replicate`.
 *
 * @module
 */
export { coverageGoals, guarantees } from './guarantees.ts'
export { planOf, planText } from './plan.ts'
export { runPlan } from './run.ts'
