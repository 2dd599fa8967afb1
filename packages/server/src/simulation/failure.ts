import { inspect } from 'node:util'
import { counted } from 'synod/internal/simulator'
import { runSeed } from './run.ts'
import type { Run, Setup } from './run.ts'
import { scenarioHost } from './os/speeds.ts'
import type { TimelineEntry } from './simulated-world.ts'

/** Limits the work of shrinking to some seconds. It counts callbacks, so that the result is the same on every machine. */
const shrinkCallbacksMax = 1_500_000
const timelineLinesMax = 60

/** A failed seed, reduced to few faults. */
export interface Failure {
  readonly run: Run
  /** The number of random faults before shrinking. */
  readonly originalFaults: number
  /** `unrepeatable`: the same seed gave a different run. `stopped`: shrinking reached its limit. */
  readonly shrinking: 'complete' | 'stopped' | 'unrepeatable'
}

/** A scenario may throw any value. */
function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : inspect(error)
}

/** Failures count as the same if their first lines differ only in numbers. */
function kindOf({ failure }: Run): string | undefined {
  return failure && messageOf(failure.error).split('\n', 1).join().replaceAll(/\d+/g, '0')
}

/** Repeats the failed run, and then removes as many of its random faults and bottlenecks as possible. */
export async function shrinkFailure(setup: Setup, failed: Run): Promise<Failure> {
  const { seed, randomFaults } = failed
  const originalFaults = randomFaults.length
  let run = await runSeed(setup, seed, randomFaults)
  if (kindOf(run) !== kindOf(failed) || run.callbacks !== failed.callbacks || run.duration !== failed.duration)
    return { run: failed, originalFaults, shrinking: 'unrepeatable' }
  let spent = 0
  for (let size = originalFaults; size > 0; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let at = 0; at < run.randomFaults.length;) {
      if (spent > shrinkCallbacksMax) return { run, originalFaults, shrinking: 'stopped' }
      const candidate = await runSeed(setup, seed, run.randomFaults.toSpliced(at, size))
      spent += candidate.callbacks
      if (kindOf(candidate) === kindOf(failed)) run = candidate
      else at += size
    }
  }
  let { bottlenecks = [] } = setup
  for (const type of new Set(bottlenecks.map((one) => one.type))) {
    const fewer = bottlenecks.filter((one) => one.type !== type)
    const candidate = await runSeed({ ...setup, bottlenecks: fewer }, seed, run.randomFaults)
    if (kindOf(candidate) === kindOf(failed)) [run, bottlenecks] = [candidate, fewer]
  }
  return { run, originalFaults, shrinking: 'complete' }
}

/** The error, the timeline, and how to replay the run. */
export function failureText({ run, originalFaults, shrinking }: Failure, replay: string): string {
  const { seed, failure, randomFaults, duration } = run
  const entries = [...run.timeline, { at: duration, source: failure?.process ?? scenarioHost, text: 'failed' }]
  // A scenario may log much, but faults and bottlenecks are always shown.
  const shown = entries.filter(
    ({ source }, i) => /^(fault|bottleneck)/.test(source) || i >= entries.length - timelineLinesMax,
  )
  const omitted = entries.length - shown.length
  const shrunk =
    randomFaults.length < originalFaults
      ? `Shrunk from ${counted(originalFaults, 'random fault')} to ${randomFaults.length}`
      : `It has ${counted(originalFaults, 'random fault')}`
  const outcome = {
    complete: originalFaults === 0 ? 'It fails without random faults.' : `${shrunk}.`,
    stopped: `${shrunk}. Shrinking reached its limit, so fewer may be enough.`,
    unrepeatable:
      'A second run of this seed was different. The scenario depends on something outside the simulation, ' +
      'such as a variable that an earlier run has changed.',
  }
  return [
    `Seed ${seed} failed: ${messageOf(failure?.error)}`,
    '',
    `Timeline${omitted > 0 ? ` (without ${counted(omitted, 'earlier line')})` : ''}:`,
    timelineText(shown),
    '',
    outcome[shrinking],
    `Replay it with ${replay}`,
  ].join('\n')
}

export function timelineText(entries: readonly TimelineEntry[]): string {
  const width = Math.max(...entries.map(({ source }) => source.length))
  return entries
    .map(({ at, source, text }) => `${(at / 1000).toFixed(3).padStart(9)} s  ${source.padEnd(width)}  ${text}`)
    .join('\n')
}
