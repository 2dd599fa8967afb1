import type { Socket } from 'node:net'
import { isError, Malformed, Rejected, Unknown, type Caller, type Failure } from '../../core/index.ts'
import { Channel } from './channel.ts'
import { isFailure, writeFailure } from './failures.ts'
import { protocolVersion, readClientMessage, readValue, streamWindow, valueLengthMax, writeValue } from './messages.ts'
import type { CommandRequest, MemberMessage, Request } from './messages.ts'
import type { Service } from './service.ts'

/** The calls in flight on all of a member's connections, and the length of their inputs. */
export interface Load {
  calls: number
  length: number
}

interface ConnectionParts {
  readonly service: Service
  readonly load: Load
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

/** The client's side of a command in flight. */
class RemoteCaller implements Caller {
  cancelled = false
  private readonly deadline: number | undefined

  constructor(timeLeft: number | undefined) {
    this.deadline = timeLeft === undefined ? undefined : performance.now() + timeLeft
  }

  get timeLeft(): number | undefined {
    return this.deadline === undefined ? undefined : this.deadline - performance.now()
  }
}

export const tickMs = 100
const callsMax = 2048
const streamsMax = 256
const loadMax: Load = { calls: 32_768, length: 64 * 2 ** 20 }
/** Above this much unsent output, streams pause and queries must be repeated. */
const congestedLength = 16 * 2 ** 20
const unsentMax = 64 * 2 ** 20
/** How long a client may stay silent. It pings twice a second while it has calls, and otherwise every ten seconds. */
const silenceMs = { busy: 15_000, idle: 60_000, ending: 1000 }

/** A member's connection to one client. */
export class Connection {
  readonly channel: Channel<MemberMessage>
  private readonly socket: Socket
  private readonly parts: ConnectionParts
  private readonly streams = new Map<number, Stream>()
  private readonly commands = new Map<number, RemoteCaller>()
  /** The client's ID, once it has sent its hello. */
  private client: string | undefined
  private calls = 0
  private lastId = 0
  private silentTicks = 0

  constructor(socket: Socket, parts: ConnectionParts) {
    this.socket = socket
    this.parts = parts
    this.channel = new Channel(socket, {
      message: (head, value) => this.receive(head, value),
      malformed: ({ message }) => this.refuse(message),
    })
    socket.on('close', () => {
      for (const id of [...this.streams.keys(), ...this.commands.keys()]) this.cancel(id)
    })
  }

  /** Ends a stream, or keeps a command from being proposed if it is still queued. */
  private cancel(id: number): void {
    const stream = this.streams.get(id)
    stream?.controller.abort()
    stream?.wake?.()

    const caller = this.commands.get(id)
    if (caller !== undefined) caller.cancelled = true
  }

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

  drop(reason: string): void {
    this.parts.warn(reason)
    this.socket.destroy()
  }

  sendStatus(): void {
    if (this.client !== undefined) this.channel.send({ type: 'status', ...this.parts.service.status() })
  }

  /** Any input is acknowledged, because on a slow link a ping may wait for long behind a large command. */
  tick(): void {
    const { channel } = this
    const isIdle = this.client !== undefined && this.calls === 0
    const limit = channel.isOpen ? silenceMs[isIdle ? 'idle' : 'busy'] : silenceMs.ending
    if (channel.hasReceived && this.client !== undefined) {
      channel.hasReceived = false
      this.silentTicks = 0
      channel.send({ type: 'alive', commands: this.parts.service.commands })
    } else if (++this.silentTicks * tickMs >= limit) this.socket.destroy()
    for (const stream of this.streams.values()) stream.wake?.()
  }

