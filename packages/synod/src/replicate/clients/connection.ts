import type { Socket } from 'node:net'
import { Malformed, Rejected } from '../../core/index.ts'
import type { Budget } from './budget.ts'
import { Channel } from './channel.ts'
import { isFailure, writeFailure } from './failures.ts'
import { heapSizeOf } from './heap-size.ts'
import { IncomingCall } from './incoming-call.ts'
import { headLengthMax, protocolVersion, readValue, streamWindow, valueLengthMax, writeValue } from './messages.ts'
import { readClientMessage } from './read-messages.ts'
import type { ClientMessage, CommandRequest, MemberMessage, Request, VouchRequest } from './messages.ts'
import { isAsyncIterable, noteConsumed, writeEvent, writeItem, type OutgoingStream } from './outgoing-stream.ts'
import type { Service } from './service.ts'
import { overloaded, rejectionIfTooLarge, TooLong, unexpectedFailure, withinLimit } from './serving-failures.ts'
import { Share } from './share.ts'

interface ConnectionParts {
  readonly service: Service
  readonly budget: Budget
  /** Whether the client may call administrative operations. */
  readonly isAdmin: boolean
  /** Logs why the connection is being closed. */
  readonly warn: (reason: string) => void
}

/** The interval at which the listener calls `Connection.tick`. */
export const tickMs = 100
/** Limits for one connection. */
const callsMax = 2048
const streamsMax = 256
/** What a waiting stream reserves for its next item. */
const expectedItemSize = 64 * 1024
/** How long a client may stay silent before its connection is closed. */
const silenceMs = {
  /** While a client has calls, it pings twice a second. */
  busy: 15_000,
  /** Otherwise, it pings every ten seconds. */
  idle: 60_000,
  /** The time that it gets to read the last output after `end`. */
  ending: 1000,
}

/**
 * A member's connection to one client. The `ClientListener` creates it for an authenticated socket.
 *
 * The client sends a hello, and then requests with increasing IDs. Each request begins a _call_. For each call, this
 * class checks the limits, asks the `Service`, and sends back a result or an error. A call that is a _stream_ sends
 * items before that.
 *
 * All connections of a member draw on one memory `Budget`, and `share` is this connection's part of it. A call may have
 * to wait for the budget twice: before its input is decoded, and before its response is produced. When the second wait
 * ends, the call has a _reservation_ for the response's expected size.
 */
export class Connection {
  readonly channel: Channel<MemberMessage>
  private readonly socket: Socket
  private readonly parts: ConnectionParts
  private readonly share: Share
  private readonly streams = new Map<number, OutgoingStream>()
  /**
   * The controllers that cancel the `vouch` requests in flight, by ID. With such a request, a client that trusts no
   * single member asks for a signed answer.
   */
  private readonly vouchRequests = new Map<number, AbortController>()
  /** All calls in flight, by ID, including those in the two maps above. */
  private readonly calls = new Map<number, IncomingCall>()
  /** The client's ID, once it has sent its hello. */
  private clientId: string | undefined
  private lastId = 0
  private silentTicks = 0

