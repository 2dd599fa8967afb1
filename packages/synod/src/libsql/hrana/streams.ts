import type { NodeId } from '../../core/index.ts'
import { fixedLimit, type ResultLimit } from '../sql/result-size.ts'
import { SqlSession } from '../sql/session.ts'
import { LibsqlError } from '../client/errors.ts'
import type { SqlSource } from '../sql/source.ts'
import { encodeBaton, peekBaton, type Baton } from './baton.ts'
import type { Share } from './budget.ts'
import { busy } from './errors.ts'
import type { Limits } from './limits.ts'
import { mayWaitForLock } from './lock-use.ts'
import { MessageMemory } from './message-memory.ts'
import { runRequests } from './pipeline.ts'
import { quotaOf, quotasFor, type Quota, type Quotas } from './quota.ts'
import { mayNeedMemory, refusalAfterLoss, refusalOfFutileStatement } from './refusals.ts'
import { parseWithCost } from './request-cost.ts'
import { isVersion1, parseMessage, type Endpoint, type Message } from './requests.ts'
import { cursorBody, pipelineBody } from './responses.ts'
import { Statements, type StatementsParts } from './statements.ts'
import { Stream } from './stream.ts'
import { guardedRequests, version1Body } from './version-1.ts'

/** The sender of one message. */
export interface Caller {
  readonly isReadOnly: boolean
  /** Whether it has the migration token. That matters only for opening a stream, so a tunnel does not say. */
  readonly isMigrator?: boolean
  /** Whether it is another member. A tunnel has no token, so it may only continue a stream whose key it knows. */
  readonly isTunnel?: boolean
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
  /** The memory of the body. Whoever sends that must release it. */
  readonly share?: Share
}

/** For a caller that has gone, and for a tunnel whose stream is not here. */
export const noAnswer: Answer = { body: new Uint8Array(0), isKept: false }

interface StreamsParts extends Omit<StatementsParts, 'failures'> {
  readonly limits: Limits
  readonly source: SqlSource
  /** This member's ID, or undefined before its start. */
  readonly self: () => NodeId | undefined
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
  readonly quotas: Quotas
  /** See `StatementsParts`. */
  readonly failures: Map<string, number> = new Map()
  private readonly parts: StreamsParts & StatementsParts
  /** By key. The one that has waited longest is first. */
  private readonly kept = new Map<string, KeptStream>()
  private readonly stopReviews: () => void