  private receive(head: string, value: string): void {
    const message = readClientMessage(head)
    const { client } = this
    if (message.type === 'hello') return this.welcome(message.version, message.client)
    if (client === undefined) throw new Malformed('the first message must be a hello')
    if (message.type === 'ping') return
    if (message.type === 'cancel') return this.cancel(message.id)
    if (message.type === 'consumed') return consumed(this.streams.get(message.id), message.length)
    if (message.id <= this.lastId) throw new Malformed('the IDs of calls must increase')
    this.lastId = message.id
    const refusal = this.refusalOf(message)
    if (refusal === undefined) void this.serve(message, client, readValue(value), head.length + value.length)
    else this.respond('error', message.id, writeFailure(refusal))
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

  private refusalOf({ type }: Request): Rejected | undefined {
    const { load, isAdmin } = this.parts
    if (type === 'admin' && !isAdmin) {
      const message = "administration requires a member's certificate or, without TLS, a connection over loopback"
      return new Rejected(message, { code: 'denied' })
    }
    if ((type === 'subscribe' || type === 'admin') && this.streams.size >= streamsMax)
      return new Rejected(`a client can have at most ${streamsMax} subscriptions`, { code: 'denied' })
    // An administrator must be able to inspect an overloaded member.
    if (type !== 'admin' && (this.calls >= callsMax || load.calls >= loadMax.calls || load.length >= loadMax.length))
      return new Rejected('the member has too many calls in flight', { code: 'overloaded' })
    return undefined
  }

  private async serve(
    request: Request & { id: number },
    client: string,
    input: unknown,
    length: number,
  ): Promise<void> {
    const { load } = this.parts
    this.calls++
    load.calls++
    load.length += length
    try {
      const result = await this.perform(request, client, input)
      const text = withinLimit(writeValue(result, 'result'))
      if (request.type === 'query' && this.channel.unsent > congestedLength)
        throw new Rejected('the client reads its results too slowly', { code: 'overloaded' })
      this.respond('result', request.id, text)
    } catch (error) {
      const text = writeFailure(isFailure(error) ? error : failureOf(request, error))
      const isShort = text.length <= valueLengthMax
      this.respond('error', request.id, isShort ? text : writeFailure(failureOf(request, new TooLong())))
    } finally {
      this.commands.delete(request.id)
      this.calls--
      load.calls--
      load.length -= length
    }
  }

  private perform(request: Request & { id: number }, client: string, input: unknown): Promise<unknown> {
    const { service } = this.parts
    switch (request.type) {
      case 'command':
        return this.command(request, client, input)
      case 'query':
        return service.query(request.name, input, request.local)
      case 'position':
        return service.position()
      case 'subscribe':
        return this.stream(request.id, (signal) => service.subscribe(request.after, signal))
      case 'admin':
        return this.stream(request.id, (signal) => service.admin(request.name, input, signal))
    }
  }

  private command(request: CommandRequest & { id: number }, client: string, input: unknown): Promise<unknown> {
    const caller = new RemoteCaller(request.timeLeft)
    this.commands.set(request.id, caller)
    return this.parts.service.command(request, client, input, caller)
  }

  /** Sends the items if `run` returns an async iterable. Otherwise it returns the result. */
  private async stream(id: number, run: (signal: AbortSignal) => unknown): Promise<unknown> {
    const stream: Stream = { controller: new AbortController(), unconsumed: 0, wake: undefined }
    const { signal } = stream.controller
    this.streams.set(id, stream)
    try {
      const items = await run(signal)
      if (typeof items !== 'object' || items === null || !(Symbol.asyncIterator in items)) return items
      for await (const item of items as AsyncIterable<unknown>) {
        while (!signal.aborted && (stream.unconsumed >= streamWindow || this.channel.unsent > congestedLength))
          await new Promise<void>((resolve) => (stream.wake = resolve))
        if (signal.aborted) break
        const text = withinLimit(writeValue(item, 'item'))
        stream.unconsumed += text.length
        this.respond('item', id, text)
      }
      return undefined
    } finally {
      this.streams.delete(id)
    }
  }

  private respond(type: 'item' | 'result' | 'error', id: number, value: string): void {
    if (!this.channel.isOpen) return
    if (this.channel.unsent > unsentMax) this.drop('the client does not read its responses')
    else this.channel.send({ type, id }, value)
  }
}

function consumed(stream: Stream | undefined, length: number): void {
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

/** An unexpected error, or a result that cannot be sent, does not show that a change was not made. */
function failureOf({ type }: Request, error: unknown): Failure {
  const message = isError(error) ? error.message : String(error)
  if (type === 'command' || type === 'admin') return new Unknown(message, { code: 'forgotten' }, error)
  return new Rejected(message, { code: error instanceof TooLong ? 'too-large' : 'thrown' }, error)
}
