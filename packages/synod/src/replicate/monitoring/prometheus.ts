import { Histogram } from '../../core/index.ts'

/** A map has one value for each value of the metric's label. */
type Value = number | boolean | Histogram | ReadonlyMap<string, number>

export interface Metric<Sources> {
  readonly name: string
  readonly type: 'gauge' | 'counter' | 'histogram'
  readonly help: string
  readonly label: string | undefined
  /** Returns undefined to omit the metric. */
  readonly read: (sources: Sources) => Value | undefined
}

/** Writes version 0.0.4 of Prometheus's text format. This package has no dependencies, so it cannot use prom-client. */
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

/** In Prometheus, each bucket also counts the values of all lower ones. */
function histogramSamples(name: string, { counts, bounds, sum }: Histogram): string[] {
  const buckets: string[] = []
  let total = 0
  for (const [index, count] of counts.entries()) {
    total += count
    buckets.push(`${name}_bucket{le="${bounds[index] ?? '+Inf'}"} ${total}`)
  }
  return [...buckets, `${name}_sum ${sum}`, `${name}_count ${total}`]
}

function escaped(text: string): string {
  return text.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')
}
