import { inspect } from 'node:util'
import { isError } from 'synod/internal/core'
import { counted } from 'synod/internal/simulator'
import { runSeed } from './run.ts'
import type { Run, Setup } from './run.ts'
import { timelineLines, timelineText } from './timeline/text.ts'

/** Limits the work of shrinking. It counts callbacks and not time, so that the result is the same on every machine. */
const shrinkCallbacksMax = 1_500_000

/** A failed seed after shrinking, which repeats the seed with fewer and fewer faults for as long as it still fails. */
export interface Failure {
  readonly run: Run
  /** A sentence on the result of shrinking. */
  readonly remark: string
}

/** A scenario may throw any value. */
function messageOf(error: unknown): string {
  return isError(error) ? error.message : inspect(error)
}

function firstLineOf(error: unknown): string {
  return messageOf(error).split('\n', 1).join()
}

/** Two failures are of the same kind if their first lines differ only in numbers. Undefined if the run has passed. */
function kindOf({ failure }: Run): string | undefined {
  if (failure === undefined) return undefined

  return firstLineOf(failure.error).replaceAll(/\d+/g, '0')
}

/** Names a failure at once, because shrinking it can take longer than the user or the test runner will wait. */
export function shrinkingNotice({ seed, failure, randomFaults }: Run): string {
  const faults = counted(randomFaults.length, 'random fault')
  return `simulateCluster: seed ${seed} failed: ${firstLineOf(failure?.error)}\nShrinking its ${faults}…\n`
}

/**
 * Repeats the failed run, and then removes as many of its random faults and bottlenecks as possible. A removal is kept
 * if the seed still fails in the same way. Both `simulateCluster` and `synod simulate server` report the result.
 */
export async function shrinkFailure(setup: Setup, failed: Run): Promise<Failure> {
  const { seed, randomFaults } = failed
  const isAborted = (): boolean => setup.signal?.aborted === true
  const stoppedEarly = (run: Run): Failure => {
    const caveat = run.randomFaults.length > 0 ? ' Shrinking stopped early, so fewer may be enough.' : ''
    return { run, remark: shrunkText(failed, run) + caveat }
  }

  let run = await runSeed(setup, seed, randomFaults)
  if (isAborted()) return stoppedEarly(failed)

  // Shrinking needs a failure that repeats. Values may differ between the two runs, such as IDs from a library's pool,
  // as long as the same events lead to the same failure.
  if (kindOf(run) !== kindOf(failed) || run.checksum !== failed.checksum)
    return { run: failed, remark: differenceBetween(failed, run) ?? differenceCauses }

  // Try to remove all faults at once, then each half, each quarter and so on, down to single faults.
  let callbacksSpent = 0
  for (let size = randomFaults.length; size > 0; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let at = 0; at < run.randomFaults.length;) {
      if (callbacksSpent > shrinkCallbacksMax || isAborted()) return stoppedEarly(run)

      const candidate = await runSeed(setup, seed, run.randomFaults.toSpliced(at, size))
      callbacksSpent += candidate.callbacks
      if (kindOf(candidate) === kindOf(failed)) run = candidate
      else at += size
    }
  }

  // Then try to remove the bottlenecks (slow links, disks and state machines), one type at a time.
  let { bottlenecks = [] } = setup
  for (const type of new Set(bottlenecks.map((bottleneck) => bottleneck.type))) {
    const fewer = bottlenecks.filter((bottleneck) => bottleneck.type !== type)
    const candidate = await runSeed({ ...setup, bottlenecks: fewer }, seed, run.randomFaults)
    if (kindOf(candidate) === kindOf(failed)) {
      run = candidate
      bottlenecks = fewer
    }
  }

  return isAborted() ? stoppedEarly(run) : { run, remark: shrunkText(failed, run) }
}

function shrunkText({ randomFaults: before }: Run, { randomFaults: after }: Run): string {
  if (after.length === 0) return 'It fails without random faults.'

  const faults = counted(before.length, 'random fault')
  return after.length < before.length ? `Shrunk from ${faults} to ${after.length}.` : `It has ${faults}.`
}

export const differenceCauses: string =
  'The scenario depends on something outside the simulation, so its failures may not replay. Look for a variable ' +
  'that an earlier run has changed, or a library that was imported before synod/server/testing.'

/** Describes the first difference between two runs of one seed. Returns undefined if they were the same. */
export function differenceBetween(first: Run, second: Run): string | undefined {
  const firstLines = timelineLines(first)
  const secondLines = timelineLines(second)
  // The extra element finds a second run that is longer than the first.
  const at = [...firstLines, undefined].findIndex((line, i) => line !== secondLines[i])
  if (at < 0 && first.checksum === second.checksum) return undefined

  const evidence =
    at < 0
      ? ['The timelines are equal, but some timers or messages had other times.']
      : [`  first run:  ${firstLines[at] ?? 'ended'}`, `  second run: ${secondLines[at] ?? 'ended'}`]
  return [`A second run of seed ${first.seed} was different.`, ...evidence, differenceCauses].join('\n')
}

/** The error, the timeline, and how to replay the run. */
export function failureText({ run, remark }: Failure, replay: string): string {
  const headline = `Seed ${run.seed} failed: ${messageOf(run.failure?.error)}`
  return [headline, '', timelineText(run), '', remark, `Replay it with ${replay}`].join('\n')
}
