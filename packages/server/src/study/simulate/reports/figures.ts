import { present } from 'synod/internal/core'
import type { Figure } from 'synod/internal/simulator'
import { table } from '../../../terminal/output.ts'
import { median, rough } from './numbers.ts'

/** One quantity of one series, over all runs. */
export interface Measured {
  readonly unit: string
  readonly samples: number
  readonly median: number
  readonly mean: number
  /** The 99th percentile. */
  readonly p99: number
}

/**
 * The combined measurements of the runs of `synod simulate`. A series is what was measured, such as one failure
 * detector with one timeout. A quantity is what was measured about it, such as its detection time.
 */
export class Figures {
  /** The values by series, and then by quantity. */
  private readonly samples = new Map<string, Map<string, { readonly unit: string; readonly values: number[] }>>()

  /** Adds the measurements of one run. */
  add(figures: readonly Figure[]): void {
    for (const { series, quantity, unit, values } of figures) {
      const quantities = this.samples.get(series) ?? new Map<string, { unit: string; values: number[] }>()
      this.samples.set(series, quantities)

      const collected = quantities.get(quantity) ?? { unit, values: [] }
      quantities.set(quantity, collected)
      collected.values.push(...values)
    }
  }

  get isEmpty(): boolean {
    return this.samples.size === 0
  }

  /** The series' names, sorted with numbers in numeric order. */
  get series(): readonly string[] {
    return [...this.samples.keys()].toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }))
  }

  /** The names of all quantities that any series has. */
  get quantities(): readonly string[] {
    const names = new Set<string>()
    for (const quantities of this.samples.values()) {
      for (const name of quantities.keys()) names.add(name)
    }
    return [...names]
  }

  /** The statistics of one quantity of one series, or undefined if it has no samples. */
  measured(series: string, quantity: string): Measured | undefined {
    const { unit = '', values = [] } = this.samples.get(series)?.get(quantity) ?? {}
    if (values.length === 0) return undefined

    const sorted = values.toSorted((a, b) => a - b)
    const sum = sorted.reduce((total, value) => total + value, 0)
    const middle = present(median(sorted), 'there are samples')
    const p99 = present(sorted[Math.ceil(sorted.length * 0.99) - 1], 'there are samples')
    return { unit, samples: sorted.length, median: middle, mean: sum / sorted.length, p99 }
  }

  json(): object {
    const ofSeries = (series: string): object =>
      Object.fromEntries(this.quantities.map((quantity) => [quantity, this.measured(series, quantity) ?? null]))
    return Object.fromEntries(this.series.map((series) => [series, ofSeries(series)]))
  }

  /** A table with a row for each series and a column for each quantity. It is empty without measurements. */
  text(): string {
    if (this.isEmpty) return ''

    const { quantities } = this
    const head = [
      'Measurements: median (p99)',
      ...quantities.map((quantity) => `${quantity}, ${this.unitOf(quantity)}`),
    ]
    const rows = this.series.map((series) => [
      series,
      ...quantities.map((quantity) => {
        const measured = this.measured(series, quantity)
        return measured === undefined ? '-' : `${rough(measured.median)} (${rough(measured.p99)})`
      }),
    ])

    return `\n${table([head, ...rows])}\n`
  }

  /** All series measure a quantity in the same unit, so this takes it from the first that has samples. */
  private unitOf(quantity: string): string {
    const units = this.series.map((series) => this.measured(series, quantity)?.unit)
    return units.find((unit) => unit !== undefined) ?? ''
  }
}
