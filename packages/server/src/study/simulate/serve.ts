import { parentPort } from 'node:worker_threads'
import type { Protocol } from './protocols.ts'
import { runPlan, runSeed } from './run-seed.ts'
import { planSizeText } from './plan-size.ts'
import type { Reply, ShrunkRun, Task, ThreadData } from './tasks.ts'

/** The main function of a worker thread of `synod simulate`. It executes the parent thread's tasks, one at a time. */
export function serve(protocol: Protocol, data: ThreadData): void {
  parentPort?.on('message', (task: Task) => {
    parentPort?.postMessage(execute(protocol, data, task), [])
  })
}

function execute(protocol: Protocol, { scenario, beats }: ThreadData, task: Task): Reply {
  // The simulator calls `beat` for each event that it simulates. Each call increments a counter in shared memory. If
  // that counter stops changing, the parent thread concludes that this thread hangs.
  const beat = (): void => void Atomics.add(beats, 0, 1)
  switch (task.type) {
    case 'run':
      return { type: 'ran', result: runSeed(protocol, task.seed, scenario, { withTimeline: task.withTimeline, beat }) }
    case 'replay':
      return { type: 'ran', result: runPlan(protocol, task.plan, { withTimeline: task.withTimeline, beat }) }
    case 'shrink':
      return { type: 'shrunk', small: shrinkRun(protocol, task, beat) }
  }
}

/**
 * Shrinks a failing plan: removes its faults and requests for as long as the run still fails. Returns undefined if the
 * plan does not fail again in the first place.
 *
 * Shrinking takes many runs, and stops early in two cases: when these runs together have simulated more events than
 * the task allows, or when the user has pressed Ctrl-C. The parent thread signals the latter through shared memory.
 */
export function shrinkRun(
  protocol: Protocol,
  task: Extract<Task, { type: 'shrink' }>,
  beat: () => void,
): ShrunkRun | undefined {
  const { eventsMax, stopFlag } = task
  let eventsSimulated = 0

  const shrunk = protocol.shrink(task.plan, task.invariant, {
    beat: () => {
      eventsSimulated++
      beat()
    },
    enough: () => eventsSimulated > eventsMax || Atomics.load(stopFlag, 0) !== 0,
    // Tell the parent thread about each smaller plan.
    progress: (plan, runs) => {
      parentPort?.postMessage({ type: 'smaller', sizeText: planSizeText(plan), runs } satisfies Reply, [])
    },
  })
  if (shrunk === undefined) return undefined

  const { plan, outcome, runs, stoppedEarly } = shrunk
  return { plan, violation: outcome.violation, trace: outcome.trace.hash, runs, stoppedEarly }
}
