/**
 * Runs asynchronous tasks in order, each after the previous one has ended. A file operation on a mount that hangs keeps
 * its thread of libuv's pool, which the journal's syncs need too. Tasks that wait here take none.
 */
export class OneAtATime {
  private last: Promise<unknown> = Promise.resolve()

  async run<Result>(task: () => Promise<Result>): Promise<Result> {
    const result = this.last.then(task)
    this.last = Promise.allSettled([result])
    return result
  }
}
