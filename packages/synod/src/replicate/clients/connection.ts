import type { Socket } from 'node:net'
import { Malformed, messageOf, Rejected, Unknown, type Failure } from '../../core/index.ts'
import type { Budget } from './budget.ts'
import { Channel } from './channel.ts'
import { isFailure, writeFailure } from './failures.ts'
import { heapSizeOf } from './heap-size.ts'
import { IncomingCall } from './incoming-call.ts'
import {
  headLengthMax,
  protocolVersion,
  readClientMessage,
  readValue,
  streamWindow,
  valueLengthMax,
  writeValue,
} from './messages.ts'
import type { ClientMessage, CommandRequest, MemberMessage, Request, VouchRequest } from './messages.ts'
import type { EncodedEvent, Service } from './service.ts'
import { Share } from './share.ts'

interface ConnectionParts {
  readonly service: Service
  readonly budget: Budget
  readonly isAdmin: boolean
  readonly warn: (reason: string) => void
}

/** A call that the client can cancel, and that may return items. */
interface Stream {
  readonly controller: AbortController
  /** The length of the items that the client has not consumed yet. */
  unconsumed: number
  wake: (() => void) | undefined
}

/** The interval at which the listener calls `Connection.tick`. */
export const tickMs = 100
/** Limits for one connection. */
const callsMax = 2048
const streamsMax = 256
/** What a waiting stream reserves for its next item. */
const itemSize = 64 * 1024
/**
 * How long a client may stay silent. It pings twice a second while it has calls (`busy`), and otherwise every ten
 * seconds (`idle`). `ending` is the time that it gets to read the last output after `end`.
 */
const silenceMs = { busy: 15_000, idle: 60_000, ending: 1000 }

/**
 * A member's connection to one client. The `ClientListener` creates it for an authenticated socket.
 *
 * The client sends a hello, and then requests with increasing IDs. For each request, this class checks the limits, waits
 * for memory in its `Share` of the budget, calls the `Service`, and sends back a result or an error. A stream sends items
 * before that.
 */
export class Connection {
  readonly channel: Channel<MemberMessage>
  private readonly socket: Socket
  private readonly parts: ConnectionParts
  private readonly share: Share
  private readonly streams = new Map<number, Stream>()
  /** Cancels each `vouch` request in flight, by its ID. That is a PBFT client's question for a signed answer. */
  private readonly questions = new Map<number, AbortController>()
  /** All requests in flight, including streams and questions. */
  private readonly calls = new Map<number, IncomingCall>()
  /** The client's ID, once it has sent its hello. */
  private client: string | undefined
  private lastId = 0
  private silentTicks = 0

  constructor(socket: Socket, parts: ConnectionParts) {
    this.socket = socket
    this.parts = parts
    this.share = new Share(parts.budget)
    this.channel = new Channel(socket, {
      message: (head, value) => this.receive(head, value),
      malformed: ({ message }) => this.refuse(message),
      received: () => this.checkPartialInput(),
      written: () => this.countBuffers(),
    })

    socket.on('close', () => {
      for (const id of this.calls.keys()) this.cancel(id)
      this.share.close()
    })
  }

  /** Ends a stream, or keeps a call from running if it still waits. */
  private cancel(id: number): void {
    const stream = this.streams.get(id)
    stream?.controller.abort()
    stream?.wake?.()
    this.questions.get(id)?.abort()

    const call = this.calls.get(id)
    if (call !== undefined) call.cancelled = true
  }

  /** Ends the connection, and tells the client that another attempt is useless. */
  private refuse(reason: string): void {
    this.parts.warn(reason)
    this.channel.send({ type: 'refused', reason, permanent: true })
    this.end()
  }

  /** Gives the client a moment to read the remaining output. */
  end(): void {
    this.silentTicks = 0
    this.channel.end()
  }

  /** Closes the connection at once, and discards its output. */
  drop(reason: string): void {
    this.parts.warn(reason)
    this.socket.destroy()
  }

  sendStatus(): void {
    if (this.client !== undefined) this.channel.send({ type: 'status', ...this.parts.service.status() })
  }

  /**
   * Acknowledges input, or closes the connection of a silent client. Any input counts, because on a slow link a ping may
   * wait for long behind a large command.
   */
  tick(): void {
    const { channel } = this
    const isIdle = this.client !== undefined && this.calls.size === 0
    const limit = channel.isOpen ? silenceMs[isIdle ? 'idle' : 'busy'] : silenceMs.ending

    if (channel.hasReceived && this.client !== undefined) {
      channel.hasReceived = false
      this.silentTicks = 0
      channel.send({ type: 'alive', commands: this.parts.service.commands })
    } else {
      this.silentTicks++
      if (this.silentTicks * tickMs >= limit) this.socket.destroy()
    }

    this.share.tick()
  }

