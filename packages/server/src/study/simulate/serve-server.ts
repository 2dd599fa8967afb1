import { invocation } from '../../base/shell.ts'
import { parentPort } from 'node:worker_threads'
import { guarantees, type Guarantee } from '../../simulation/campaign/guarantees.ts'
import { planOf } from '../../simulation/campaign/plan.ts'
import { campaignSetup } from '../../simulation/campaign/scenario.ts'
import { failureText, shrinkFailure } from '../../simulation/failure.ts'
import { intercept } from '../../simulation/node/interception.ts'
import { runSeed } from '../../simulation/run.ts'
import { timelineText } from '../../simulation/timeline/text.ts'

export interface ServerTask {
  readonly seed: number
  readonly withTimeline: boolean
}

/** The outcome of one seed of `synod simulate server`. */
export interface ServerRun {
  /** The simulated time in milliseconds. */
  readonly duration: number
  readonly faults: number
  /** How often each check was made. */
  readonly checks: ReadonlyMap<string, number>
  /** Each guarantee, with whether it was in force: whether its precondition held, so that it could have failed. */
  readonly inForce: ReadonlyMap<string, boolean>
  /** Only if the task asked for it. */
  readonly timeline: string | undefined
  /** The report on a failed seed, after shrinking. */
  readonly violation: string | undefined
}

/**
 * The main function of a worker thread of `synod simulate server`. It runs the parent thread's seeds, one at a time.
 *
 * `beats` is a counter in shared memory, which this thread increments every second. If simulated code gets stuck in a
 * loop, the counter stops, and the parent knows that the thread hangs.
 */
export function serveServer(beats: Int32Array): void {
  setInterval(() => Atomics.add(beats, 0, 1), 1000)

  // From here on, a simulated process gets simulated timers, clocks, random numbers and sockets.
  intercept()

  parentPort?.on('message', (task: ServerTask) => {
    // A rejection is left unhandled on purpose. It ends the thread, and the parent reports that with the seed.
    // The empty list says that no buffers are transferred with the message.
    void simulateSeed(task).then((run) => parentPort?.postMessage(run, []))
  })
}

async function simulateSeed({ seed, withTimeline }: ServerTask): Promise<ServerRun> {
  // The run fills in these two collections as it makes its checks.
  const checks = new Map<string, number>()
  const inForce = new Set<Guarantee>()
  const run = await runSeed(campaignSetup(planOf(seed), checks, inForce), seed)

  // Shrinking repeats a failed seed with fewer and fewer faults. Those runs must not add to the counts in `checks`, so
  // they count in a new map, which is thrown away.
  const failure = run.failure && (await shrinkFailure(campaignSetup(planOf(seed), new Map()), run))

  return {
    duration: run.duration,
    faults: run.faults,
    checks,
    inForce: new Map(guarantees.map((name) => [name, inForce.has(name)])),
    timeline: withTimeline && failure === undefined ? timelineText(run) : undefined,
    violation: failure && failureText(failure, `${invocation()} simulate server --seed ${seed}`),
  }
}
