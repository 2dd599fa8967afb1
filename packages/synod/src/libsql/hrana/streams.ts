import type { NodeId } from '../../core/index.ts'
import { fixedLimit } from '../../sqlite/interactive/result-size.ts'
import { LibsqlError } from '../client/errors.ts'
import type { SqlSource } from '../source.ts'
import { encodeBaton, type Baton } from './baton.ts'
import { busy } from './errors.ts'
import { runRequests } from './pipeline.ts'
import { refusalAfterLoss, refusalOfFutileStatement } from './refusals.ts'
import type { Message } from './requests.ts'
import { cursorBody, pipelineBody } from './responses.ts'
import { Sessions } from './sessions.ts'
import type { StatementsParts } from './statements.ts'
import { StoredSql, type StoredTotal } from './stored-sql.ts'
import { Stream } from './stream.ts'

/** The sender of one message. */
export interface Caller {
  readonly isReadOnly: boolean
  /** Whether it has the migration token. That matters only for opening a stream, so a tunnel does not say. */
  readonly isMigrator?: boolean
  /** Whether it has stopped waiting for the response. */
  hasGone: boolean
  /** The code that works on the message sets this. It is called when `hasGone` becomes true. */
  onGone: (() => void) | undefined
}

export function leave(caller: Caller): void {
  caller.hasGone = true
  caller.onGone?.()
}

export interface Answer {
  readonly body: Uint8Array
  /** Whether the client's next request needs this member. */
  readonly isKept: boolean
}

interface StreamsParts extends StatementsParts {
  readonly source: SqlSource
  /** This member's ID, or undefined before its start. */
  readonly self: () => NodeId | undefined
  /** Returns why no statement can run on this cluster, if that is so. */
  readonly obstacle: () => LibsqlError | undefined
}

interface KeptStream {
  readonly stream: Stream
  readonly since: number
}

const reviewMs = 1000

/** One member's streams. Between two messages, it keeps only those whose state does not fit into their baton. */
export class Streams {
  /** How many messages are running. */
  running = 0
  /** How many messages have found their stream gone. */
  losses = 0
  private readonly parts: StreamsParts
  /** By key. The one that has waited longest is first. */
  private readonly kept = new Map<string, KeptStream>()
  private readonly sessions: Sessions
  private readonly storedTotal: StoredTotal = { length: 0 }
  private readonly stopReviews: () => void

  constructor(parts: StreamsParts) {
    this.parts = parts
    this.sessions = new Sessions(parts.host)
    this.stopReviews = parts.host.repeat(reviewMs, () => this.dropIdle(parts.limits.idleMs, Infinity))
  }

  get keptCount(): number {
    return this.kept.size
  }

  /** Whether no message is running, and no transaction is waiting for one. */
  get isQuiet(): boolean {
    return this.running === 0 && ![...this.kept.values()].some(({ stream }) => stream.hasOpenTransaction)
  }

  /** Whether the baton names a stream that is waiting here. */
  has({ place }: Baton): boolean {
    return place !== undefined && this.kept.has(place.key)
  }

  /** Returns the other member that has the baton's stream, if there is one. */
  otherOwnerOf(baton: Baton): NodeId | undefined {
    const owner = baton.place?.owner
    return this.has(baton) || owner === this.parts.self() ? undefined : owner
  }

  /** Runs a message. If its baton names a stream that is not here, that stream counts as lost. */
  async answer(message: Message, caller: Caller): Promise<Answer> {
    const stream = this.resume(message.baton, caller) ?? this.open(message, caller)
    stream.refusal ??= this.parts.obstacle() ?? refusalOfFutileStatement(message, stream.isForMigration)

    caller.onGone = () => stream.close()
    if (caller.hasGone) stream.close()

    this.running++
    try {
      const replies = await runRequests(message.requests, stream, this.parts)
      const baton = this.suspend(stream)

      const bodyOf = message.endpoint === 'cursor' ? cursorBody : pipelineBody
      return { body: Buffer.from(bodyOf(baton && encodeBaton(baton), replies)), isKept: baton?.place !== undefined }
    } finally {
      this.running--
    }
  }

  private resume({ place }: Baton, caller: Caller): Stream | undefined {
    const stream = place && this.kept.get(place.key)?.stream
    if (place === undefined || stream === undefined) return undefined
    this.kept.delete(place.key)

    if (caller.isReadOnly && !stream.session.isReadOnly)
      stream.refusal = new LibsqlError('this token may only read, but the connection may write', 'SQLITE_READONLY')
    return stream
  }

  private open(message: Message, caller: Caller): Stream {
    const { source, limits } = this.parts
    const session = this.sessions.take()
    session.resultLimit = fixedLimit(limits.responseBytes)
    session.isReadOnly = caller.isReadOnly

    const storedSql = new StoredSql(this.storedTotal, limits)
    const stream = new Stream(source, session, storedSql, message.baton, caller.isMigrator === true)
    if (message.baton.place !== undefined) {
      this.losses++
      stream.refusal = refusalAfterLoss(message)
    }

    const mayBeKept = message.requests.at(-1)?.type !== 'close'
    if (mayBeKept && !this.makeRoom())
      stream.refusal ??= busy(`this member has ${limits.keptStreams} open streams: end transactions sooner`)
    return stream
  }

  private makeRoom(): boolean {
    const { keptStreams, idleMsUnderPressure } = this.parts.limits

    this.dropIdle(idleMsUnderPressure, this.kept.size - keptStreams + 1)
    return this.kept.size < keptStreams
  }

  /** Returns the baton for the stream's next message, or undefined if the stream is closed. */
  private suspend(stream: Stream): Baton | undefined {
    const state = stream.isClosed ? undefined : stream.state
    const owner = this.parts.self() ?? ''

    if (state !== undefined && stream.needsMemory) {
      const key = this.parts.host.newKey()
      this.kept.set(key, { stream, since: this.parts.host.now() })
      return { ...state, place: { owner, key } }
    }

    stream.close()
    if (stream.isSettled) this.sessions.giveBack(stream.session)
    return state && { ...state, place: undefined }
  }

  /** Closes up to `count` streams that have waited for longer than `idleMs`. */
  private dropIdle(idleMs: number, count: number): void {
    let dropped = 0

    for (const [key, { stream, since }] of this.kept) {
      if (dropped >= count || this.parts.host.now() - since < idleMs) return

      this.kept.delete(key)
      this.discard(stream)
      dropped++
    }
  }

  private discard(stream: Stream): void {
    stream.close()
    stream.session.isClosed = true
  }

  close(): void {
    this.stopReviews()
    this.sessions.close()
    this.dropIdle(0, Infinity)
  }
}