  private receive(head: string, value: string): void {
    const message = readClientMessage(head)
    const { client } = this

    if (message.type === 'hello') return this.welcome(message.version, message.client)
    if (client === undefined) throw new Malformed('the first message must be a hello')
    if (message.type === 'ping') return
    if (message.type === 'cancel') return this.cancel(message.id)
    if (message.type === 'consumed') return noteConsumed(this.streams.get(message.id), message.length)

    this.takeId(message.id)
    const call = new IncomingCall(message, client, head.length, value)
    const refusal = this.refusalOf(call)
    if (refusal === undefined) void this.serve(call)
    else this.respond('error', message.id, writeFailure(refusal))
  }

  private takeId(id: number): void {
    if (id <= this.lastId) throw new Malformed('the IDs of calls must increase')
    this.lastId = id
  }

  /** Refuses a long message that does not fit before the rest of it has arrived. The connection stays open. */
  private checkPartialInput(): void {
    this.countBuffers()
    const { channel } = this
    const { budget } = this.parts
    if (channel.partialInput <= headLengthMax) return

    // Its own length does not count, so one of several long messages always completes.
    const isCrowded = budget.partialInput - channel.partialInput >= budget.limits.partialInput
    // Once it is decoded, the text will take at least two bytes for each character.
    const refusal = this.sizeRefusal(2 * channel.partialInput) ?? (isCrowded ? overloaded() : undefined)
    if (refusal === undefined) return

    const message = readClientMessage(channel.skipMessage())
    if (!isRequest(message)) throw new Malformed('a message is too long')
    this.takeId(message.id)
    this.respond('error', message.id, writeFailure(refusal))
  }

  private countBuffers(): void {
    if (!this.socket.destroyed) this.share.count(this.channel)
  }

  private welcome(version: number, client: string): void {
    if (this.client !== undefined) throw new Malformed('the client sent a second hello')
    if (version !== protocolVersion)
      throw new Malformed(`the client speaks protocol version ${version}, but the member speaks ${protocolVersion}`)

    const { service } = this.parts
    const { cluster, electionTimeout, commands } = service
    this.client = client
    this.channel.send({ type: 'welcome', cluster, electionTimeout, commands, ...service.status() })
  }

  /** Returns why a call must not begin, or undefined if it may. */
  private refusalOf({ request: { type }, inputSize }: IncomingCall): Rejected | undefined {
    const { budget, isAdmin } = this.parts
    if (type === 'admin' && !isAdmin) {
      const message = "administration requires a member's certificate or, without TLS, a connection over loopback"
      return new Rejected(message, { code: 'denied' })
    }
    if ((type === 'subscribe' || type === 'admin') && this.streams.size >= streamsMax)
      return new Rejected(`a client can have at most ${streamsMax} subscriptions`, { code: 'denied' })

    const { limits } = budget
    const isFull = this.calls.size >= callsMax || budget.calls >= limits.calls || budget.input >= limits.input
    // An administrator must be able to inspect an overloaded member.
    return this.sizeRefusal(inputSize) ?? (isFull && type !== 'admin' ? overloaded() : undefined)
  }

  private sizeRefusal(inputSize: number): Rejected | undefined {
    const limit = this.parts.budget.limits.oneDecodedInput
    if (inputSize <= limit) return undefined
    return new Rejected(
      `the decoded input would take more than ${Math.floor(limit / 2 ** 20)} MiB, a quarter of the member's heap: ` +
        'split it into smaller ones, or give the members a larger heap with --max-old-space-size',
      { code: 'too-large' },
    )
  }

  /** Runs a call from its admission to its response. */
  private async serve(call: IncomingCall): Promise<void> {
    const { request } = call
    this.calls.set(request.id, call)

    try {
      const turn = this.share.begin(call)
      if (turn !== undefined) await turn
      await this.perform(call)
    } catch (error) {
      this.sendError(request, error)
    } finally {
      this.calls.delete(request.id)
      this.share.finish(call)
    }
  }

  private sendError(request: IncomingCall['request'], error: unknown): void {
    const text = writeFailure(isFailure(error) ? error : failureOf(request, error))
    const isShort = text.length <= valueLengthMax

    // The error of a command takes the place of its result, so it counts for the prediction too.
    if (request.type === 'command' && error instanceof Rejected && error.detail.code === 'thrown')
      this.parts.budget.commandResults.record(request.name, heapSizeOf(text))

    this.respond('error', request.id, isShort ? text : writeFailure(failureOf(request, new TooLong())))
  }

  /** Sends the result, or throws. */
  private perform(call: IncomingCall): Promise<void> {
    const { request } = call
    const { service } = this.parts
    switch (request.type) {
      case 'command':
        return this.command(call, request)
      case 'query':
        return this.query(call, request)
      case 'vouch':
        return this.vouch(call, request)
      case 'position':
        return service.position().then((position) => this.sendResult(call, writeValue(position, 'result')))
      case 'subscribe':
        return this.stream(call, (signal) => service.subscribe(request.after, signal), writeEvent)
      case 'admin':
        return this.stream(call, (signal) => service.admin(request.name, this.inputOf(call), signal), writeItem)
    }
  }

  /** A malformed input ends the connection. */
  private inputOf(call: IncomingCall): unknown {
    try {
      return readValue(call.input)
    } catch (error) {
      if (error instanceof Malformed) this.refuse(error.message)
      throw error
    }
  }

