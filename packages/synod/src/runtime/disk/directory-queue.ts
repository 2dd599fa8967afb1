/**
 * Runs the operations on a directory itself (renames, removals and syncs) one after the other. Without this queue, the
 * threads of libuv's pool would run them in any order, and a sync could miss an earlier rename.
 */
export class DirectoryQueue {
  /** Whether an operation is in progress. */
  isBusy = false
  private readonly waiting: ((startNext: () => void) => void)[] = []

  /** Runs `operation` after all earlier ones. It must call `startNext` when it has finished. */
  add(operation: (startNext: () => void) => void): void {
    this.waiting.push(operation)
    this.runNext()
  }

  private runNext(): void {
    if (this.isBusy) return
    const operation = this.waiting.shift()
    if (operation === undefined) return

    this.isBusy = true
    operation(() => {
      this.isBusy = false
      this.runNext()
    })
  }
}
