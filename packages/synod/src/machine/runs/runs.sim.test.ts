import { expect, test } from 'vitest'
import { exploreRuns } from '../../../test/fixtures/replicate/run-model.ts'

// A run is _pipelined_ if the leader made it on top of a run that was not applied yet.
//
// Goal: however runs are lost, duplicated or reordered, the result is as if the calls had executed one after the other.
// Method: `exploreRuns` builds every log of up to `depth` effective operations, with the production classes, and
// compares each step with a serial execution. Besides runs, a log can have commands that every member executes,
// migrations, and the suspension of a timer. For a longer search, set RUNS_DEPTH.

const depth = Number(process.env['RUNS_DEPTH'] ?? 3)

test('every log is a serial execution in which each call takes effect once', () => {
  // This throws for a log that is not such an execution.
  const report = exploreRuns(depth)

  // Passing would prove little unless the search had reached each of these situations.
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
