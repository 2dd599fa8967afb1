import { check, store, type History, type StoreOperation, type StoreResult } from '../../../history/index.ts'
import { declareCheck, type RunContext, type SimulatedNode } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'

/** Checks the clients' history at the end of a simulated run, and reports violations to the run's `stage`. */
export type HistoryJudge = (
  history: History<StoreOperation, StoreResult>,
  stage: Pick<RunContext<SimulatedNode>, 'beat' | 'checks' | 'violation'>,
) => void

/** The checker gives up after this many steps. */
const stepsMax = 20_000_000

/**
 * Checks that the history is linearizable: that some order of the operations, each taking effect between its request
 * and its response, explains all results.
 *
 * `StoreRun` calls it at the end of a run, but receives it as an argument instead of importing it. A bundler can thus
 * omit the checker from programs that do not use it.
 */
export const judgeHistory: HistoryJudge = (history, stage) => {
  const linearizability = declareCheck(stage, checkNames.linearizability)
  // Tell the simulator whether this run has put the check to the test, which takes at least one successful operation.
  if (history.events.some(({ type }) => type === 'ok')) linearizability.markInForce()

  // The checker reads a clock as it works, to enforce a time limit. A real limit would make runs nondeterministic, so
  // this clock never advances. It only uses the calls to tell the simulator, with `beat`, that the run does not hang.
  const clock = (): number => {
    stage.beat()
    return 0
  }
  const model = store()
  const verdict = check(history, model, { steps: stepsMax, milliseconds: Infinity, clock })

  if (verdict.outcome === 'unknown')
    stage.violation(
      'judged in time',
      `the linearizability check did not finish within twenty million steps: ${verdict.limit}`,
    )
  if (verdict.outcome === 'not-linearizable') {
    // `blocked` is the operation for which the checker found no place in the order.
    const { client, operation, result, invoked } = verdict.blocked
    linearizability.fail(
      `${client} at ${invoked} ms: ${model.describe(operation, result)} cannot be linearized with the operations before it`,
    )
  }
}
