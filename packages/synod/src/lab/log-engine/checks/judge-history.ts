import { check, store, type History, type StoreOperation, type StoreResult } from '../../../history/index.ts'
import { declareCheck, type RunContext, type SimulatedNode } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'

/** Checks the clients' history at the end of a run. */
export type HistoryJudge = (
  history: History<StoreOperation, StoreResult>,
  stage: Pick<RunContext<SimulatedNode>, 'beat' | 'checks' | 'violation'>,
) => void

/**
 * Checks that the history is linearizable. Calls that create subjects with it are marked pure, so that a bundler can
 * omit the checker from programs that do not use it.
 */
export const judgeHistory: HistoryJudge = (history, stage) => {
  const linearizability = declareCheck(stage, checkNames.linearizability)
  if (history.events.some(({ type }) => type === 'ok')) linearizability.inForce()

  const model = store()
  // A real time limit would make runs nondeterministic, so this clock never advances.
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
