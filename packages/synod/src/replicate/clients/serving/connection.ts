import type { Socket } from 'node:net'
import { Malformed, Rejected } from '../../../core/index.ts'
import type { Budget } from './budget.ts'
import { Channel } from '../channel.ts'
import { writeFailure } from '../../base/failures.ts'
import { IncomingCall } from './incoming-call.ts'
import { headLengthMax, protocolVersion, type ClientMessage, type MemberMessage, type Request } from '../messages.ts'
import type { MemberStatus } from '../messages.ts'
import { readClientMessage } from '../read-messages.ts'
import { ServedCalls } from './served-calls.ts'
import type { Service } from './service.ts'
import { overloaded, rejectionIfTooLarge } from './serving-failures.ts'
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
 * The client sends a hello, and then requests with increasing IDs. Each request begins a _call_. This class checks the
 * protocol and the limits, and passes each call that may begin to `ServedCalls`, which runs it and responds.
 *
 * A message is one line. It has a JSON `head`, and may have an encoded `value`, such as a command's input.
 *
 * All connections of a member draw on one memory `Budget`, and `share` is this connection's part of it.
 */
export class Connection {
  readonly channel: Channel<MemberMessage>
  /** The number of commands that the client has sent on this connection. */
  commandCount = 0
  private readonly socket: Socket
  private readonly parts: ConnectionParts
  private readonly share: Share
  private readonly calls: ServedCalls
  /** The client's ID, once it has sent its hello. */
  private clientId: string | undefined
  /** The status that the client has last been sent. Undefined before its hello. */
  private sentStatus: MemberStatus | undefined
  private lastId = 0
  private silentTicks = 0

  constructor(socket: Socket, parts: ConnectionParts) {
    this.socket = socket
    this.parts = parts
    this.share = new Share(parts.budget)
    this.calls = new ServedCalls({
      service: parts.service,
      budget: parts.budget,
      share: this.share,
      respond: (type, id, value) => this.respond(type, id, value),
      refuseConnection: (reason) => this.refuseConnection(reason),
    })
    this.channel = new Channel(socket, {
      message: (head, value) => this.receive(head, value),
      malformed: ({ message }) => this.refuseConnection(message),
      received: () => this.checkPartialInput(),
      written: () => this.countBuffers(),
    })

    socket.on('close', () => {
      this.calls.cancelAll()
      this.share.close()
    })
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

  /** Sends the member's status, unless the client has it already. */
  sendStatus(): void {
    const status = this.parts.service.status()
    if (this.sentStatus === undefined || status === this.sentStatus) return

    this.sentStatus = status
    this.channel.send({ type: 'status', ...status })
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
      // The client needs the number of applied commands to retry safely.
      channel.send({ type: 'alive', commands: this.parts.service.commands })
    } else {
      this.silentTicks++
      if (this.silentTicks * tickMs >= this.toleratedSilenceMs) this.socket.destroy()
    }

    this.share.tick()
  }

  private get toleratedSilenceMs(): number {
    if (!this.channel.isOpen) return silenceMs.ending

    const isIdle = this.clientId !== undefined && this.calls.count === 0
    return isIdle ? silenceMs.idle : silenceMs.busy
  }

  private receive(head: string, value: string): void {
    const message = readClientMessage(head)
    const { clientId } = this

    if (message.type === 'hello') return this.welcome(message.version, message.client)
    if (clientId === undefined) throw new Malformed('the first message must be a hello')
    if (message.type === 'ping') return
    if (message.type === 'cancel') return this.calls.cancel(message.id)
    // The client has read this much of a stream, so the stream may send more.
    if (message.type === 'consumed') return this.calls.consumed(message.id, message.length)

    this.acceptNextId(message.id)
    const call = new IncomingCall(message, clientId, this, head.length, value)
    if (call.isCommand) this.commandCount++

    const rejection = this.reasonNotToBegin(call)
    if (rejection === undefined) void this.calls.serve(call)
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
    // `partialInput` is the length of the unfinished message. A rejection needs the call's ID, which is in the head, so
    // wait until the head must be complete.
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

  /** Charges the channel's unfinished input and unsent output to the memory budget. */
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
    this.sentStatus = service.status()
    this.channel.send({ type: 'welcome', cluster, electionTimeout, commands, ...this.sentStatus })
  }

  /** Returns why a call must not begin, or undefined if it may. */
  private reasonNotToBegin({ request: { type }, inputSize }: IncomingCall): Rejected | undefined {
    const { budget, isAdmin } = this.parts
    if (type === 'admin' && !isAdmin) {
      const message =
        "administration requires the members' secret, a member's certificate or, without TLS, a connection over loopback"
      return new Rejected(message, { code: 'denied' })
    }
    if ((type === 'subscribe' || type === 'admin') && this.calls.streamCount >= streamsMax)
      return new Rejected(`a client can have at most ${streamsMax} subscriptions`, { code: 'denied' })

    const { limits } = budget
    const tooLarge = rejectionIfTooLarge(inputSize, limits)
    if (tooLarge !== undefined) return tooLarge

    // An administrator must be able to inspect an overloaded member.
    if (type === 'admin') return undefined

    const isFull = this.calls.count >= callsMax || budget.calls >= limits.calls || budget.input >= limits.input
    return isFull ? overloaded() : undefined
  }

  private respond(type: 'item' | 'result' | 'error', id: number, value: string): void {
    const { channel } = this
    if (!channel.isOpen) return
    if (channel.unsent > this.parts.budget.limits.buffered) return this.drop('the client does not read its responses')

    // A client sends queries and subscriptions to a member that is not ready, whose history it cannot check yet. It
    // must learn of that history before it gets a response from it.
    if (this.sentStatus?.problem !== undefined) this.sendStatus()

    channel.send({ type, id }, value)
    this.countBuffers()
  }
}

function isRequest(message: ClientMessage): message is Request & { readonly id: number } {
  return 'id' in message && message.type !== 'cancel' && message.type !== 'consumed'
}
