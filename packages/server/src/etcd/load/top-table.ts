const rowsMax = 256
/** When the table is full, it keeps this many of the top rows for each measure. */
const keptRows = 32
/** A report shows this many of the top rows for each measure. */
const reportedRows = 20

interface Row<Measure extends string, Label> {
  readonly id: string
  /** Describes the row to the reader of the report. The table only stores it. */
  readonly label: Label
  readonly sums: Record<Measure, number>
}

/**
 * A table of the load report, which sums amounts in bounded memory. A row stands for something that causes load, such
 * as a client. A measure is a column, such as requests or bytes.
 *
 * When the table is full, it keeps the rows with the largest sums in each measure, and forgets the others. A forgotten
 * row starts again from zero, so a sum can be too low, but never too high.
 */
export class TopTable<Measure extends string, Label> {
  private readonly measures: readonly Measure[]
  private rows = new Map<string, Row<Measure, Label>>()

  constructor(measures: readonly Measure[]) {
    this.measures = measures
  }

  /** Adds the amounts to the row with this ID. Creates the row if there is none. */
  add(id: string, label: Label, amounts: Readonly<Record<Measure, number>>): void {
    const sums = this.rows.get(id)?.sums
    if (sums !== undefined) {
      for (const measure of this.measures) sums[measure] += amounts[measure]
      return
    }

    if (this.rows.size >= rowsMax) {
      const kept = this.heaviest(keptRows)
      this.rows = new Map(kept.map((row) => [row.id, row]))
    }
    this.rows.set(id, { id, label, sums: { ...amounts } })
  }

  addAll(other: TopTable<Measure, Label>): void {
    for (const { id, label, sums } of other.rows.values()) this.add(id, label, sums)
  }

  /** The rows that are among the `count` largest in at least one measure. */
  heaviest(count: number = reportedRows): Row<Measure, Label>[] {
    const rows = [...this.rows.values()]
    const topRowsBy = (measure: Measure): Row<Measure, Label>[] =>
      rows
        .filter(({ sums }) => sums[measure] > 0)
        .toSorted((a, b) => b.sums[measure] - a.sums[measure])
        .slice(0, count)
    return [...new Set(this.measures.flatMap(topRowsBy))]
  }
}
