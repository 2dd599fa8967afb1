import type { Coverage } from './coverage.ts'
import { median } from './numbers.ts'
import { sortedByName, withoutEffect } from './summary-tables.ts'
import type { CampaignInfo } from './summary.ts'

// The `--json` report of `synod simulate`. Scripts rely on its field names, so some differ from those in the code:
// `situations` are coverage goals, `errands` are admin operations, and `figures` are the protocol's own measurements.

/**
 * A _campaign_ is a series of simulated runs, one for each seed from `first` on, and its `Coverage` adds up what
 * happened in them. Returns those totals as JSON. Times have the unit in their names.
 */
export function summaryJson(
  coverage: Coverage,
  { protocol, first, threads, seconds, interrupted }: CampaignInfo,
): object {
  return {
    protocol,
    interrupted,
    seeds: { run: coverage.seeds, first, last: coverage.lastSeed ?? null },
    ...(coverage.shortRuns === 0 ? {} : { shortRuns: coverage.shortRuns }),
    // The seeds whose runs have not finished.
    underWay: coverage.inProgress.map(({ seed }) => seed),
    threads,
    seconds: Math.round(seconds * 10) / 10,
    simulatedHours: toSixDecimals(coverage.hours),
    hoursPerSecond: toSixDecimals(coverage.hours / seconds),
    events: coverage.events,
    operations: coverage.operations,
    errands: coverage.adminOperations,
    faults: Object.fromEntries(sortedByName(coverage.faults)),
    // The faults and admin operations that were planned, but took effect in no run.
    withoutEffect: withoutEffect(coverage),
    // `overlap` counts the runs in which a fault hit while the protocol was at work.
    ...(coverage.overlap.measured === 0 ? {} : { faultOverlap: coverage.overlap }),
    situations: Object.fromEntries(coverage.runsByGoal),
    unreached: unreached(coverage),
    // For each check, the number of runs in which it could have failed.
    ...coverage.checks.json(),
    ...(coverage.figures.isEmpty ? {} : { figures: coverage.figures.json() }),
    // How long the nodes took to make progress again after the faults had ended.
    liveness: {
      runs: coverage.recoveryTimes.length,
      medianMs: median(coverage.recoveryTimes) ?? null,
      worstMs: coverage.recoveryTimes.length === 0 ? null : Math.max(...coverage.recoveryTimes),
    },
  }
}

function toSixDecimals(value: number): number {
  return Math.round(value * 1e6) / 1e6
}

/** The coverage goals that no run has reached. */
function unreached({ runsByGoal }: Coverage): string[] {
  return [...runsByGoal].flatMap(([name, runs]) => (runs === 0 ? [name] : []))
}
