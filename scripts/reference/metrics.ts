import { etcdMetricGroups } from '../../packages/server/src/observe/metrics/etcd-metrics.ts'
import { synodMetricGroups } from '../../packages/server/src/observe/metrics/synod-metrics.ts'
import { urlMetrics } from '../../packages/synod/src/libsql/hrana/metrics.ts'
import { sqlMetrics } from '../../packages/synod/src/libsql/startup/metrics.ts'
import { replicateMetrics } from '../../packages/synod/src/replicate/monitoring/metrics.ts'
import { blocks, fromHelp, list } from './markdown.ts'

function listOf(metrics: readonly Readonly<Record<'name' | 'type' | 'help', string>>[]): string {
  return list(metrics.map(({ name, type, help }) => `\`${name}\` (${type}): ${fromHelp(help)}`))
}

export function metricsPage(): string {
  const headings = Object.keys({ ...etcdMetricGroups, ...synodMetricGroups })
  const sections = headings.map((heading) => {
    const metrics = [etcdMetricGroups, synodMetricGroups].flatMap((groups) => groups[heading] ?? [])
    return blocks(`## ${heading}`, listOf(metrics))
  })
  return blocks(
    '# Metrics',
    "Each member serves these metrics at `/metrics`, in Prometheus's text format. [Monitoring](../operate/monitoring.md) has the recommended alerts.",
    'Names that begin with `synod_` exist only in Synod. The others have the same names and types as in etcd. etcd metrics that do not apply to Synod are absent, and [metrics.system.test.ts](../../packages/server/src/observe/metrics/metrics.system.test.ts) lists the reasons.',
    sections,
    'The untyped metrics are counters. OpenMetrics would confuse each with the gauge that has the same name without `_total`.',
    '## Limits',
    '[Limits](limits.md) lists the labels of `synod_limit_hits_total`. `unsent_answers` and `http_waited` count back-pressure, which is normal under load. `connections_per_address`, `http_connections` and `http_connections_per_address` are always 0.',
    '## Process',
    'The `process_*` and `nodejs_*` metrics come from [prom-client](https://github.com/siimon/prom-client), and are collected from the first request for `/metrics` onward. A member runs in one thread, so event loop lag (`nodejs_eventloop_lag_p99_seconds`) delays every call.',
    '## `replicate()`',
    'A member of `replicate()` has only the following metrics, which [`prometheusMetrics()`](../replicate/monitoring.md#export-metrics) returns.',
    listOf(replicateMetrics),
    'A member of [`synod/libsql`](../replicate/libsql.md) also has:',
    listOf(sqlMetrics),
    'A member that [serves a URL](../replicate/url.md) has these too:',
    listOf(urlMetrics),
  )
}
