import { Histogram } from 'synod/internal/core'
import type { MethodCounters } from 'synod/internal/grpc'
import { method } from '../../proto/interface.ts'
import type { MethodPath } from '../../proto/message-types.ts'
import { histograms, labelled } from './metric.ts'
import type { Labels, MetricDefinition } from './metric.ts'
import type { Sources } from './sources.ts'

/** Status code names, as grpc-go spells them. */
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

/** These include requests to the JSON gateway, because etcd's gateway turns them into gRPC calls. */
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
        // Zero counters are included, so that `rate()` sees the first failures.
        codeNames.map((grpc_code, code) => [{ grpc_code, ...labels }, handled[code] ?? 0] as const),
      ),
  ),
  labelled(
    'counter',
    'etcd_server_client_requests_total',
    'Calls started. Labels: type (unary or stream), client_api_version (always "unknown").',
    (sources) => {
      const started = { unary: 0, stream: 0 }
      for (const one of methodsOf(sources))
        started[one.labels['grpc_type'] === 'unary' ? 'unary' : 'stream'] += one.started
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

function byMethod(
  name: string,
  help: string,
  field: 'started' | 'messagesReceived' | 'messagesSent',
): MetricDefinition {
  return labelled('counter', name, help, (sources) => methodsOf(sources).map((one) => [one.labels, one[field]]))
}

/** All calls of one method, over gRPC and the gateway. */
interface Method {
  readonly labels: Labels
  started: number
  readonly handled: number[]
  messagesReceived: number
  messagesSent: number
  readonly handling: Histogram
}

function methodsOf({ grpc, web }: Sources): Method[] {
  const byPath = new Map<string, Method>()
  for (const one of [...grpc().flatMap(({ methods }) => methods), ...web.gateway.called]) {
    const known = byPath.get(one.path) ?? none(one)
    byPath.set(one.path, known)
    known.started += one.started
    known.messagesReceived += one.messagesReceived
    known.messagesSent += one.messagesSent
    for (const [code, count] of one.handled.entries()) known.handled[code] = (known.handled[code] ?? 0) + count
    known.handling.add(one.handling)
  }
  return [...byPath.values()]
}

function none({ path, kind, handling }: MethodCounters): Method {
  const [, grpc_service = 'unknown', grpc_method = 'unknown'] = path.split('/')
  return {
    labels: {
      grpc_method,
      grpc_service,
      grpc_type:
        kind === 'unary' ? 'unary' : method(path as MethodPath).isClientStreaming ? 'bidi_stream' : 'server_stream',
    },
    started: 0,
    handled: [],
    messagesReceived: 0,
    messagesSent: 0,
    handling: new Histogram(handling.bounds),
  }
}
