/**
 * Carries a message to the member that has its stream, through a tunnel to that member's address for peers. So the hop
 * is protected like the members' other connections, and the client's token stays behind. A message is never sent twice.
 * See "Forwarded requests" in docs/contribute/formats.md.
 *
 * @module
 */
import type { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { Malformed, messageOf, Reader, Writer, type Logger, type NodeId } from '../../core/index.ts'
import { startInterval, withResolvers } from '../../platform/index.ts'
import { frameHead, FrameReader } from '../../runtime/transport/frames.ts'
import type { Limits } from './limits.ts'
import { parseMessage, type Endpoint } from './requests.ts'
import { leave, type Caller, type Streams } from './streams.ts'

/** The first byte of a frame. The call's number follows it. */
const kinds = { request: 1, cancel: 2, part: 3, end: 4 } as const
/** The bits of the byte with which a request begins. */
const flags = { isCursor: 1, isReadOnly: 2 } as const

/** A response may be larger than a frame. */
const partBytes = 2 ** 20
/** How often the owner sends an empty frame, to show that it is alive while a statement takes its time. */
const heartbeatMs = 1000

function send(socket: Socket, kind: number, call: number, ...parts: readonly Uint8Array[]): void {
  const head = new Writer(16)
  head.u8(kind)
  head.u53(call)

  const frame = [head.written, ...parts]
  const length = Buffer.alloc(frameHead)
  length.writeUInt32LE(frame.reduce((sum, part) => sum + part.length, 0))
  socket.write(Buffer.concat([length, ...frame]))
}

/** Destroys the socket if a frame cannot be read. */
function receive(socket: Socket, onFrame: (kind: number, call: number, rest: Uint8Array) => void): void {
  const frames = new FrameReader()

  const deliver = (frame: Uint8Array): void => {
    const input = new Reader(frame)
    const kind = input.u8()
    const call = input.u53()
    onFrame(kind, call, frame.subarray(input.at))
  }

  socket.on('data', (chunk: Uint8Array) => {
    try {
      frames.push(chunk, deliver)
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      socket.destroy(error)
    }
  })
}

// On the member that the client has reached

type OpenTunnel = (to: NodeId) => Promise<Socket>

export class Forwarder {
  /** How many messages were to be forwarded. */
  count = 0
  private readonly limits: Limits
  private readonly log: Logger
  private readonly started = withResolvers<OpenTunnel>()
  private readonly tunnels = new Map<NodeId, Promise<OutgoingTunnel | undefined>>()

  constructor(limits: Limits, log: Logger) {
    this.limits = limits
    this.log = log
  }

  start(openTunnel: OpenTunnel): void {
    this.started.resolve(openTunnel)
  }

  /** Resolves with the owner's response, or with undefined if it has none or lacks the stream. It may have run the message. */
  async forward(owner: NodeId, endpoint: Endpoint, body: Uint8Array, caller: Caller): Promise<Uint8Array | undefined> {
    this.count++

    const opening = this.tunnels.get(owner) ?? this.open(owner)
    this.tunnels.set(owner, opening)
    return (await opening)?.call(endpoint, body, caller)
  }

  private async open(owner: NodeId): Promise<OutgoingTunnel | undefined> {
    const { limits, log } = this
    const noteFailure = (error: unknown): void => {
      // A client can name any owner, and the members' other connections already warn of one that is down.
      log.debug(`cannot forward requests: ${messageOf(error)}`, { owner })
    }

    try {
      // A balancer without health checks sends requests to a member that is starting. Their transaction can wait a little.
      const patience = sleep(limits.ownerSilenceMs, undefined, { ref: false })
      const openTunnel = await Promise.race([this.started.promise, patience])
      if (openTunnel === undefined) throw new Error('this member has not started')

      const socket = await openTunnel(owner)
      socket.on('error', noteFailure).on('close', () => this.tunnels.delete(owner))
      return new OutgoingTunnel(socket, limits.ownerSilenceMs)
    } catch (error) {
      noteFailure(error)
      this.tunnels.delete(owner)
      return undefined
    }
  }

  close(): void {
    for (const opening of this.tunnels.values()) void opening.then((tunnel) => tunnel?.socket.destroy())
  }
}

interface Call {
  readonly parts: Uint8Array[]
  readonly resolve: (body: Uint8Array | undefined) => void
}

class OutgoingTunnel {
  readonly socket: Socket
  private readonly calls = new Map<number, Call>()
  private lastCall = 0
  /** This is counted in ticks, so that a pause of this process does not make the owner look silent. */
  private silentMs = 0

  constructor(socket: Socket, silenceMs: number) {
    this.socket = socket

    const watch = startInterval(() => {
      this.silentMs += heartbeatMs
      if (this.silentMs > silenceMs) socket.destroy(new Error(`the member was silent for ${silenceMs} ms`))
    }, heartbeatMs)

    receive(socket, (kind, call, rest) => this.received(kind, call, rest))
    socket.on('data', () => (this.silentMs = 0))
    socket.on('close', () => {
      clearInterval(watch)
      for (const { resolve } of this.calls.values()) resolve(undefined)
    })
  }

  async call(endpoint: Endpoint, body: Uint8Array, caller: Caller): Promise<Uint8Array | undefined> {
    const { socket } = this
    if (socket.destroyed) return undefined

    const call = ++this.lastCall
    const { promise, resolve } = withResolvers<Uint8Array | undefined>()
    this.calls.set(call, { parts: [], resolve })

    const bits = (endpoint === 'cursor' ? flags.isCursor : 0) | (caller.isReadOnly ? flags.isReadOnly : 0)
    send(socket, kinds.request, call, Uint8Array.of(bits), body)

    caller.onGone = () => send(socket, kinds.cancel, call)
    if (caller.hasGone) caller.onGone()
    return promise
  }

  private received(kind: number, number: number, part: Uint8Array): void {
    const call = this.calls.get(number)
    if (call === undefined || (kind !== kinds.part && kind !== kinds.end)) throw new Malformed('an unexpected frame')

    if (kind === kinds.part) return void call.parts.push(part)
    this.calls.delete(number)
    call.resolve(part.length === 0 ? undefined : Buffer.concat([...call.parts, part]))
  }
}

// On the owner

/** Answers the messages that arrive through a tunnel, until that closes. */
export function serveTunnel(socket: Socket, streams: Pick<Streams, 'has' | 'answer'>, log: Logger): void {
  const callers = new Map<number, Caller>()
  let heartbeat: ReturnType<typeof startInterval> | undefined

  const answer = async (call: number, request: Uint8Array): Promise<void> => {
    const bits = request[0] ?? 0
    const message = parseMessage(bits & flags.isCursor ? 'cursor' : 'pipeline', request.subarray(1))

    const caller: Caller = { isReadOnly: (bits & flags.isReadOnly) !== 0, hasGone: false, onGone: undefined }
    callers.set(call, caller)

    // A tunnel has no token, so it may only continue a stream whose key it knows. An empty response says that it is gone.
    const answered = streams.has(message.baton) ? await streams.answer(message, caller) : undefined
    const body = answered?.body ?? new Uint8Array(0)
    callers.delete(call)

    let sent = 0
    for (; body.length - sent > partBytes; sent += partBytes)
      send(socket, kinds.part, call, body.subarray(sent, sent + partBytes))
    send(socket, kinds.end, call, body.subarray(sent))
  }

  const fail = (error: unknown): void => {
    log.error('cannot answer a request that another member has forwarded', { error })
    socket.destroy()
  }

  receive(socket, (kind, call, rest) => {
    // The other side takes whatever comes before its first request for a part of the handshake.
    heartbeat ??= startInterval(() => socket.write(new Uint8Array(frameHead)), heartbeatMs)

    const caller = callers.get(call)
    if (kind === kinds.request) answer(call, rest).catch(fail)
    else if (kind !== kinds.cancel) throw new Malformed('an unexpected frame')
    else if (caller !== undefined) leave(caller)
  })

  socket.on('close', () => {
    clearInterval(heartbeat)
    for (const caller of callers.values()) leave(caller)
  })
}
