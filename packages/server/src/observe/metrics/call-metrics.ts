import { Histogram } from 'synod/internal/core'
import type { MethodCounters } from 'synod/internal/grpc'
import { method } from '../../proto/interface.ts'
import type { MethodPath } from '../../proto/message-types.ts'
import { histograms, labelled } from './metric.ts'
import type { Labels, MetricDefinition } from './metric.ts'
import type { Sources } from './sources.ts'

/** The names of gRPC's status codes, indexed by code, and spelled as in etcd's metrics. */
const codeNames = [
  'OK',
  'Canceled',
  'Unknown',
  'InvalidArgument',
  'DeadlineExceeded',
  'NotFound',
  'AlreadyExists',
  'PermissionDenied',
  'ResourceExhausted',
  'FailedPrecondition',
  'Aborted',
  'OutOfRange',
  'Unimplemented',
  'Internal',
  'Unavailable',
  'DataLoss',
  'Unauthenticated',
]

/**
 * The metrics of calls. Each definition has a name, a help text, and a function that returns `[labels, value]` pairs.
 * Requests to the JSON gateway count as calls too, as they do in etcd, whose gateway turns them into gRPC calls.
 */
export const callMetrics: readonly MetricDefinition[] = [
  byMethod(
    'grpc_server_started_total',
    'Calls started, including requests to the JSON gateway. Labels: grpc_service, grpc_method, grpc_type. Unknown methods share the name "unknown".',
    'started',
  ),
  labelled(
    'counter',
    'grpc_server_handled_total',
    'Calls completed, by method and status. Additional label: grpc_code.',
    (sources) =>
      methodsOf(sources).flatMap(({ labels, handled }) =>
        // Codes that have not occurred are reported as 0. Prometheus's `rate()` would miss the first failure otherwise.
        codeNames.map((grpc_code, code) => [{ grpc_code, ...labels }, handled[code] ?? 0] as const),
      ),
  ),
  labelled(
    'counter',
    'etcd_server_client_requests_total',
    'Calls started. Labels: type (unary or stream), client_api_version (always "unknown").',
    (sources) => {
      const started = { unary: 0, stream: 0 }
      for (const { labels, started: count } of methodsOf(sources)) {
        const type = labels['grpc_type'] === 'unary' ? 'unary' : 'stream'
        started[type] += count
      }
      return Object.entries(started).map(([type, count]) => [{ client_api_version: 'unknown', type }, count])
    },
  ),
  byMethod('grpc_server_msg_received_total', 'Messages received, by method.', 'messagesReceived'),
  byMethod('grpc_server_msg_sent_total', 'Messages sent, by method.', 'messagesSent'),
  histograms('grpc_server_handling_seconds', 'Duration of calls, by method.', (sources) =>
    methodsOf(sources)
      .filter(({ started }) => started > 0)
      .map(({ labels, handling }) => [labels, handling]),
  ),
]

/** Defines a counter with one series for each method, whose value is this field of the method's totals. */
function byMethod(
  name: string,
  help: string,
  field: 'started' | 'messagesReceived' | 'messagesSent',
): MetricDefinition {
  return labelled('counter', name, help, (sources) =>
    methodsOf(sources).map((totals) => [totals.labels, totals[field]]),
  )
}

/** All calls of one method, over gRPC and the gateway. */
interface MethodTotals {
  readonly labels: Labels
  started: number
  /** The number of completed calls, indexed by gRPC status code. */
  readonly handled: number[]
  messagesReceived: number
  messagesSent: number
  /** The durations of the calls, in seconds. */
  readonly handling: Histogram
}

/** Sums each method's counters over all gRPC listeners and the JSON gateway. */
function methodsOf({ grpc, web }: Sources): MethodTotals[] {
  const byPath = new Map<string, MethodTotals>()
  for (const counters of [...grpc().flatMap(({ methods }) => methods), ...web.gateway.called]) {
    const totals = byPath.get(counters.path) ?? emptyTotals(counters)
    byPath.set(counters.path, totals)
    totals.started += counters.started
    totals.messagesReceived += counters.messagesReceived
    totals.messagesSent += counters.messagesSent
    for (const [code, count] of counters.handled.entries()) totals.handled[code] = (totals.handled[code] ?? 0) + count
    totals.handling.add(counters.handling)
  }
  return [...byPath.values()]
}

function emptyTotals({ path, kind, handling }: MethodCounters): MethodTotals {
  // A path has the form /SERVICE/METHOD.
  const [, grpc_service = 'unknown', grpc_method = 'unknown'] = path.split('/')
  return {
    labels: { grpc_method, grpc_service, grpc_type: grpcTypeOf(path, kind) },
    started: 0,
    handled: [],
    messagesReceived: 0,
    messagesSent: 0,
    handling: new Histogram(handling.bounds),
  }
}

function grpcTypeOf(path: string, kind: MethodCounters['kind']): string {
  if (kind === 'unary') return 'unary'
  return method(path as MethodPath).isClientStreaming ? 'bidi_stream' : 'server_stream'
}
