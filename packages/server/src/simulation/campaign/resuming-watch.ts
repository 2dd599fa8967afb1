import { decodeUtf8, present } from 'synod/internal/core'
import { connect, type GrpcChannel } from 'synod/internal/grpc'
import { nativeChecksum } from 'synod/internal/runtime'
import { decode, encode } from '../../proto/codec.ts'
import type { Decoded } from '../../proto/message-types.ts'
import { violation } from './trial.ts'
import type { Trial } from './trial.ts'

/** The keys that are watched. In ASCII, `0` comes right after `/`. */
export const watchedPrefix = 'resumed/'
const watchedRange = { key: Buffer.from(watchedPrefix), rangeEnd: Buffer.from('resumed0') }

const watchMethod = '/etcdserverpb.Watch/Watch'
const progressRequest = encode('WatchRequest', { progressRequest: {} })

const deliversEachChange = 'a watch delivers each change once, in order'
const failsOnlyIfCompacted = 'a watch fails as Compacted only if its changes are gone'

type WatchResponse = Decoded<'WatchResponse'>

/** One watch stream at one member. */
interface Attempt {
  readonly channel: GrpcChannel
  readonly stream: ReturnType<GrpcChannel['stream']>
  /** The responses that have arrived, but that the watch has not read yet. */
  readonly unread: WatchResponse[]
  readonly hasEnded: () => boolean
}

/** What the watches of one check share. */
export interface WatchContext {
  readonly trial: Trial
  /** The metadata of each call, which has the token if authentication is enabled. */
  readonly metadata: Readonly<Record<string, string>>
  /** The highest revision at which a compaction has been requested. */
  compactedMax: number
}

/**
 * A watch that resumes as those of etcd's clients do: after the last revision that it was told of, at any member, and
 * whether or not that member has a leader. Synod's client would avoid a member that lags.
 *
 * It compares each response with the simulation's own record of what the members have applied.
 */
export class ResumingWatch {
  /** The first revision that no response has covered. */
  nextRevision: number
  private readonly context: WatchContext
  private member: string
  private attempt: Attempt

  constructor(context: WatchContext, member: string, firstRevision: number) {
    this.context = context
    this.member = member
    this.nextRevision = firstRevision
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
    const stream = channel.stream(watchMethod, { message, ended }, { metadata: this.context.metadata })
    stream.send(encode('WatchRequest', { createRequest: { ...watchedRange, startRevision: this.nextRevision } }))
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
    if (compactRevision > 0) return this.skipCompacted(compactRevision)
    if (canceled) return
    if (!created) return this.advance(events, header.revision)

    const isMemberBehind = header.revision < this.nextRevision - 1
    if (isMemberBehind) this.context.trial.count('watches that resumed ahead of their member')
  }

  /** `oldest` is the first revision that the member claims to have. */
  private skipCompacted(oldest: number): void {
    const { trial, compactedMax } = this.context
    trial.markInForce(failsOnlyIfCompacted)

    // A snapshot may lack the deletions of the compacted revision itself, and a watch must then start after it.
    const isJustified = this.nextRevision < oldest && oldest <= compactedMax + 1
    if (!isJustified)
      throw violation(failsOnlyIfCompacted, `${this.position} was told that the history begins at ${oldest}`)

    trial.count('resumed watches that missed a compaction')
    this.nextRevision = oldest
  }

  /** Checks a response that covers all revisions up to `through`. Without events, it is a progress notification. */
  private advance(events: WatchResponse['events'], through: number): void {
    const { trial } = this.context
    trial.markInForce(deliversEachChange)

    // etcd's clients would next resume after this revision, and get the later ones twice.
    if (through < this.nextRevision - 1)
      throw violation(deliversEachChange, `${this.position} was taken back to revision ${through}`)

    const expected: string[] = []
    for (let revision = this.nextRevision; revision <= through; revision++) {
      for (const { key, checksum } of trial.world.site.history.changesAt(revision))
        if (key.startsWith(watchedPrefix)) expected.push(changeText(revision, key, checksum))
    }

    const received = events.map(eventText).join(', ')
    const applied = expected.join(', ')
    if (received !== applied)
      throw violation(deliversEachChange, `${this.position} received [${received}], and not [${applied}]`)

    this.nextRevision = through + 1
  }

  /** Describes the watch in a violation. */
  get position(): string {
    return `a watch from revision ${this.nextRevision} at ${this.member}`
  }
}

/** `checksum` is that of the value, or undefined for a deletion. */
function changeText(revision: number, key: string, checksum: number | undefined): string {
  return `${revision}: ${key} ${checksum ?? 'deleted'}`
}

function eventText({ kv }: WatchResponse['events'][number]): string {
  const { key, value, version, modRevision } = present(kv, 'an event has a key')
  const isDeletion = version === 0
  return changeText(modRevision, decodeUtf8(key), isDeletion ? undefined : nativeChecksum(value))
}