  constructor(socket: Socket, parts: ConnectionParts) {
    this.socket = socket
    this.parts = parts
    this.share = new Share(parts.budget)
    this.channel = new Channel(socket, {
      message: (head, value) => this.receive(head, value),
      malformed: ({ message }) => this.refuseConnection(message),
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
    this.vouchRequests.get(id)?.abort()

    const call = this.calls.get(id)
    if (call !== undefined) call.cancelled = true
  }

  /** Ends the connection, and tells the client that another attempt is useless. */
  private refuseConnection(reason: string): void {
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
    if (this.clientId !== undefined) this.channel.send({ type: 'status', ...this.parts.service.status() })
  }

  /**
   * Closes the connection if the client has been silent for too long, and otherwise tells it that the member is alive.
   * Any input counts as a sign of life, because on a slow link a ping may be stuck behind a large command. The
   * exception is input before the hello is complete, so a client has only a limited time for its hello.
   */
  tick(): void {
    const { channel } = this

    if (channel.hasReceived && this.clientId !== undefined) {
      channel.hasReceived = false
      this.silentTicks = 0
      channel.send({ type: 'alive', commands: this.parts.service.commands })
    } else {
      this.silentTicks++
      if (this.silentTicks * tickMs >= this.toleratedSilenceMs) this.socket.destroy()
    }

    this.share.tick()
  }

  private get toleratedSilenceMs(): number {
    if (!this.channel.isOpen) return silenceMs.ending

    const isIdle = this.clientId !== undefined && this.calls.size === 0
    return isIdle ? silenceMs.idle : silenceMs.busy
  }

  private receive(head: string, value: string): void {
    const message = readClientMessage(head)
    const { clientId } = this

    if (message.type === 'hello') return this.welcome(message.version, message.client)
    if (clientId === undefined) throw new Malformed('the first message must be a hello')
    if (message.type === 'ping') return
    if (message.type === 'cancel') return this.cancel(message.id)
    if (message.type === 'consumed') return noteConsumed(this.streams.get(message.id), message.length)

    this.acceptNextId(message.id)
    const call = new IncomingCall(message, clientId, head.length, value)
    const rejection = this.reasonNotToBegin(call)
    if (rejection === undefined) void this.serve(call)
    else this.respond('error', message.id, writeFailure(rejection))
  }

  private acceptNextId(id: number): void {
    if (id <= this.lastId) throw new Malformed('the IDs of calls must increase')
    this.lastId = id
  }

  /**
   * Rejects a long message while it is still arriving, if it is too large or there is no memory for it. The rest of the
   * message is skipped, and the connection stays open.
   */
  private checkPartialInput(): void {
    this.countBuffers()
    const { channel } = this
    const { budget } = this.parts
    if (channel.partialInput <= headLengthMax) return

    // There is no memory if the unfinished messages of the other connections have used up the limit. This connection's
    // own message does not count, so that one of several long messages that arrive at once can always complete.
    const partialInputOfOthers = budget.partialInput - channel.partialInput
    const isCrowded = partialInputOfOthers >= budget.limits.partialInput
    // Once it is decoded, the text will take at least two bytes for each character.
    const tooLarge = rejectionIfTooLarge(2 * channel.partialInput, budget.limits)
    if (tooLarge === undefined && !isCrowded) return

    const message = readClientMessage(channel.skipMessage())
    if (!isRequest(message)) throw new Malformed('a message is too long')
    this.acceptNextId(message.id)
    this.respond('error', message.id, writeFailure(tooLarge ?? overloaded()))
  }

  private countBuffers(): void {
    if (!this.socket.destroyed) this.share.updateBuffers(this.channel)
  }

  private welcome(version: number, clientId: string): void {
    if (this.clientId !== undefined) throw new Malformed('the client sent a second hello')
    if (version !== protocolVersion)
      throw new Malformed(`the client speaks protocol version ${version}, but the member speaks ${protocolVersion}`)

    const { service } = this.parts
    const { cluster, electionTimeout, commands } = service
    this.clientId = clientId
    this.channel.send({ type: 'welcome', cluster, electionTimeout, commands, ...service.status() })
  }

  /** Returns why a call must not begin, or undefined if it may. */
  private reasonNotToBegin({ request: { type }, inputSize }: IncomingCall): Rejected | undefined {
    const { budget, isAdmin } = this.parts
    if (type === 'admin' && !isAdmin) {
      const message = "administration requires a member's certificate or, without TLS, a connection over loopback"
      return new Rejected(message, { code: 'denied' })
    }
    if ((type === 'subscribe' || type === 'admin') && this.streams.size >= streamsMax)
      return new Rejected(`a client can have at most ${streamsMax} subscriptions`, { code: 'denied' })

    const { limits } = budget
    const tooLarge = rejectionIfTooLarge(inputSize, limits)
    if (tooLarge !== undefined) return tooLarge

    // An administrator must be able to inspect an overloaded member.
    if (type === 'admin') return undefined

    const isFull = this.calls.size >= callsMax || budget.calls >= limits.calls || budget.input >= limits.input
    return isFull ? overloaded() : undefined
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
    const text = writeFailure(isFailure(error) ? error : unexpectedFailure(request, error))

    // The budget predicts the size of a command's result from its earlier ones. A thrown error counts as a result.
    if (request.type === 'command' && error instanceof Rejected && error.detail.code === 'thrown')
      this.parts.budget.commandResults.record(request.name, heapSizeOf(text))

    const isSendable = text.length <= valueLengthMax
    this.respond('error', request.id, isSendable ? text : writeFailure(unexpectedFailure(request, new TooLong())))
  }

  /** Sends the result, or throws. */
  private perform(call: IncomingCall): Promise<void> {
    const { request } = call
    const { service } = this.parts
    switch (request.type) {
      case 'command':
        return this.serveCommand(call, request)
      case 'query':
        return this.serveQuery(call, request)
      case 'vouch':
        return this.serveVouch(call, request)
      case 'position':
        return service.position().then((position) => this.sendResult(call, writeValue(position, 'result')))
      case 'subscribe':
        return this.serveStream(call, (signal) => service.subscribe(request.after, signal), writeEvent)
      case 'admin':
        return this.serveStream(call, (signal) => service.admin(request.name, this.inputOf(call), signal), writeItem)
    }
  }

  /** Decodes a call's input. A malformed one ends the connection. */
  private inputOf(call: IncomingCall): unknown {
    try {
      return readValue(call.input)
    } catch (error) {
      if (error instanceof Malformed) this.refuseConnection(error.message)
      throw error
    }
  }

  private async serveCommand(call: IncomingCall, request: CommandRequest): Promise<void> {
    const { service, budget } = this.parts

    // The service calls `admit` just before it proposes the command. That delays the proposal until the result fits.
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
   * Many queries may wait for the same linearizable read, and then all become runnable at once. If they all ran before
   * any result was counted, they could exhaust the memory. So each query checks the budget, runs and sends its result
   * in one synchronous step, and the next one sees what is left. A query that does not fit waits, and then reads again.
   */
  private async serveQuery(call: IncomingCall, { name, local }: Extract<Request, { type: 'query' }>): Promise<void> {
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

    // `service.query` returns what `step` has returned.
    while ((await service.query(name, this.inputOf(call), local, step)) === false) {
      call.throwIfCancelled()
      await this.share.waitForReadTurn(call, budget.queryResults.expected(name))
    }
  }

  /** Sends this member's signed answer. That may take any time, so there is no timeout: the client cancels the call. */
  private async serveVouch(call: IncomingCall, request: VouchRequest & { readonly id: number }): Promise<void> {
    const controller = new AbortController()
    call.throwIfCancelled()

    this.vouchRequests.set(request.id, controller)
    try {
      this.sendResult(call, await this.parts.service.vouch(request, call.input, controller.signal))
    } finally {
      this.vouchRequests.delete(request.id)
    }
  }

  /**
   * Calls `open`. If that returns an async iterable, its items are encoded with `write` and sent one by one. Anything
   * else is sent as a single result, which is what most administrative operations have.
   */
  private async serveStream(
    call: IncomingCall,
    open: (signal: AbortSignal) => unknown,
    write: (item: unknown) => string,
  ): Promise<void> {
    const { id } = call.request
    const stream: OutgoingStream = { controller: new AbortController(), unconsumed: 0, wake: undefined }
    const { signal } = stream.controller
    this.streams.set(id, stream)

    try {
      const items = await open(signal)
      if (!isAsyncIterable(items)) return this.sendResult(call, writeValue(items, 'result'))

      for await (const item of items) {
        // Wait until the client has consumed earlier items, and until the budget has space for another.
        while (!signal.aborted && stream.unconsumed >= streamWindow)
          await new Promise<void>((resolve) => (stream.wake = resolve))
        while (!signal.aborted && this.share.isCongested) await this.share.waitForReadTurn(call, expectedItemSize)
        if (signal.aborted) break

        const text = withinLimit(write(item))
        stream.unconsumed += text.length
        // From now on the budget counts the item as unsent output. So release the reservation, by setting it to 0.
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
