import type { Gauge, Metric, Registry } from 'prom-client'
import type { BoundMetric } from './metric.ts'

/** The same content type as etcd's. Its `escaping` parameter has no effect, because no metric name needs escaping. */
const contentType = 'text/plain; version=0.0.4; charset=utf-8; escaping=underscores'

/**
 * Renders the metrics in Prometheus's text format. Their values are read from the member at each request. prom-client,
 * which adds the metrics `process_…` and `nodejs_…`, is loaded only at the first request.
 */
export class Exposition {
  private readonly definitions: readonly BoundMetric[]
  private registry: Promise<Registry> | undefined

  constructor(definitions: readonly BoundMetric[]) {
    this.definitions = definitions
  }

  async text(): Promise<{ readonly contentType: string; readonly text: string }> {
    this.registry ??= this.register().catch((error: unknown) => {
      // Try again at the next request, because the cause may be temporary, such as a lack of file descriptors.
      this.registry = undefined
      throw error
    })

    const registry = await this.registry
    const text = await registry.metrics()
    // prom-client spells "not a number" as `Nan`. Prometheus accepts that, but other parsers require `NaN`.
    return { contentType, text: text.replaceAll(/ Nan$/gm, ' NaN') }
  }

  private async register(): Promise<Registry> {
    const prometheus = await import('prom-client')
    const registry = new prometheus.Registry()
    for (const definition of this.definitions) registry.registerMetric(metricOf(definition, prometheus.Gauge))
    prometheus.collectDefaultMetrics({ register: registry })
    return registry
  }
}

/**
 * Adapts a definition to prom-client, whose own metrics store their values. The subclass reads the values at each
 * scrape instead, and overrides `type`, so it can stand for a counter or histogram too. `Gauge` is passed in as `Base`
 * because prom-client is loaded on demand.
 */
function metricOf(definition: BoundMetric, Base: typeof Gauge): Metric {
  class ReadWhenAsked extends Base {
    readonly type = definition.type

    override async get(): ReturnType<Gauge['get']> {
      return { ...(await super.get()), values: [...definition.read()] }
    }
  }
  // The empty `registers` keeps the metric out of prom-client's global registry.
  return new ReadWhenAsked({ name: definition.name, help: definition.help, registers: [] })
}
