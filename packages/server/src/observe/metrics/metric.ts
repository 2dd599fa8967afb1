import type { Histogram } from 'synod/internal/core'
import type { Sources } from './sources.ts'

// The building blocks with which etcd-metrics.ts and synod-metrics.ts define their metrics. A metric stores nothing: it
// reads its values from a member's `Sources` at each scrape.

export type Labels = Readonly<Record<string, string>>

/** One line of a metric. */
interface Sample {
  readonly labels: Labels
  readonly value: number
  /** Set if it differs from the metric's name, as for the buckets of a histogram. */
  readonly metricName?: string
}

/** A metric, and the function that reads its values. The help text also appears in docs/reference/metrics.md. */
export interface MetricDefinition {
  readonly name: string
  readonly help: string
  /**
   * `untyped` is for a counter whose name would collide with a gauge's. OpenMetrics identifies a counter `x_total` as
   * `x`, so there cannot also be a gauge `x`.
   */
  readonly type: 'counter' | 'gauge' | 'histogram' | 'untyped'
  read(sources: Sources): readonly Sample[]
}

/** Metrics, by the heading under which the reference lists them. */
export type MetricGroups = Readonly<Record<string, readonly MetricDefinition[]>>

/** A metric of one running member. */
export interface BoundMetric extends Omit<MetricDefinition, 'read'> {
  read(): readonly Sample[]
}

/** Ties the definitions to the member from which they read their values. */
export function bindMetrics(groups: MetricGroups, sources: Sources): BoundMetric[] {
  return Object.values(groups)
    .flat()
    .map((metric) => ({ name: metric.name, help: metric.help, type: metric.type, read: () => metric.read(sources) }))
}

type Read<Value> = (sources: Sources) => Value
/** The series of one metric, as `[labels, value]` pairs. */
export type ByLabels<Value> = readonly (readonly [Labels, Value])[]

export function gauge(name: string, help: string, read: Read<number>): MetricDefinition {
  return labelled('gauge', name, help, (sources) => [[{}, read(sources)]])
}

export function counter(name: string, help: string, read: Read<number>): MetricDefinition {
  return labelled('counter', name, help, (sources) => [[{}, read(sources)]])
}

/** A metric with one series for each set of labels that `read` returns. */
export function labelled(
  type: 'counter' | 'gauge' | 'untyped',
  name: string,
  help: string,
  read: Read<ByLabels<number>>,
): MetricDefinition {
  return { name, help, type, read: (sources) => read(sources).map(([labels, value]) => ({ labels, value })) }
}

/** Several histograms with different labels. */
export function histograms(name: string, help: string, read: Read<ByLabels<Histogram>>): MetricDefinition {
  return {
    name,
    help,
    type: 'histogram',
    read: (sources) => read(sources).flatMap(([labels, values]) => samplesOf(name, labels, values)),
  }
}

export function histogram(name: string, help: string, read: Read<Histogram>): MetricDefinition {
  return histograms(name, help, (sources) => [[{}, read(sources)]])
}

/**
 * The lines of one histogram. `counts` has one bucket for each of the `bounds`, and a last one without a bound. In
 * Prometheus's format, a bucket also includes all lower ones, and its label `le` is its upper bound.
 */
function samplesOf(name: string, labels: Labels, { bounds, counts, sum }: Histogram): Sample[] {
  const buckets: Sample[] = []
  let count = 0
  for (const [i, inBucket] of counts.entries()) {
    count += inBucket
    const le = bounds[i] === undefined ? '+Inf' : String(bounds[i])
    buckets.push({ metricName: `${name}_bucket`, labels: { ...labels, le }, value: count })
  }

  return [
    ...buckets,
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: count },
  ]
}
