import { availableParallelism } from 'node:os'
import { extname } from 'node:path'
import { isError } from 'synod/internal/core'
import type { SimulateClusterOptions } from './options.ts'
import { abortedIn } from './play-seed.ts'
import type { Pass, SeedTask } from './play-seed.ts'
import { TaskThread } from './task-thread.ts'

export interface SeedWorkerData {
  readonly options: SimulateClusterOptions
  /** The URL of the scenario's module. */
  readonly module: string
}

export type SeedReply = Pass | Error

/** A thread that shows no sign of life for this long is terminated. */
const hangsAfterMs = 60_000
/** How many seeds each thread may be ahead of the earliest one that is still running. */
const seedsAhead = 8

/** A thread with its queue of seeds. The queue is a chain of promises, and `last` is the reply to its last seed. */
interface Lane {
  readonly thread: TaskThread<SeedTask, SeedReply>
  last: Promise<unknown>
}

/**
 * Runs the seeds of a scenario's module on all cores, in threads that run `seed-worker`. Yields their results in order,
 * so the lowest failing seed is the one reported.
 */
export async function* playInThreads(
  { signal, ...options }: SimulateClusterOptions,
  module: URL,
  tasks: Iterable<SeedTask>,
): AsyncGenerator<Pass> {
  checkTransferable(options)

  const program = new URL(`./seed-worker${extname(import.meta.filename)}`, import.meta.url)
  const data: SeedWorkerData = { options, module: module.href }
  const cores = availableParallelism()
  const lanes: Lane[] = []
  const replies: { readonly seed: number; readonly reply: Promise<SeedReply | undefined> }[] = []

  const stop = async (): Promise<unknown> => Promise.all(lanes.map(async ({ thread }) => thread.stop()))
  const abort = (): void => void stop()

  /**
   * Yields the oldest replies, until only `length` are outstanding. A reply is undefined if its thread was stopped,
   * which the signal does when it is aborted.
   */
  async function* drainTo(length: number): AsyncGenerator<Pass> {
    for (const { seed, reply } of replies.splice(0, replies.length - length)) {
      const result = await reply
      if (isError(result)) throw result
      if (result !== undefined) yield result
      else if (signal !== undefined) throw abortedIn(seed, signal)
    }
  }

  signal?.addEventListener('abort', abort)
  try {
    let count = 0
    for (const task of tasks) {
      const { seed } = task
      // The seeds go to the lanes in turn. A lane's thread starts with its first seed.
      const lane = lanes[count % cores] ?? {
        thread: new TaskThread(program, data, hangsAfterMs),
        last: Promise.resolve(),
      }
      lanes[count % cores] = lane
      count++

      const reply = lane.last
        .then(async () => lane.thread.ask(task))
        .catch((cause: Error) => new Error(`The thread that ran seed ${seed} failed: ${cause.message}`))

      lane.last = reply
      replies.push({ seed, reply })
      yield* drainTo(seedsAhead * cores)
    }

    yield* drainTo(0)
  } finally {
    signal?.removeEventListener('abort', abort)
    await stop()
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
