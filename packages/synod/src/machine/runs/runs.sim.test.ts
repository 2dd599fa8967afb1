import { expect, test } from 'vitest'
import { exploreRuns } from '../../../test/fixtures/replicate/run-model.ts'

// With `execution: 'leader'`, the log has _runs_: what a command did when the leader ran it. A run is _void_ if members
// skip it, because the state has changed since, and _pipelined_ if it was made before the previous one was applied.
//
// Goal: the safety argument in README.md holds for the real `MachineState` and `Speculation`. Method: an exhaustive search
// of the logs up to `depth`, which run-model.ts describes. For a longer search, set RUNS_DEPTH.

const depth = Number(process.env['RUNS_DEPTH'] ?? 3)

test('every log is a serial execution in which each call takes effect once', () => {
  // This throws for a log that is not such an execution.
  const report = exploreRuns(depth)

  // The search has reached every situation that the argument covers.
  expect([...report.situations].toSorted()).toEqual([
    'a call is repeated',
    'a migration is applied',
    'a pipelined run is applied',
    'a run is applied',
    'a run is void',
    'a timer fires',
    'a timer is suspended',
    'an old command is applied',
  ])
})
