import { inspect } from 'node:util'
import { isError } from 'synod/internal/core'
import { counted } from 'synod/internal/simulator'
import { runSeed } from './run.ts'
import type { Run, Setup } from './run.ts'
import { timelineLines, timelineText } from './timeline/text.ts'

// What happens when a seed fails: it is "shrunk", and then reported. Shrinking repeats the seed with fewer and fewer
// faults for as long as it still fails in the same way, so that the report shows only the faults that matter.

/**
 * Limits the work of shrinking. It counts the simulation's callbacks and not real time, so that the result is the same
 * on every machine.
 */
const shrinkCallbacksMax = 1_500_000

/** A failed run that is ready to be reported. */
export interface Failure {
  readonly run: Run
  /** A sentence for the report, such as "Shrunk from 12 random faults to 2." */
  readonly remark: string
}

/** A scenario may throw any value. */
function messageOf(error: unknown): string {
  return isError(error) ? error.message : inspect(error)
}

function firstLineOf(error: unknown): string {
  const [firstLine = ''] = messageOf(error).split('\n', 1)
  return firstLine
}

/**
 * The first line of a run's error, with every number replaced by 0. Two runs fail "in the same way" if they have the
 * same signature. Undefined if the run has passed.
 */
function signatureOf({ failure }: Run): string | undefined {
  if (failure === undefined) return undefined

  return firstLineOf(failure.error).replaceAll(/\d+/g, '0')
}

/** Names a failure at once, because shrinking it can take longer than the user or the test runner will wait. */
export function shrinkingNotice({ seed, failure, randomFaults }: Run): string {
  const faults = counted(randomFaults.length, 'random fault')
  return `simulateCluster: seed ${seed} failed: ${firstLineOf(failure?.error)}\nShrinking its ${faults}…\n`
}

/**
 * Removes as many of a failed run's random faults and bottlenecks as possible, while it still fails in the same way.
 */
export async function shrinkFailure(setup: Setup, original: Run): Promise<Failure> {
  const { seed } = original
  const failsInSameWay = (run: Run): boolean => signatureOf(run) === signatureOf(original)
  const isAborted = (): boolean => setup.signal?.aborted === true

  // Step 1: shrinking needs a failure that repeats, so run the seed again unchanged. The checksum covers the times of
  // all events, but not their contents, which may harmlessly differ: a library may hand out other IDs, for example.
  const repeated = await runSeed(setup, seed, original.randomFaults)
  if (isAborted()) return partlyShrunk(original, original)
  if (!failsInSameWay(repeated) || repeated.checksum !== original.checksum)
    return { run: original, remark: differenceBetween(original, repeated) ?? nondeterminismAdvice }

  // Step 2: try to remove all faults at once, then each half, each quarter and so on, down to single faults.
  let smallest = repeated
  let callbacksSpent = 0
  for (const chunkSize of halvings(original.randomFaults.length)) {
    let chunkStart = 0
    while (chunkStart < smallest.randomFaults.length) {
      if (callbacksSpent > shrinkCallbacksMax || isAborted()) return partlyShrunk(original, smallest)

      const candidate = await runSeed(setup, seed, smallest.randomFaults.toSpliced(chunkStart, chunkSize))
      callbacksSpent += candidate.callbacks
      // If the chunk is not needed, it stays removed, and the next chunk moves up to `chunkStart`.
      if (failsInSameWay(candidate)) smallest = candidate
      else chunkStart += chunkSize
    }
  }

  // Step 3: try to remove the bottlenecks (slow links, disks and state machines), one type at a time.
  let { bottlenecks = [] } = setup
  for (const type of new Set(bottlenecks.map((bottleneck) => bottleneck.type))) {
    const fewer = bottlenecks.filter((bottleneck) => bottleneck.type !== type)
    const candidate = await runSeed({ ...setup, bottlenecks: fewer }, seed, smallest.randomFaults)
    if (failsInSameWay(candidate)) {
      smallest = candidate
      bottlenecks = fewer
    }
  }

  if (isAborted()) return partlyShrunk(original, smallest)
  return { run: smallest, remark: shrunkText(original, smallest) }
}

/** For 10, yields 10, 5, 3, 2 and 1. For 0, yields nothing. */
function* halvings(count: number): Generator<number> {
  for (let size = count; size > 1; size = Math.ceil(size / 2)) yield size
  if (count > 0) yield 1
}

/** The result if shrinking was aborted, or has used up its callbacks. */
function partlyShrunk(original: Run, smallest: Run): Failure {
  const caveat = smallest.randomFaults.length > 0 ? ' Shrinking stopped early, so fewer may be enough.' : ''
  return { run: smallest, remark: shrunkText(original, smallest) + caveat }
}

function shrunkText({ randomFaults: before }: Run, { randomFaults: after }: Run): string {
  if (after.length === 0) return 'It fails without random faults.'

  const faults = counted(before.length, 'random fault')
  return after.length < before.length ? `Shrunk from ${faults} to ${after.length}.` : `It has ${faults}.`
}

/** The advice for a seed whose runs differ from each other. */
export const nondeterminismAdvice: string =
  'The scenario depends on something outside the simulation, so its failures may not replay. Look for a variable ' +
  'that an earlier run has changed, or a library that was imported before synod/server/testing.'

/** Describes the first difference between two runs of one seed. Returns undefined if they were the same. */
export function differenceBetween(first: Run, second: Run): string | undefined {
  const firstLines = timelineLines(first)
  const secondLines = timelineLines(second)
  // Look one line past the end of the first run, so that a longer second run counts as different too.
  const differsAt = [...firstLines, undefined].findIndex((line, i) => line !== secondLines[i])
  const areTimelinesEqual = differsAt < 0
  if (areTimelinesEqual && first.checksum === second.checksum) return undefined

  const evidence = areTimelinesEqual
    ? ['The timelines are equal, but some timers or messages had other times.']
    : [`  first run:  ${firstLines[differsAt] ?? 'ended'}`, `  second run: ${secondLines[differsAt] ?? 'ended'}`]
  return [`A second run of seed ${first.seed} was different.`, ...evidence, nondeterminismAdvice].join('\n')
}

/** The report on a failure: the error, the timeline, and `replay`, which is the option or command that repeats it. */
export function failureText({ run, remark }: Failure, replay: string): string {
  const headline = `Seed ${run.seed} failed: ${messageOf(run.failure?.error)}`
  return [headline, '', timelineText(run), '', remark, `Replay it with ${replay}`].join('\n')
}
