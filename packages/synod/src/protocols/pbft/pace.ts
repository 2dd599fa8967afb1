import type { NodeId } from '../../core/index.ts'
import type { PbftContext } from './pbft-context.ts'
import { primaryOf } from './quorums.ts'
import { distanceIntervals } from './slow-links.ts'
import type { PbftState } from './state.ts'

// Detects a primary that is slow on purpose. In the PBFT paper, backups suspect the primary only after a full timeout,
// so a primary that responds just before each timeout could slow every request forever. Here, backups also measure how
// long requests wait, and compare that with the waits under other primaries.
//
// If the whole cluster becomes slow, an honest primary is replaced needlessly. But its successors then measure as slow
// too, which raises the standard of comparison. So this happens at most once for each replica.
//
// Time is counted in status intervals, the period of the replica's main timer.

/** Number of decisions per measurement. */
const decisionsPerSample = 8
/** A primary may be this many times slower than the median of the other primaries. */
const slowdownMax = 4
/** Additional tolerance, in status intervals, because network and disk latencies vary. */
const toleranceIntervals = 3
/**
 * A large request makes the measurements around it slow, so this many are ignored. The limit keeps a faulty primary
 * from excusing its slowness forever with large requests of its own.
 */
const excusedSamplesMax = 2

/**
 * Called each status interval, with the number of requests that were decided in it. Returns whether the primary should
 * be replaced.
 */
export function isPrimarySlow(pbft: PbftContext, newDecisions: number): boolean {
  const { state } = pbft
  const { pace } = state

  if (state.sizeAllowance === undefined) delete state.excusedSamples
  else pace.sizeAllowance = Math.max(pace.sizeAllowance ?? 0, state.sizeAllowance)

  // Every request that is waiting now has waited for one more interval.
  pace.waited += countWaitingForPrimary(pbft)
  pace.decided += newDecisions
  if (pace.decided < decisionsPerSample) return false

  // The sample is complete. Compute the average wait of a request, and begin the next sample.
  const wait = pace.waited / pace.decided
  forgetPace(state)

  const primary = primaryOf(state, state.view)
  const median = medianWaitOfOthers(state, primary)
  const waitMax = slowdownMax * median + toleranceIntervals
  const isSlow = wait > waitMax
  const isExplainedBySize = wait - (pace.sizeAllowance ?? 0) <= waitMax
  if (isSlow && isExplainedBySize && tryExcuseSample(state)) return false

  state.waits[primary] = wait
  return isSlow
}

/** Returns whether one more slow measurement may be ignored, and counts it. */
function tryExcuseSample(state: PbftState): boolean {
  const excused = state.excusedSamples ?? 0
  if (excused >= excusedSamplesMax) return false

  state.excusedSamples = excused + 1
  return true
}

/** Counts the waiting requests whose delay can be blamed on the primary. */
function countWaitingForPrimary(pbft: PbftContext): number {
  const { state, env } = pbft
  let count = 0

  // `ageAtPrimary` is the number of intervals for which the primary is known to have had the request.
  for (const [id, { ageAtPrimary, request }] of Object.entries(state.waiting)) {
    // Our own request may be delayed by our own uplink.
    if (id === env.self) continue
    // The primary is not known to have this request, and a faulty member may be withholding it.
    if (ageAtPrimary === undefined) continue

    // The first intervals of a wait are explained by the distance between the replicas.
    if (ageAtPrimary >= distanceIntervals(pbft, request)) count++
  }
  return count
}

/** The median of the average waits under the other primaries, or 0 if no other primary has been measured. */
function medianWaitOfOthers(state: PbftState, primary: NodeId): number {
  const otherWaits = Object.entries(state.waits).flatMap(([id, wait]) => (id === primary ? [] : [wait]))
  const sorted = otherWaits.toSorted((a, b) => a - b)
  return sorted[Math.floor(sorted.length / 2)] ?? 0
}

/** Restarts the measurement, for example in a new view. */
export function forgetPace(state: PbftState): void {
  state.pace = { waited: 0, decided: 0 }
}
