import { Histogram } from '../../core/index.ts'

/**
 * A boolean is written as 0 or 1. A map gives one sample per entry, and its keys are the values of the metric's label.
 */
type Value = number | boolean | Histogram | ReadonlyMap<string, number>

/** A metric whose value is read from an object of the type `Sources`. */
export interface Metric<Sources> {
  readonly name: string
  readonly type: 'gauge' | 'counter' | 'histogram'
  readonly help: string
  /** The name of the label, for a metric whose value is a map. */
  readonly label: string | undefined
  /** Returns undefined to omit the metric. */
  readonly read: (sources: Sources) => Value | undefined
}

/**
 * Reads the metrics, and returns them in version 0.0.4 of Prometheus's text format. The format is written by hand,
 * because this package has no dependencies.
 */
export function exposition<Sources>(metrics: readonly Metric<Sources>[], sources: Sources): string {
  const lines: string[] = []
  for (const { name, type, help, label, read } of metrics) {
    const value = read(sources)
    if (value !== undefined)
      lines.push(`# HELP ${name} ${help}`, `# TYPE ${name} ${type}`, ...samples(name, label, value))
  }
  return `${lines.join('\n')}\n`
}

function samples(name: string, label: string | undefined, value: Value): string[] {
  if (typeof value !== 'object') return [`${name} ${Number(value)}`]
  if (value instanceof Histogram) return histogramSamples(name, value)
  return [...value].map(([key, sample]) => `${name}{${label}="${escaped(key)}"} ${sample}`)
}

function histogramSamples(name: string, { counts, bounds, sum }: Histogram): string[] {
  const buckets: string[] = []

  // A Prometheus bucket counts all values up to its bound, so it includes the counts of the lower buckets.
  let total = 0
  for (const [index, count] of counts.entries()) {
    total += count
    // The last bucket has no bound: it holds the values above all bounds.
    const upperBound = bounds[index] ?? '+Inf'
    buckets.push(`${name}_bucket{le="${upperBound}"} ${total}`)
  }
  return [...buckets, `${name}_sum ${sum}`, `${name}_count ${total}`]
}

/** Escapes the quotes, backslashes and line breaks in a label's value. */
function escaped(text: string): string {
  return text.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')
}
