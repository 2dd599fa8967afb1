import type { Metric } from '../../replicate/monitoring/prometheus.ts'

export interface UrlCounters {
  /** The number of responses to clients, by their status. */
  readonly responses: ReadonlyMap<string, number>
  readonly forwarded: number
  readonly lostStreams: number
  readonly keptStreams: number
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
]
