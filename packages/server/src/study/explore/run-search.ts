import { setImmediate } from 'node:timers/promises'
import { NamesMatter, searching, searchingWithSleepSets, walking } from 'synod/internal/explorer'
import type { Progress, Searching, SearchReport, Space } from 'synod/internal/explorer'
import { grouped } from 'synod/internal/simulator'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { ProgressLine } from '../../terminal/progress-line.ts'
import { deterministically } from './own-protocol.ts'
import { BatchStopped, type SearchWatchdog } from './search-watchdog.ts'
import type { ExploreOptions } from './settings.ts'

// Chooses the search algorithm for `synod explore`, and runs it in batches, so that it can show its progress and be
// interrupted. A `Space` has the states of a model, and a `Searching` is a search of it that is in progress.

/**
 * Chooses the search algorithm: depth first with sleep sets (which skip equivalent orders of independent events), a
 * plain breadth-first or depth-first search, or random walks. Throws `UsageError` if the options do not fit together.
 */
export function startSearch(model: string, space: Space, options: ExploreOptions): Searching {
  const { order, maxStates, seed, walks, all = false, sleepSets = false } = options
  const limits = { ...(maxStates !== undefined && { maxStates }), ...(seed !== undefined && { seed }) }
  // With --all, the search goes on after a violation.
  const stop = all ? 'never' : 'violation'

  if (walks !== undefined && order !== 'random') throw new UsageError('--walks requires --order random')
  if (sleepSets) {
    if (order === 'breadth' || order === 'random')
      throw new UsageError(`--sleep-sets searches depth first, so it cannot be combined with --order ${order}`)
    // `independence` says which of the model's events can be swapped without changing the result.
    if (space.independence === undefined) throw new UsageError(sleepSetsUnsupported(model))
    return searchingWithSleepSets(space, { ...limits, stop })
  }

  if (order !== 'random') return searching(space, { ...limits, order: order ?? 'breadth', stop })
  if (all)
    throw new UsageError('--all cannot be combined with --order random: random walks stop at the first violation')
  return walking(space, { ...limits, ...(walks !== undefined && { walks }) })
}

function sleepSetsUnsupported(model: string): string {
  return (
    `--sleep-sets cannot be used, because it is unknown which events of ${model} commute. It works for models of nodes ` +
    'and messages, but not for abstract specifications, --symmetry 1 or --duplicating 1'
  )
}

/**
 * Runs a search until it ends or the user presses Ctrl-C, and shows its progress meanwhile. A user's protocol needs a
 * `watchdog`, because its code may never return.
 */
export async function runSearch(
  search: Searching,
  watchdog?: SearchWatchdog,
): Promise<{ readonly report: SearchReport; readonly interrupted: boolean }> {
  const began = performance.now()
  let progress: Progress = { states: 0, depth: 0 }
  const line = new ProgressLine(() => progressText(progress, (performance.now() - began) / 1000))
  const interruption = new Interruption()
  // A handler for signals would have to wait for the end of a batch, whose time limit grows with each repetition.
  // Without one, a signal ends the process at once.
  if (watchdog?.isRepetition === true) interruption.release()

  // The search is a generator that yields its progress after each batch of states. Passing false to `next` makes it
  // stop early, and return its report so far.
  const runBatch = (): ReturnType<Searching['next']> => search.next(!interruption.happened)

  try {
    for (;;) {
      // `deterministically` makes clocks and random numbers throw, because a protocol that used them would have
      // outcomes that the search never sees.
      const { done, value } = deterministically(() => (watchdog === undefined ? runBatch() : watchdog.limit(runBatch)))
      if (done === true) return { report: value, interrupted: interruption.happened }
      progress = value

      // Let signals and timers run between two batches of states.
      await setImmediate()
    }
  } catch (error) {
    if (error instanceof BatchStopped && (await hasArrived(interruption))) {
      const message = `interrupted in ${error.message}, which may contain an endless loop`
      throw new CommandError(message, exitCodes.interrupted, { cause: error })
    }

    // The search throws `NamesMatter` if --symmetry was given, but the protocol's nodes are not interchangeable.
    throw error instanceof NamesMatter ? new UsageError(error.message, { cause: error }) : error
  } finally {
    interruption.release()
    line.end()
  }
}

/** Whether a signal has arrived, including one that has waited while the thread was blocked. */
async function hasArrived(interruption: Interruption): Promise<boolean> {
  // Node.js polls for signals between two rounds of immediates, but not always before the first.
  await setImmediate()
  await setImmediate()
  return interruption.happened
}

function progressText({ states, depth }: Progress, seconds: number): string {
  const rate = grouped(Math.round(states / seconds), 0)
  return `${grouped(states, 0)} states, depth ${depth}, ${rate} states/s`
}
