import { TaskThread } from '../../simulation/task-thread.ts'
import type { Reply, Result, ShrunkRun, Task } from './tasks.ts'

/** A thread of a protocol's campaign. Its program gets a `ThreadData`. */
export class Thread extends TaskThread<Task, Reply> {
  async run(seed: number, withTimeline: boolean): Promise<Result | undefined> {
    return resultOf(await this.ask({ type: 'run', seed, withTimeline }))
  }

  /** Runs a plan instead of a seed; otherwise like `run`. */
  async replay(plan: Result['plan'], withTimeline: boolean): Promise<Result | undefined> {
    return resultOf(await this.ask({ type: 'replay', plan, withTimeline }))
  }

  /** Resolves to undefined if the plan did not fail again. Rejects with `ThreadDied`. */
  async shrink(
    task: Omit<Extract<Task, { type: 'shrink' }>, 'type'>,
    smaller: (events: number, runs: number) => void,
  ): Promise<ShrunkRun | undefined> {
    const reply = await this.ask({ type: 'shrink', ...task }, (one) => {
      if (one.type === 'smaller') smaller(one.events, one.runs)
      return one.type === 'smaller'
    })
    return reply?.type === 'shrunk' ? reply.small : undefined
  }
}

function resultOf(reply: Reply | undefined): Result | undefined {
  return reply?.type === 'ran' ? reply.result : undefined
}
