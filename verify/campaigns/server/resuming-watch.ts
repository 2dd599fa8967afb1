import { decodeUtf8, present } from 'synod/internal/core'
import { connect, type GrpcChannel } from 'synod/internal/grpc'
import { nativeChecksum } from 'synod/internal/runtime'
import { decode, encode } from '../../../packages/server/src/proto/codec.ts'
import type { Decoded } from '../../../packages/server/src/proto/message-types.ts'
import { CheckedPosition, watchedPrefix, type WatchContext } from './checked-position.ts'
import type { Write } from './write-history.ts'

/** In ASCII, `0` comes right after `/`. */
const watchedRange = { key: Buffer.from(watchedPrefix), rangeEnd: Buffer.from(watchedPrefix.replace('/', '0')) }

const watchMethod = '/etcdserverpb.Watch/Watch'
const progressRequest = encode('WatchRequest', { progressRequest: {} })

type WatchResponse = Decoded<'WatchResponse'>

/** One watch stream at one member. */
interface Attempt {
  readonly channel: GrpcChannel
  readonly stream: ReturnType<GrpcChannel['stream']>
  /** The responses that have arrived, but that the watch has not read yet. */
  readonly unread: WatchResponse[]
  readonly hasEnded: () => boolean
}

/** The metadata of each call, which has the token if authentication is enabled. */
export type Metadata = Readonly<Record<string, string>>

/**
 * A watch that resumes as those of etcd's clients do: after the last revision that it was told of, at any member, and
 * whether or not that member has a leader. Synod's client would leave a member without one.
 */
export class ResumingWatch {
  readonly position: CheckedPosition
  private readonly context: WatchContext
  private readonly metadata: Metadata
  private member: string
  private attempt: Attempt

  constructor(context: WatchContext, metadata: Metadata, member: string, firstRevision: number) {
    this.context = context
    this.metadata = metadata
    this.member = member
    this.position = new CheckedPosition(context, firstRevision, () => `a watch at ${this.member}`)
    this.attempt = this.open()
  }

  /** Continues at this member. Responses that were not read yet are lost, as they would be with a connection. */
  resumeAt(member: string): void {
    this.close()
    this.member = member
    this.attempt = this.open()
  }

  /** Continues at the same member, on a new connection. */
  reopen(): void {
    this.resumeAt(this.member)
  }

  close(): void {
    this.attempt.channel.close()
  }

  private open(): Attempt {
    const unread: WatchResponse[] = []
    let hasEnded = false
    const message = (bytes: Uint8Array): void => {
      // The decoded keys and values point into these bytes, which the channel may reuse.
      const response = decode('WatchResponse', Buffer.from(bytes))
      unread.push(response)
      hasEnded ||= response.canceled
    }
    const ended = (): void => {
      hasEnded = true
    }

    const channel = connect(this.member, 2379)
    const stream = channel.stream(watchMethod, { message, ended }, { metadata: this.metadata })
    const createRequest = { ...watchedRange, startRevision: this.position.nextRevision }
    stream.send(encode('WatchRequest', { createRequest }))
    return { channel, stream, unread, hasEnded: () => hasEnded }
  }

  /** Checks the responses that have arrived. Then asks for progress, or tries the same member again if it has to. */
  read(): void {
    const { unread, stream, hasEnded } = this.attempt
    for (const response of unread.splice(0)) this.take(response)

    if (hasEnded()) this.reopen()
    else stream.send(progressRequest)
  }

  private take({ header, created, canceled, compactRevision, events }: WatchResponse): void {
    const { position } = this
    if (compactRevision > 0) return position.skipCompacted(compactRevision)
    if (canceled) return
    if (!created) return position.advance(events.map(writeOfEvent), header.revision)

    const isMemberBehind = header.revision < position.nextRevision - 1
    if (isMemberBehind) this.context.trial.count('watches that resumed ahead of their member')
  }
}

function writeOfEvent({ kv }: WatchResponse['events'][number]): Write {
  const { key, value, version, modRevision } = present(kv, 'an event has a key')
  const isDeletion = version === 0
  return { revision: modRevision, key: decodeUtf8(key), checksum: isDeletion ? undefined : nativeChecksum(value) }
}
