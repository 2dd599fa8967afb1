/**
 * Runs asynchronous tasks in order, each after the previous one has ended.
 *
 * It is for file operations on a mount that may hang. Each hanging operation occupies a thread of libuv's pool, which
 * the journal's syncs need too. Run through this class, they occupy at most one.
 */
export class OneAtATime {
  private last: Promise<unknown> = Promise.resolve()

  async run<Result>(task: () => Promise<Result>): Promise<Result> {
    const result = this.last.then(task)
    // The next task runs even if this one fails.
    this.last = Promise.allSettled([result])
    return result
  }
}
