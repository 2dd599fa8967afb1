// The playground computes on the browser's main thread. To keep the page responsive, long work is cut into short
// slices, and the browser gets to draw and handle input between them.

import type { Recorded } from '../recording/recording.ts'

/** The longest time for which one slice of work blocks the page, in milliseconds. */
const sliceMs = 16

/** A run that is being simulated up to the time `to`. */
export interface Seek {
  readonly record: Recorded
  readonly to: number
  /** The simulated time from which this request started, for the progress bar. */
  readonly from: number
}

/**
 * Simulates a run in slices, until it reaches the time `to` or ends. The first slice runs synchronously.
 *
 * The caller can stop it sooner, between two slices: `isWanted` returns false once the result is no longer needed, and
 * `isFound` returns true once the run contains what the caller is looking for.
 */
export async function simulateInSlices(
  { record, to }: Seek,
  isWanted: () => boolean,
  isFound: () => boolean = () => false,
): Promise<void> {
  const isDone = (): boolean => record.isOver || record.now >= to

  while (!isDone() && !isFound()) {
    // Advance in small steps, a quarter of a message's latency each, so that no step overruns the slice by much.
    const sliceEnd = performance.now() + sliceMs
    while (!isDone() && performance.now() < sliceEnd)
      record.advance(Math.min(to, record.now + record.typicalLatency / 4))
    if (isDone()) return

    await yieldToBrowser()
    if (!isWanted()) return
  }
}

/**
 * Runs a long computation in slices. `work` must yield often, because a slice can end only there. Returns its result,
 * or undefined if `isWanted` returns false between two slices.
 */
export async function inSlices<Result>(
  work: Generator<void, Result>,
  isWanted: () => boolean,
): Promise<Result | undefined> {
  for (;;) {
    const sliceEnd = performance.now() + sliceMs
    while (performance.now() < sliceEnd) {
      const { done, value } = work.next()
      if (done === true) return value
    }

    await yieldToBrowser()
    if (!isWanted()) return undefined
  }
}

/** Lets the browser run. It waits for a message to itself, because a timer would be throttled in a background tab. */
async function yieldToBrowser(): Promise<void> {
  const { port1, port2 } = new MessageChannel()
  await new Promise((resolve) => {
    port1.addEventListener('message', resolve, { once: true })
    port1.start()
    port2.postMessage(null)
  })
  port1.close()
}
