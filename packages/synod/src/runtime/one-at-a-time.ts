/**
 * Runs asynchronous tasks in order, each after the previous one has ended.
 *
 * Use it for file operations on a mount that may hang. A hanging operation occupies a thread of libuv's small pool,
 * which the member also needs to sync its journal. Operations that run through this class occupy at most one thread.
 */
export class OneAtATime {
  private lastTaskEnded: Promise<unknown> = Promise.resolve()

  async run<Result>(task: () => Promise<Result>): Promise<Result> {
    const result = this.lastTaskEnded.then(task)
    // The next task runs even if this one fails.
    this.lastTaskEnded = Promise.allSettled([result])
    return result
  }
}
