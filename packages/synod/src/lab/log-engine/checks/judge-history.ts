import { check, store, type History, type StoreOperation, type StoreResult } from '../../../history/index.ts'
import { declareCheck, type RunContext, type SimulatedNode } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'

/** Checks the clients' history at the end of a run. */
export type HistoryJudge = (
  history: History<StoreOperation, StoreResult>,
  stage: Pick<RunContext<SimulatedNode>, 'beat' | 'checks' | 'violation'>,
) => void

/**
 * Checks that the history is linearizable: that some order of the operations, each taking effect between its request
 * and its response, explains all results.
 *
 * `StoreRun` calls it at the end of a run, but receives it as an argument instead of importing it. A bundler can thus
 * omit the checker from programs that do not use it.
 */
export const judgeHistory: HistoryJudge = (history, stage) => {
  const linearizability = declareCheck(stage, checkNames.linearizability)
  // A run puts the check to the test only if some operation succeeded.
  if (history.events.some(({ type }) => type === 'ok')) linearizability.markInForce()

  const model = store()
  // The checker reads this clock as it works, and `beat` tells the simulator that the run does not hang. A real time
  // limit would make runs nondeterministic, so the clock never advances.
  const clock = (): number => {
    stage.beat()
    return 0
  }
  const verdict = check(history, model, { steps: 20_000_000, milliseconds: Infinity, clock })

  if (verdict.outcome === 'unknown')
    stage.violation(
      'judged in time',
      `the linearizability check did not finish within twenty million steps: ${verdict.limit}`,
    )
  if (verdict.outcome === 'not-linearizable') {
    const { client, operation, result, invoked } = verdict.blocked
    linearizability.fail(
      `${client} at ${invoked} ms: ${model.describe(operation, result)} cannot be linearized with the operations before it`,
    )
  }
}