  private async command(call: IncomingCall, request: CommandRequest): Promise<void> {
    const { service, budget } = this.parts
    const admit = (): Promise<void> | undefined => {
      call.throwIfCancelled()
      return this.share.reserveResult(call, budget.commandResults.expected(request.name))
    }

    const result = await service.command(request, call.client, this.inputOf(call), call, admit)
    const text = writeValue(result, 'result')
    budget.commandResults.record(request.name, heapSizeOf(text))
    this.sendResult(call, text)
  }

  /**
   * All queries that have waited for the same read become runnable at once. Each therefore checks the budget, runs and
   * sends its result in one step, so that the next one sees what is left. One that does not fit reads again later.
   */
  private async query(call: IncomingCall, { name, local }: Extract<Request, { type: 'query' }>): Promise<void> {
    const { service, budget } = this.parts

    /** Runs the query and sends its result. Returns false, without running it, if it must wait for the budget. */
    const step = (run: () => unknown): boolean => {
      call.throwIfCancelled()
      if (!this.share.mayRunQuery) return false

      const began = performance.now()
      try {
        const text = writeValue(run(), 'result')
        budget.queryResults.record(name, text.length)
        this.sendResult(call, text)
        return true
      } finally {
        this.share.ranQuery(performance.now() - began)
      }
    }

    while ((await service.query(name, this.inputOf(call), local, step)) === false) {
      call.throwIfCancelled()
      await this.share.readTurn(call, budget.queryResults.expected(name))
    }
  }

  /** An answer may take any time, so the call ends when its client cancels it. */
  private async vouch(call: IncomingCall, request: VouchRequest & { readonly id: number }): Promise<void> {
    const controller = new AbortController()
    call.throwIfCancelled()

    this.questions.set(request.id, controller)
    try {
      this.sendResult(call, await this.parts.service.vouch(request, call.input, controller.signal))
    } finally {
      this.questions.delete(request.id)
    }
  }

  /** Sends the items if `open` returns an async iterable. Otherwise it sends the result. */
  private async stream(
    call: IncomingCall,
    open: (signal: AbortSignal) => unknown,
    write: (item: unknown) => string,
  ): Promise<void> {
    const { id } = call.request
    const stream: Stream = { controller: new AbortController(), unconsumed: 0, wake: undefined }
    const { signal } = stream.controller
    this.streams.set(id, stream)

    try {
      const items = await open(signal)
      if (typeof items !== 'object' || items === null || !(Symbol.asyncIterator in items))
        return this.sendResult(call, writeValue(items, 'result'))

      for await (const item of items as AsyncIterable<unknown>) {
        // Wait until the client has consumed earlier items, and until the budget has space for another.
        while (!signal.aborted && stream.unconsumed >= streamWindow)
          await new Promise<void>((resolve) => (stream.wake = resolve))
        while (!signal.aborted && this.share.isCongested) await this.share.readTurn(call, itemSize)
        if (signal.aborted) break

        const text = withinLimit(write(item))
        stream.unconsumed += text.length
        // The item now counts as unsent output, so its reservation is released.
        this.share.reserve(call, 0)
        this.respond('item', id, text)
      }
      // An empty result ends the stream.
      this.sendResult(call, '')
    } finally {
      this.streams.delete(id)
    }
  }

  private sendResult({ request }: IncomingCall, text: string): void {
    this.respond('result', request.id, withinLimit(text))
  }

  private respond(type: 'item' | 'result' | 'error', id: number, value: string): void {
    const { channel } = this
    if (!channel.isOpen) return
    if (channel.unsent > this.parts.budget.limits.buffered) return this.drop('the client does not read its responses')

    channel.send({ type, id }, value)
    this.countBuffers()
  }
}

function isRequest(message: ClientMessage): message is Request & { readonly id: number } {
  return 'id' in message && message.type !== 'cancel' && message.type !== 'consumed'
}

function overloaded(): Rejected {
  return new Rejected('the member has too many calls in flight', { code: 'overloaded' })
}

function writeItem(item: unknown): string {
  return writeValue(item, 'item')
}

/** Waiting subscribers share the text of an event. Each decodes it only when its turn has come. */
function writeEvent(item: unknown): string {
  const { position, event } = item as EncodedEvent
  return writeItem({ position, event: readValue(event) })
}

function noteConsumed(stream: Stream | undefined, length: number): void {
  if (stream === undefined) return
  stream.unconsumed -= length
  stream.wake?.()
}

class TooLong extends Error {
  override readonly message = `the response exceeds the limit of ${valueLengthMax / 2 ** 20} MiB`
}

function withinLimit(text: string): string {
  if (text.length > valueLengthMax) throw new TooLong()
  return text
}

/** Wraps an unexpected error, or a result that cannot be sent. Neither shows that a change was not made. */
function failureOf({ type }: Request, error: unknown): Failure {
  const message = messageOf(error)
  if (type === 'command' || type === 'admin') return new Unknown(message, { code: 'forgotten' }, error)
  return new Rejected(message, { code: error instanceof TooLong ? 'too-large' : 'thrown' }, error)
}
