import { availableParallelism } from 'node:os'
import { extname } from 'node:path'
import { isError } from 'synod/internal/core'
import type { SimulateClusterOptions } from './options.ts'
import { abortedIn } from './play-seed.ts'
import type { Pass, SeedTask } from './play-seed.ts'
import { TaskThread } from './task-thread.ts'

/** What each thread gets when it starts. */
export interface SeedWorkerData {
  readonly options: SimulateClusterOptions
  /** The URL of the scenario's module. */
  readonly module: string
}

/** A thread's reply for one seed: its statistics if it has passed, and otherwise the error with the report. */
export type SeedReply = Pass | Error

/** A thread that shows no sign of life for this long is terminated. */
const hangsAfterMs = 60_000
/** How many seeds per core may be handed out while the result of an earlier seed is still missing. */
const pendingSeedsPerCore = 8

/** A thread with its queue of seeds. A thread runs one seed at a time, so each seed waits for the one before it. */
interface Lane {
  readonly thread: TaskThread<SeedTask, SeedReply>
  /** Resolves when the last seed in the queue is done. */
  lastReply: Promise<unknown>
}

/** A seed that was handed to a lane, and whose result has not been yielded yet. */
interface PendingSeed {
  readonly seed: number
  /** Resolves with undefined if the thread was stopped first. */
  readonly reply: Promise<SeedReply | undefined>
}

/**
 * Runs the seeds of a scenario's module on all cores, in threads that run `seed-worker`. The results are yielded in the
 * order of the seeds, whichever finishes first. So the failure that is thrown is always that of the lowest failing
 * seed.
 */
export async function* playInThreads(
  { signal, ...options }: SimulateClusterOptions,
  module: URL,
  tasks: Iterable<SeedTask>,
): AsyncGenerator<Pass> {
  checkTransferable(options)

  // The worker's file has the same extension as this one: .ts in the sources, and .js once built.
  const program = new URL(`./seed-worker${extname(import.meta.filename)}`, import.meta.url)
  const data: SeedWorkerData = { options, module: module.href }
  const cores = availableParallelism()
  const threads = new SeedThreads(cores, () => new TaskThread(program, data, hangsAfterMs))
  const pending: PendingSeed[] = []
  const onAbort = (): void => void threads.stop()

  /** Waits for the oldest pending seeds and yields their results, until at most `limit` are pending. */
  async function* yieldOldest(limit: number): AsyncGenerator<Pass> {
    const surplus = Math.max(0, pending.length - limit)
    for (const { seed, reply } of pending.splice(0, surplus)) {
      const result = await reply
      if (isError(result)) throw result

      // A result is missing only if the threads were stopped, which means that the signal was aborted.
      if (result !== undefined) yield result
      else if (signal !== undefined) throw abortedIn(seed, signal)
    }
  }

  signal?.addEventListener('abort', onAbort)
  try {
    for (const task of tasks) {
      pending.push(threads.enqueue(task))
      yield* yieldOldest(pendingSeedsPerCore * cores)
    }

    yield* yieldOldest(0)
  } finally {
    signal?.removeEventListener('abort', onAbort)
    await threads.stop()
  }
}

/** Hands the seeds to a fixed number of lanes in turn. A lane's thread starts when the lane gets its first seed. */
class SeedThreads {
  private readonly laneCount: number
  private readonly startThread: () => Lane['thread']
  private readonly lanes: Lane[] = []
  private nextLane = 0

  constructor(laneCount: number, startThread: () => Lane['thread']) {
    this.laneCount = laneCount
    this.startThread = startThread
  }

  /** Queues a seed. If its thread dies, the reply resolves with an error, like that of a failed seed. */
  enqueue(task: SeedTask): PendingSeed {
    const lane = this.lanes[this.nextLane] ?? { thread: this.startThread(), lastReply: Promise.resolve() }
    this.lanes[this.nextLane] = lane
    this.nextLane = (this.nextLane + 1) % this.laneCount

    const { seed } = task
    const reply = lane.lastReply
      .then(async () => lane.thread.ask(task))
      .catch((cause: Error) => new Error(`The thread that ran seed ${seed} failed: ${cause.message}`))

    lane.lastReply = reply
    return { seed, reply }
  }

  async stop(): Promise<void> {
    await Promise.all(this.lanes.map(async ({ thread }) => thread.stop()))
  }
}

function checkTransferable(options: SimulateClusterOptions): void {
  for (const [name, value] of Object.entries(options)) {
    if (typeof value !== 'function') continue
    throw new TypeError(
      `simulateCluster: \`${name}\` is a function, which cannot be sent to another thread. ` +
        'Use a number, or import the scenario and pass it as a function',
    )
  }
}
