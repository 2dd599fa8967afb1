/**
 * Stops an endless iteration over a table. A command that adds a later entry for each entry that it reads never reaches
 * the end of the table, and would block every member forever.
 *
 * The limits and the error in this file decide the outcomes of commands. A replayed log must have the same outcomes, so
 * they must never change.
 *
 * @module
 */
import type { Tree } from './tree.ts'

/**
 * A row is the text of one entry. Reading it costs its length in characters, plus this fixed amount. The length counts
 * because a command whose keys keep growing would otherwise exhaust the memory before its budget.
 */
const fixedCostPerRow = 160
/** Enough for about 100,000 short rows. */
const initialBudget = 16 * 1024 * 1024
/** The second budget is enough to read the whole table this many times. */
const passesMax = 10

/**
 * The budget of one iteration. Measuring a table takes time, so the iteration starts with a fixed budget. If it spends
 * that, it gets a second and last budget, which depends on the size of the table.
 */
export class IterationBudget {
  private readonly table: string
  private left = initialBudget
  private isExtended = false

  constructor(table: string) {
    this.table = table
  }

  /** Pays for reading a row of `tree`, which holds the table. Throws a `TypeError` once both budgets are spent. */
  spend(row: string, tree: Tree): void {
    this.left -= row.length + fixedCostPerRow
    if (this.left >= 0) return

    if (this.isExtended)
      throw new TypeError(
        `the iteration over table ${this.table} keeps reaching entries that were added meanwhile: copy the range into an array first`,
      )

    this.left = passesMax * costOfOnePass(tree)
    this.isExtended = true
  }
}

function costOfOnePass(tree: Tree): number {
  const lengthOfAllRows = tree.pages().reduce((sum, page) => sum + page.length, 0)
  return lengthOfAllRows + fixedCostPerRow * tree.size
}
