import { setTimeout as sleep } from 'node:timers/promises'
import { Code, GrpcError } from 'synod/grpc'
import type { ClientStream, GrpcChannel } from 'synod/grpc'
import type { Cluster } from './cluster.ts'
import { Compacted, Rejected } from './errors.ts'
import { wantsLogin } from './login.ts'
import { readWatchResponse, writeWatchCreate } from './messages/watch-messages.ts'
import type { WatchCreate, WatchedEvent, WatchResponse } from './messages/watch-messages.ts'
import { ProtoReader, ProtoWriter } from './messages/wire.ts'

/** What is watched, and from which revision on; 0: from now on. */
export type Followed = Pick<WatchCreate, 'key' | 'rangeEnd' | 'startRevision' | 'prevKv'>

/** Events of whole revisions, in order; none: nothing has changed up to `revision`. */
export interface Changes {
  readonly events: readonly WatchedEvent[]
  readonly revision: number
}

/** A member that is silent for so long is asked whether it still runs, and has as long to answer. */
const silenceMs = 5000
/** Between two attempts to continue. */
const pauseMs = 200
/** How many responses may wait for the caller before the member is told to wait. */
const waitingMax = 16

/**
 * Every change of a range, as it happens, until `signal`. If the member is lost, another one continues, without a gap;
 * the search for it may take `patience` milliseconds.
 */
export async function* follow(
  cluster: Cluster,
  followed: Followed,
  patience: number,
  signal?: AbortSignal,
): AsyncGenerator<Changes, void, void> {
  let { startRevision } = followed
  const isStopped = (): boolean => signal?.aborted === true
  // An iteration that its caller has ended is over, whether or not a member answers.
  const unlessStopped = (error: unknown): undefined => {
    if (!isStopped()) throw error
  }
  let channel = await cluster.readyChannel(signal).catch(unlessStopped)
  while (channel !== undefined && !isStopped()) {
    const watch = new MemberWatch(cluster, channel, { ...followed, startRevision })
    const stop = (): void => watch.stop()
    signal?.addEventListener('abort', stop)
    try {
      for (let changes = await watch.next(); changes !== undefined; changes = await watch.next()) yield changes
    } finally {
      signal?.removeEventListener('abort', stop)
      watch.stop()
    }
    if (isStopped()) return
    startRevision = watch.nextRevision
    channel = await nextChannel(cluster, patience, signal).catch(unlessStopped)
  }
}

/** The other members may be about to elect a leader, and the only one to start again. */
async function nextChannel(cluster: Cluster, patience: number, signal: AbortSignal | undefined): Promise<GrpcChannel> {
  const lostAt = performance.now()
  for (;;) {
    await sleep(pauseMs, undefined, { signal })
    try {
      return await cluster.readyChannel(signal)
    } catch (error) {
      if (!(error instanceof Rejected) || error.code !== Code.unavailable || performance.now() - lostAt >= patience)
        throw error
    }
  }
}

/** The watch at one member. */
class MemberWatch {
  private readonly cluster: Cluster
  /** The revision at which another member should continue. */
  nextRevision: number
  private readonly stream: ClientStream
  private readonly timer: NodeJS.Timeout
  private heardAt = performance.now()
  /** Of a response that has not arrived whole. */
  private readonly parts: WatchedEvent[] = []
  private readonly waiting: Changes[] = []
  private isPaused = false
  private isOver = false
  private failure: unknown
  private wake: () => void = () => undefined

  constructor(cluster: Cluster, channel: GrpcChannel, followed: Followed) {
    this.cluster = cluster
    this.nextRevision = followed.startRevision
    this.stream = channel.stream(
      '/etcdserverpb.Watch/Watch',
      {
        message: (message) => {
          try {
            this.take(readWatchResponse(new ProtoReader(message.slice())))
          } catch (error) {
            this.end(error)
          }
        },
        ended: (error) => {
          if (error === undefined || isElsewhere(error)) this.end(undefined)
          else this.refused(error.message, error.code)
        },
      },
      { metadata: { hasleader: 'true' } },
    )
    this.timer = setInterval(() => void this.probe(channel), silenceMs)
    const out = new ProtoWriter()
    // Progress tells where to continue even if nothing changes: older revisions may be compacted meanwhile.
    const request = { ...followed, progressNotify: true, filters: [], watchId: 0n, fragment: true }
    writeWatchCreate(out.reset(), request)
    this.stream.send(out.finish())
  }

  /** undefined: the member has nothing more to say, and another one should continue. */
  async next(): Promise<Changes | undefined> {
    while (this.waiting.length === 0 && !this.isOver) {
      await new Promise<void>((resolve) => {
        this.wake = resolve
      })
    }
    const changes = this.waiting.shift()
    if (changes === undefined && this.failure !== undefined) throw this.failure
    if (this.isPaused && this.waiting.length === 0) {
      this.isPaused = false
      this.stream.resume()
    }
    if (changes !== undefined) this.nextRevision = Math.max(this.nextRevision, changes.revision + 1)
    return changes
  }

  stop(): void {
    this.waiting.length = 0
    this.end(undefined)
  }

  /** After a new login, the watch goes on. */
  private refused(reason: string, code: number): void {
    const isOver = wantsLogin(reason) && this.cluster.renewLogin()
    this.end(isOver ? undefined : new Rejected(reason, code))
  }

  private end(failure: unknown): void {
    if (this.isOver) return
    this.isOver = true
    this.failure = failure
    clearInterval(this.timer)
    this.stream.cancel()
    this.wake()
  }

  private take(response: WatchResponse): void {
    this.heardAt = performance.now()
    const { header, events, created, canceled, compactRevision, cancelReason } = response
    if (compactRevision > 0) throw new Compacted(this.nextRevision, compactRevision)
    if (canceled) return this.refused(reasonIn(cancelReason), Code.cancelled)
    if (created) {
      if (this.nextRevision === 0) this.nextRevision = header.revision + 1
      return
    }
    this.parts.push(...events)
    // The rest of a revision that comes in fragments may be lost with the member.
    if (response.fragment) return
    const whole = this.parts.splice(0)
    this.waiting.push({ events: whole, revision: whole.at(-1)?.kv.modRevision ?? header.revision })
    this.wake()
    if (this.waiting.length < waitingMax || this.isPaused) return
    this.isPaused = true
    this.stream.pause()
  }

  /** A frozen member keeps its connections, and says nothing. */
  private async probe(channel: GrpcChannel): Promise<void> {
    if (performance.now() - this.heardAt < silenceMs) return
    try {
      await channel.unary('/grpc.health.v1.Health/Check', new Uint8Array(0), { timeout: silenceMs })
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error
      if (error.code === Code.deadlineExceeded) channel.close()
    }
  }
}

/** A server gives the reason for some cancellations as Go prints a status of gRPC. */
function reasonIn(cancelReason: string): string {
  return cancelReason.replace(/^rpc error: code = \w+ desc = /, '') || 'the watch was canceled'
}

const elsewhere: ReadonlySet<number> = new Set([
  Code.cancelled,
  Code.unknown,
  Code.deadlineExceeded,
  Code.internal,
  Code.unavailable,
])

/** Whether another member may continue. */
function isElsewhere({ code }: GrpcError): boolean {
  return elsewhere.has(code)
}