  constructor(parts: StreamsParts) {
    this.parts = { ...parts, failures: this.failures }
    this.quotas = quotasFor(parts.limits)
    this.stopReviews = parts.host.repeat(reviewMs, () => this.dropIdle(parts.limits.idleMs))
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

  /**
   * Runs a message once there is memory for it. If its baton names a stream that is not here, that stream counts as
   * lost. Throws `Malformed` or an `HttpError` if it refuses the whole message.
   */
  async answer(
    endpoint: Endpoint,
    body: Uint8Array,
    caller: Caller,
    { place }: Baton = peekBaton(body),
  ): Promise<Answer> {
    const key = place?.key ?? ''
    const { memory, message: admitted } = this.admit(endpoint, body, caller, this.kept.get(key)?.stream)

    caller.onGone = () => memory.cancel()
    if (caller.hasGone) memory.cancel()

    this.running++
    try {
      const message = admitted ?? (await parseWithRoom(endpoint, body, memory))
      const answer = message === undefined ? this.giveUp(key) : await this.run(message, caller, memory)
      return { body: answer.body, isKept: answer.isKept, share: memory.end(answer.body.length) }
    } catch (error) {
      memory.end(0)
      throw error
    } finally {
      this.running--
    }
  }

  /** Only the parsed message shows its budget and its cost. It is dropped if it does not fit. */
  private admit(
    endpoint: Endpoint,
    body: Uint8Array,
    caller: Caller,
    stream: Stream | undefined,
  ): { memory: MessageMemory; message: Message | undefined } {
    const { limits, queryBudget, writeBudget } = quotaOf(this.quotas, caller)
    const { message, cost } = parseWithCost(endpoint, body, limits)

    const holdsWriteLock = stream?.holdsWriteLock === true
    const budget = holdsWriteLock || mayWaitForLock(message, stream?.storedSql) ? writeBudget : queryBudget

    const memory = new MessageMemory(budget, cost, limits.smallMessageBytes)
    return { memory, message: memory.tryAdmit(holdsWriteLock) ? message : undefined }
  }

  /** A caller that has gone gets no further baton, so its stream ends. */
  private giveUp(key: string): Answer {
    this.discard(key)
    return noAnswer
  }

  private async run(message: Message, caller: Caller, memory: MessageMemory): Promise<Answer> {
    if (caller.isTunnel === true && !this.has(message.baton)) return noAnswer

    const { endpoint } = message
    const requests = isVersion1(endpoint) ? guardedRequests(message.requests) : message.requests
    const stream = this.resume(message.baton, caller) ?? this.open(message, caller)
    stream.refusal ??= refusalOfFutileStatement(message, stream.isForMigration)

    caller.onGone = () => {
      stream.close()
      memory.cancel()
    }
    if (caller.hasGone) caller.onGone()

    // Between two messages, a transaction may repeat its statements. Their results then belong to no message.
    const { responseBytes, valueBytes } = stream.quota.limits
    const limit = fixedLimit(responseBytes, valueBytes)

    stream.session.resultLimit = chargedLimit(limit, stream, memory)
    const replies = await runRequests(requests, new Statements(endpoint, stream, memory, this.parts), this.parts.host)
    stream.session.resultLimit = limit

    const baton = this.suspend(stream)
    if (isVersion1(endpoint)) return { body: version1Body(message.requests, replies), isKept: false }

    const bodyOf = endpoint === 'cursor' ? cursorBody : pipelineBody
    return { body: bodyOf(baton && encodeBaton(baton), replies), isKept: baton?.place !== undefined }
  }

  private resume({ place }: Baton, caller: Caller): Stream | undefined {
    const stream = place && this.takeKept(place.key)

    if (caller.isReadOnly && stream?.session.isReadOnly === false)
      stream.refusal = new LibsqlError('this token may only read, but the connection may write', 'SQLITE_READONLY')
    return stream
  }

  private takeKept(key: string): Stream | undefined {
    const stream = this.kept.get(key)?.stream
    if (stream === undefined) return undefined

    this.kept.delete(key)
    stream.quota.keptStreams--
    return stream
  }

  private open(message: Message, caller: Caller): Stream {
    const quota = quotaOf(this.quotas, caller)
    const session = new SqlSession()
    session.isReadOnly = caller.isReadOnly

    const stream = new Stream(this.parts.source, session, quota, message.baton, caller.isMigrator === true)
    if (message.baton.place !== undefined) {
      this.losses++
      stream.refusal = refusalAfterLoss(message)
    }

    const { keptStreams } = quota.limits
    const isFull = quota.keptStreams >= keptStreams
    if (isFull && mayNeedMemory(message) && !this.makeRoom(quota))
      stream.refusal ??= busy(`this member has ${keptStreams} open streams: end transactions sooner`)
    return stream
  }

  /** Closes the quota's streams that have been idle for a while, until it has room for one more. */
  private makeRoom(quota: Quota): boolean {
    const { keptStreams, idleMsUnderPressure } = quota.limits

    for (const [key, { stream, since }] of this.kept) {
      if (quota.keptStreams < keptStreams || this.parts.host.now() - since < idleMsUnderPressure) break
      if (stream.quota === quota) this.discard(key)
    }
    return quota.keptStreams < keptStreams
  }

  /** Returns the baton for the stream's next message, or undefined if the stream is closed. */
  private suspend(stream: Stream): Baton | undefined {
    const state = stream.isClosed ? undefined : stream.state
    const owner = this.parts.self() ?? ''

    if (state !== undefined && stream.needsMemory) {
      const key = this.parts.host.newKey()
      this.kept.set(key, { stream, since: this.parts.host.now() })
      stream.quota.keptStreams++
      return { ...state, place: { owner, key } }
    }

    stream.close()
    return state && { ...state, place: undefined }
  }

  private dropIdle(idleMs: number): void {
    for (const [key, { since }] of this.kept) {
      if (this.parts.host.now() - since < idleMs) return
      this.discard(key)
    }
  }

  private discard(key: string): void {
    this.takeKept(key)?.close()
  }

  close(): void {
    this.stopReviews()
    this.dropIdle(0)
  }
}

/** Parses a message again once there is room for it. Returns undefined if its caller goes first. */
async function parseWithRoom(
  endpoint: Endpoint,
  body: Uint8Array,
  memory: MessageMemory,
): Promise<Message | undefined> {
  return (await memory.admitLater()) ? parseMessage(endpoint, body) : undefined
}

/** Returns the same limit, but it also takes the memory for the rows. */
function chargedLimit(limit: ResultLimit, stream: Stream, memory: MessageMemory): ResultLimit {
  return {
    valueBytesMax: limit.valueBytesMax,
    check: (size) => {
      limit.check(size)
      memory.growForRows(size, stream.holdsWriteLock)
    },
  }
}
