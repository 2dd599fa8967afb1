import type { Metric } from '../../replicate/monitoring/prometheus.ts'
import type { Traffic } from './traffic.ts'

export interface UrlCounters {
  /** The number of responses to clients, by their status. */
  readonly responses: ReadonlyMap<string, number>
  readonly forwarded: number
  readonly lostStreams: number
  readonly keptStreams: number
  /** The number of statements that have failed, by the error's code. */
  readonly failures: ReadonlyMap<string, number>
  /** By the token's access. */
  readonly traffic: Readonly<Record<string, Traffic>>
}

function byAccess(valueOf: (traffic: Traffic) => number): Metric<UrlCounters>['read'] {
  return ({ traffic }) => new Map(Object.entries(traffic).map(([access, ofAccess]) => [access, valueOf(ofAccess)]))
}

/** The metrics that a member with the option `http` has besides those of `replicate()`. */
export const urlMetrics: readonly Metric<UrlCounters>[] = [
  {
    name: 'synod_http_responses_total',
    type: 'counter',
    help: 'Responses of the URL, by their status. A statement that fails has the status 200.',
    label: 'status',
    read: ({ responses }) => responses,
  },
  {
    name: 'synod_http_forwarded_total',
    type: 'counter',
    help: 'Requests whose stream was on another member.',
    label: undefined,
    read: ({ forwarded }) => forwarded,
  },
  {
    name: 'synod_http_lost_streams_total',
    type: 'counter',
    help: 'Requests whose transaction, temporary objects or stored SQL were gone.',
    label: undefined,
    read: ({ lostStreams }) => lostStreams,
  },
  {
    name: 'synod_http_open_streams',
    type: 'gauge',
    help: 'Streams that wait in this member for their next request, mostly in a transaction.',
    label: undefined,
    read: ({ keptStreams }) => keptStreams,
  },
  {
    name: 'synod_http_failed_statements_total',
    type: 'counter',
    help: 'Statements at the URL that have failed, by the code that their client got.',
    label: 'code',
    read: ({ failures }) => failures,
  },
  {
    name: 'synod_http_memory_budget_bytes',
    type: 'gauge',
    help: 'The memory budgets for large requests and results, for the tokens that may write and those that only read.',
    label: 'access',
    read: byAccess(({ quota }) => Math.round(quota.total('size'))),
  },
  {
    name: 'synod_http_memory_used_bytes',
    type: 'gauge',
    help: 'The memory that those requests and results take. One of them may exceed each budget.',
    label: 'access',
    read: byAccess(({ quota }) => quota.total('used')),
  },
  {
    name: 'synod_http_memory_waiting_requests',
    type: 'gauge',
    help: 'Requests that wait for a budget, or whose upload is paused.',
    label: 'access',
    read: byAccess(({ quota, uploads }) => quota.total('waiting') + uploads.waiting),
  },
]
