import { connect, type GrpcChannel } from 'synod/internal/grpc'
import { decode, encode } from '../../../packages/server/src/proto/codec.ts'
import type { Trial } from './trial.ts'

const keepAliveMethod = '/etcdserverpb.Lease/LeaseKeepAlive'
/** How often the holder sends its renewals. etcd's Go client repeats an unanswered renewal at this interval. */
const intervalMs = 500

type Stream = ReturnType<GrpcChannel['stream']>

/**
 * Renews leases as etcd's Go client does: all on one stream that requires a leader, without waiting for responses. When
 * the stream ends, it opens another at the next member. Synod's client would hide problems, because it opens a stream
 * for each renewal, and asks several members at once.
 */
export class StreamHolder {
  /** The leases to renew. */
  readonly leases: Set<bigint> = new Set()
  /** The messages of the errors with which streams have ended. */
  readonly errors: Set<string> = new Set()
  /** For each lease, the simulated time of its latest acknowledged renewal. */
  readonly renewedAt: Map<bigint, number> = new Map()
  private readonly trial: Trial
  private readonly channels: readonly GrpcChannel[]
  private readonly metadata: Readonly<Record<string, string>>
  private readonly timer: NodeJS.Timeout
  private stream: Stream | undefined
  private streamsOpened = 0

  /** `members` are those that the holder knows, in the order in which it tries them. */
  constructor(trial: Trial, members: readonly string[], token?: string) {
    this.trial = trial
    this.channels = members.map((member) => connect(member, 2379))
    this.metadata = token === undefined ? { hasleader: 'true' } : { hasleader: 'true', token }
    this.timer = setInterval(() => this.sendRenewals(), intervalMs)
  }

  private sendRenewals(): void {
    this.stream ??= this.openStream()
    for (const id of this.leases) this.stream?.send(encode('LeaseKeepAliveRequest', { id }))
  }

  private openStream(): Stream | undefined {
    const channel = this.channels[this.streamsOpened % this.channels.length]
    this.streamsOpened++

    const message = (bytes: Uint8Array): void => {
      const { id, ttl } = decode('LeaseKeepAliveResponse', bytes)
      if (ttl > 0) this.renewedAt.set(id, this.trial.now)
    }
    const ended = (error: Error | undefined): void => {
      if (error !== undefined) this.errors.add(error.message)
      this.stream = undefined
    }
    return channel?.stream(keepAliveMethod, { message, ended }, { metadata: this.metadata })
  }

  close(): void {
    clearInterval(this.timer)
    for (const channel of this.channels) channel.close()
  }
}
