import { parentPort } from 'node:worker_threads'
import { sizeOf, type Plan } from 'synod/internal/simulator'
import type { Protocol, TimelineEntry } from './protocols.ts'
import { planOf } from './scenario.ts'
import type { Reply, Result, ShrunkRun, Task, ThreadData } from './tasks.ts'

/** Executes the parent thread's tasks, one at a time. */
export function serve(protocol: Protocol, data: ThreadData): void {
  parentPort?.on('message', (task: Task) => {
    parentPort?.postMessage(execute(protocol, data, task), [])
  })
}

function execute(protocol: Protocol, { scenario, beats }: ThreadData, task: Task): Reply {
  const beat = (): void => void Atomics.add(beats, 0, 1)
  switch (task.type) {
    case 'run':
      return { type: 'ran', result: play(protocol, planOf(protocol, task.seed, scenario), task.withTimeline, beat) }
    case 'replay':
      return { type: 'ran', result: play(protocol, task.plan, task.withTimeline, beat) }
    case 'shrink':
      return { type: 'shrunk', small: shrinkRun(protocol, task, beat) }
  }
}

function play(protocol: Protocol, plan: Plan, withTimeline: boolean, beat: () => void): Result {
  const timeline: TimelineEntry[] = []
  const outcome = protocol.run(plan, { onEntry: withTimeline ? (one) => void timeline.push(one) : undefined, beat })
  const { violation, trace, simulated, answers, errands, situations, reached, fired, silent, progress, figures } =
    outcome
  const { hash, count } = trace
  return {
    plan,
    violation,
    trace: hash,
    events: count,
    simulated,
    answers,
    errands,
    situations,
    reached,
    fired,
    silent,
    faultsOverlapped: outcome.faultsOverlapped,
    progress,
    figures,
    checks: outcome.checks,
    timeline,
  }
}

export function shrinkRun(
  protocol: Protocol,
  task: Extract<Task, { type: 'shrink' }>,
  beat: () => void,
): ShrunkRun | undefined {
  let work = 0
  const shrunk = protocol.shrink(task.plan, task.invariant, {
    beat: () => {
      work++
      beat()
    },
    enough: () => work > task.work || Atomics.load(task.enough, 0) !== 0,
    progress: (plan, runs) => {
      parentPort?.postMessage({ type: 'smaller', events: sizeOf(plan), runs } satisfies Reply, [])
    },
  })
  if (shrunk === undefined) return undefined
  const { plan, outcome, runs, stoppedEarly } = shrunk
  return { plan, violation: outcome.violation, trace: outcome.trace.hash, runs, stoppedEarly }
}
