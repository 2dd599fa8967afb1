import type { Streaming, StreamHandler, Unary } from 'synod/internal/grpc'
import { decode, encode } from '../../proto/codec.ts'
import { enums } from '../../proto/schema.ts'
import { refuse } from '../failures.ts'
import { serverStopped } from '../statuses.ts'
import type { Needs } from '../parts.ts'
import type { PresenceWatcher } from './leader-presence.ts'

// The handlers of grpc.health.v1, gRPC's standard health check. A client asks about a service by name. Synod knows only
// the empty name, which stands for the whole server. Unlike etcd, a member without a leader reports "not serving".

/** The handlers need only one part of the server: `leader`, which tracks whether this member has a leader. */
type Parts = Needs<'leader'>

const { SERVING, NOT_SERVING, SERVICE_UNKNOWN } = enums['grpc.health.v1.HealthCheckResponse.ServingStatus']
/** The gRPC status code NOT_FOUND. */
const notFound = 5
const unknownService = { code: notFound, message: 'unknown service' }

function statusOf({ leader }: Parts): number {
  return leader.isServing ? SERVING : NOT_SERVING
}

export function check(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { service } = decode('grpc.health.v1.HealthCheckRequest', message)
  if (service !== '') return refuse(call, unknownService)

  call.respond(encode('grpc.health.v1.HealthCheckResponse', { status: statusOf(etcd) }))
}

export function list(etcd: Parts, call: Unary, message: Uint8Array): void {
  // The request has no fields. It is decoded only so that a malformed one is refused.
  decode('grpc.health.v1.HealthListRequest', message)
  const statuses = [{ key: '', value: { status: statusOf(etcd) } }]
  call.respond(encode('grpc.health.v1.HealthListResponse', { statuses }))
}

/** One Health/Watch call. Sends the status at once, and again whenever it changes. */
export class HealthWatch implements StreamHandler, PresenceWatcher {
  private readonly etcd: Parts
  private readonly call: Streaming
  /** Undefined until the request has arrived. */
  private service: string | undefined
  private lastSentStatus: number | undefined
  /** False while the client is not reading. The next `poll` after `writable` then sends the current status. */
  private mayWrite = true

  constructor(etcd: Parts, call: Streaming) {
    this.etcd = etcd
    this.call = call
  }

  message(message: Uint8Array): void {
    this.service = decode('grpc.health.v1.HealthCheckRequest', message).service
    // From now on, `leader` calls `poll` periodically, and `stop` when the member shuts down.
    this.etcd.leader.watchers.add(this)
    this.poll()
  }

  /** The client has finished sending. If it sent no request, there is nothing to watch. */
  halfClosed(): void {
    if (this.service === undefined) this.call.end()
  }

  /** Sends the status if it has changed. */
  poll(): void {
    const status = this.service === '' ? statusOf(this.etcd) : SERVICE_UNKNOWN
    if (status === this.lastSentStatus || !this.mayWrite) return

    this.lastSentStatus = status
    this.mayWrite = this.call.send(encode('grpc.health.v1.HealthCheckResponse', { status }))
  }

  writable(): void {
    this.mayWrite = true
  }

  /** Ends the stream when the member shuts down, because an open stream would delay the shutdown. */
  stop(): void {
    this.cancelled()
    refuse(this.call, serverStopped)
  }

  cancelled(): void {
    this.etcd.leader.watchers.delete(this)
  }
}
