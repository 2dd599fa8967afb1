import type { PbftContext } from './pbft-context.ts'
import { primaryOf } from './quorums.ts'
import { transitIntervals } from './slow-links.ts'
import type { PbftState } from './state.ts'

// Not in the paper, where backups suspect the primary only after a full timeout. A primary that responds just before
// each timeout could slow every request forever. Backups therefore compare request latency with the latency under other
// primaries.

/** Number of decisions per measurement. */
const decisionsPerSample = 8
/** A primary may be this many times slower than the median of the other primaries. */
const slowdownMax = 4
/** Additional tolerance, in status intervals, because network and disk latencies vary. */
const toleranceIntervals = 3

/**
 * Returns whether the primary should be replaced. Called each status interval, with the number of requests that were
 * `decided` in it.
 *
 * Each call adds the number of waiting requests to `pace.waited`. That sum, divided by the number of decisions, is the
 * average wait of a request in intervals (Little's law). If the whole cluster has become slow, the next primaries
 * measure as slow too, so this costs at most one view change for each replica.
 */
export function isPrimarySlow(pbft: PbftContext, decided: number): boolean {
  const { state, env } = pbft
  const { pace } = state

  for (const [id, { ageAtPrimary, request }] of Object.entries(state.waiting)) {
    // Our uplink may be delaying our own requests, and a faulty member may withhold its request from the primary.
    if (id === env.self || ageAtPrimary === undefined) continue
    if (ageAtPrimary >= transitIntervals(pbft, request)) pace.waited++
  }
  pace.decided += decided
  if (pace.decided < decisionsPerSample) return false

  const wait = pace.waited / pace.decided
  forgetPace(state)

  const primary = primaryOf(state, state.view)
  state.waits[primary] = wait

  const otherWaits = Object.entries(state.waits).flatMap(([id, other]) => (id === primary ? [] : [other]))
  const sorted = otherWaits.toSorted((a, b) => a - b)
  // Until another primary has been measured, only the tolerance applies.
  const median = sorted[Math.floor(sorted.length / 2)] ?? 0
  return wait > slowdownMax * median + toleranceIntervals
}

/** Restarts the measurement, for example in a new view. */
export function forgetPace(state: PbftState): void {
  state.pace = { waited: 0, decided: 0 }
}
