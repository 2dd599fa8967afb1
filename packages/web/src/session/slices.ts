import type { Recorded } from '../recording/recording.ts'

/** The longest time for which one slice of work blocks the page, in milliseconds. */
const sliceTime = 16

/** A run that is being simulated up to the time `to`. */
export interface Seek {
  readonly record: Recorded
  readonly to: number
  /** The simulated time from which this request started, for the progress bar. */
  readonly from: number
}

/**
 * Simulates a run in slices, so that the page stays responsive. Stops at the target time, at the end of the run, or when
 * `isFound` returns true or `isWanted` returns false after a slice. The first slice runs synchronously.
 */
export async function simulateInSlices(
  { record, to }: Seek,
  isWanted: () => boolean,
  isFound: () => boolean = () => false,
): Promise<void> {
  const isDone = (): boolean => record.isOver || record.now >= to

  while (!isDone() && !isFound()) {
    const end = performance.now() + sliceTime
    while (!isDone() && performance.now() < end) record.advance(Math.min(to, record.now + record.typicalLatency / 4))
    if (isDone()) return

    await nextTask()
    if (!isWanted()) return
  }
}

/** Runs a long computation in slices. Returns undefined if the result is no longer wanted. */
export async function inSlices<Result>(
  work: Generator<void, Result>,
  isWanted: () => boolean,
): Promise<Result | undefined> {
  for (;;) {
    const end = performance.now() + sliceTime
    while (performance.now() < end) {
      const { done, value } = work.next()
      if (done === true) return value
    }

    await nextTask()
    if (!isWanted()) return undefined
  }
}

/** Yields to the browser. It uses a message, because browsers throttle timers in background tabs. */
async function nextTask(): Promise<void> {
  const { port1, port2 } = new MessageChannel()
  await new Promise((resolve) => {
    port1.addEventListener('message', resolve, { once: true })
    port1.start()
    port2.postMessage(null)
  })
  port1.close()
}
