// These limits and the error decide the outcomes of commands, so they must never change.
import type { Tree } from './tree.ts'

/**
 * Reading a row costs its length in characters, plus this much. If only the rows were counted, a command whose keys keep
 * growing would exhaust the memory before its budget.
 */
const rowCost = 160
/** About 100,000 short rows. */
const initialBudget = 16 * 1024 * 1024
/** How often an iteration may read the whole table, once it has spent the initial budget. */
const passesMax = 10

/**
 * Limits one iteration over a table inside a command. An iteration that keeps reaching the entries that its command
 * adds would otherwise block every member forever. It starts with a fixed budget, which is extended once to fit the
 * table.
 */
export class IterationBudget {
  private readonly table: string
  private left = initialBudget
  private isExtended = false

  constructor(table: string) {
    this.table = table
  }

  /** Throws a `TypeError` once the budget is spent. Only a long iteration pays for measuring the table. */
  spend(row: string, tree: Tree): void {
    this.left -= row.length + rowCost
    if (this.left >= 0) return

    if (this.isExtended)
      throw new TypeError(
        `the iteration over table ${this.table} keeps reaching entries that were added meanwhile: copy the range into an array first`,
      )

    const tableCost = tree.pages().reduce((sum, page) => sum + page.length, rowCost * tree.size)
    this.left = passesMax * tableCost
    this.isExtended = true
  }
}
