import { TaskThread } from '../../simulation/task-thread.ts'
import type { Reply, Result, ShrunkRun, Task } from './tasks.ts'

/**
 * The main thread's handle on a worker thread that simulates a protocol. The base class provides `ask`, which sends the
 * worker a task and resolves to its reply, or to undefined if the worker is stopped first.
 */
export class Thread extends TaskThread<Task, Reply> {
  /** Resolves to undefined if the thread was stopped. Rejects with `ThreadDied`. */
  async run(seed: number, withTimeline: boolean): Promise<Result | undefined> {
    return resultOf(await this.ask({ type: 'run', seed, withTimeline }))
  }

  /** Runs a plan instead of a seed; otherwise like `run`. */
  async replay(plan: Result['plan'], withTimeline: boolean): Promise<Result | undefined> {
    return resultOf(await this.ask({ type: 'replay', plan, withTimeline }))
  }

  /**
   * Removes events from a failing plan. For each smaller plan that still fails, calls `onSmaller` with its size in
   * words, and the number of runs so far. Resolves to undefined if the plan did not fail again. Rejects with
   * `ThreadDied`.
   */
  async shrink(
    task: Omit<Extract<Task, { type: 'shrink' }>, 'type'>,
    onSmaller: (sizeText: string, runs: number) => void,
  ): Promise<ShrunkRun | undefined> {
    // Returns true for a progress report, after which `ask` keeps waiting for the final reply.
    const handleProgress = (message: Reply): boolean => {
      if (message.type !== 'smaller') return false

      onSmaller(message.sizeText, message.runs)
      return true
    }

    const reply = await this.ask({ type: 'shrink', ...task }, handleProgress)
    return reply?.type === 'shrunk' ? reply.small : undefined
  }
}

function resultOf(reply: Reply | undefined): Result | undefined {
  return reply?.type === 'ran' ? reply.result : undefined
}
