import type { TableKey } from './keys.ts'
import type { Tree } from './tree.ts'

/** Putting `row` back under `key` undoes one write. */
interface Replaced {
  readonly tree: Tree
  readonly key: TableKey
  /** The row before the write, or an empty string if the key had none. */
  readonly row: string
}

/**
 * Remembers the rows that commands have replaced in the tables of `collections`, so that their writes can be undone.
 *
 * It works like a transaction with one level of nesting. `commit` or `rollback` ends each command. A _speculation_
 * encloses a series of commands, and at its end undoes all of them, even the committed ones.
 */
export class UndoLog {
  /** The rows that the current command has replaced. */
  private ofCommand: Replaced[] = []
  /** The rows that the committed commands of a speculation have replaced. Undefined outside a speculation. */
  private ofSpeculation: Replaced[] | undefined

  /** Whether the current command has changed anything. */
  get hasWrites(): boolean {
    return this.ofCommand.length > 0
  }

  /** Notes that the current command has replaced `row`. */
  add(tree: Tree, key: TableKey, row: string): void {
    // An array key is copied, because the user's code may change the array later.
    const keptKey = typeof key === 'object' ? [...key] : key
    this.ofCommand.push({ tree, key: keptKey, row })
  }

  commit(): void {
    if (this.ofSpeculation !== undefined) for (const replaced of this.ofCommand) this.ofSpeculation.push(replaced)
    this.ofCommand = []
  }

  rollback(): void {
    undo(this.ofCommand)
    this.ofCommand = []
  }

  /** Calls `work`, and then undoes the commands that it has committed. */
  speculate(work: () => void): void {
    const undoLog: Replaced[] = []
    this.ofSpeculation = undoLog
    try {
      work()
    } finally {
      this.ofSpeculation = undefined
      undo(undoLog)
    }
  }
}

/** Undoes the writes, newest first. */
function undo(replaced: readonly Replaced[]): void {
  for (const { tree, key, row } of replaced.toReversed()) tree.put(key, row)
}
