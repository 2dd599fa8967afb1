/**
 * The simulations and models that `synod simulate`, `synod explore` and the playground run.
 *
 * Each protocol has a folder with its simulation, its model and its attacks. That folder's `index.ts` exports a
 * `ProtocolEntry`, and `registry.ts` lists all of these entries. Other packages in this repository import such a folder
 * as `synod/internal/lab/<protocol>`. The remaining folders are:
 *
 * - `simulation` and `model-checking`: parts that any protocol may use
 * - `log-engine`, `lock-step` and `chains`: parts that one family of protocols shares
 * - `flp`: the Fischer-Lynch-Paterson result that asynchronous consensus may never end, demonstrated on Paxos
 *
 * @module
 */
export { mineAfter } from './chains/mined-headers.ts'
export { spendAsProducer, spendAsValidator } from './chains/two-blocks.ts'
export type { LockStepSettings } from './lock-step/lock-step-description.ts'
export { judgeHistory, type HistoryJudge } from './log-engine/checks/judge-history.ts'
export { WatchesAndLocks } from './log-engine/watches-and-locks/watches-and-locks.ts'
export { describedModel, DescribedSpace } from './model-checking/described/described-model.ts'
export { NotExplorable } from './model-checking/described/plain-state.ts'
export { publishedCounts } from './model-checking/published-counts.ts'
export { mean, type Mean } from './simulation/mean.ts'
export { ownModels, ownSubjects } from './registry.ts'
