import { expect, test } from 'vitest'
import { Coverage } from './coverage.ts'
import { savedFailureText } from './finding-text.ts'
import type { SavedFailure } from '../finding.ts'
import { protocolNamed } from '../protocols.ts'
import { planOf } from '../files/scenario.ts'
import { summaryJson } from './summary-json.ts'
import { overlapWarning, summaryText } from './summary.ts'

// Goal: the output of `synod simulate` says when a result is weaker than it looks: if the faults came while the
// protocol had nothing to do, or if shrinking, which removes events from a failed run, stopped early.

const protocol = protocolNamed('paxos')
const plan = planOf(protocol, 1, { duration: 1, without: 'all' })

const overlapped = true
const missed = false
const hadNoFaults = undefined

/** The totals of a campaign. Each argument is a run, and says whether its faults overlapped the protocol's work. */
function coverageOf(...overlaps: (boolean | undefined)[]): Coverage {
  const coverage = new Coverage(() => 0)
  // A `patience` of 0 skips the liveness check.
  const run = { ...protocol.run({ ...plan, patience: 0 }), plan, trace: '', events: 0, timeline: [] }
  for (const [seed, faultsOverlapped] of overlaps.entries()) coverage.add(seed, { ...run, faultsOverlapped })
  return coverage
}

test('the summary counts the runs whose faults overlapped the work', () => {
  const coverage = coverageOf(overlapped, missed, hadNoFaults)
  const info = { protocol: 'paxos', first: 0, threads: 1, seconds: 1, interrupted: false }

  expect(summaryText(coverage, info)).toContain("Faults overlapped the protocol's work in 1 of 2 runs with faults")
  expect(summaryJson(coverage, info)).toMatchObject({ faultOverlap: { measured: 2, overlapped: 1 } })
})

test('there is a warning if faults overlapped the work in less than a third of the runs', () => {
  const isBuiltIn = false

  expect(overlapWarning(coverageOf(missed), isBuiltIn)).toMatch(/^Warning: in this run, no fault took effect/)
  expect(overlapWarning(coverageOf(overlapped, missed, missed, missed), isBuiltIn)).toMatch(
    /^Warning: in 3 of 4 runs, .*decidesOnce/s,
  )
  expect(overlapWarning(coverageOf(overlapped, missed, missed), isBuiltIn)).toBeUndefined()
  expect(overlapWarning(coverageOf(hadNoFaults), isBuiltIn)).toBeUndefined()
})

test('the warning for a built-in protocol gives no advice on describing it', () => {
  const isBuiltIn = true

  expect(overlapWarning(coverageOf(missed), isBuiltIn)).toMatch(/hardly tested\.$/)
})

test.each([
  { stopped: {}, text: /in 3 runs and 57.0 s\.\n/ },
  {
    // `time limit` is the name that `--json` has for the work limit.
    stopped: { stoppedBy: 'time limit' },
    text: /57.0 s\. Shrinking reached its work limit, so a smaller run may also fail\.\n/,
  },
  { stopped: { stoppedBy: 'interruption' }, text: /57.0 s\. Shrinking was interrupted, / },
] as const)('a shrunk run says whether shrinking had finished: $stopped', ({ stopped, text }) => {
  const saved: SavedFailure = {
    plan,
    trace: '',
    violation: { invariant: 'safety', message: 'it broke', at: 1, event: 1 },
    shrunk: { from: 9, to: 5, runs: 3, seconds: 57, ...stopped },
    unshrunk: undefined,
    place: { file: 'kept.json', bytes: 1, needsModule: false },
  }

  expect(savedFailureText(saved, protocol)).toMatch(text)
})

test('a run that was shrunk to a contest says so, and counts no events', () => {
  const saved: SavedFailure = {
    plan: { ...plan, contests: { first: 737, count: 1 } },
    trace: '',
    violation: { invariant: 'safety', message: 'it broke', at: 0, event: 0 },
    shrunk: { from: 9, to: 0, runs: 3, seconds: 57 },
    unshrunk: undefined,
    place: { file: 'kept.json', bytes: 1, needsModule: false },
  }

  expect(savedFailureText(saved, protocol)).toMatch(/^Shrunk to 1 contest, in 3 runs and 57.0 s\.\n {2}contest 737 /)
})
