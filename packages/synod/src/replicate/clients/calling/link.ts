import type { Socket } from 'node:net'
import { Malformed, Unknown, type Failure } from '../../../core/index.ts'
import { shouldOfferNextKey } from '../../../runtime/tls/secret-handshake.ts'
import { isSecret } from '../../../runtime/tls/secrets.ts'
import { Channel } from '../channel.ts'
import { dial, dialFailure, type ClientSecurity } from './dial.ts'
import { readFailure } from '../../base/failures.ts'
import { readValue } from '../../base/message-values.ts'
import { protocolVersion } from '../messages.ts'
import { readMemberMessage } from '../read-messages.ts'
import type { ClientMessage, MemberMessage, MemberStatus, Request } from '../messages.ts'
import { SilenceWatch, tickMs } from './silence-watch.ts'

/** Receives the responses to one request. A receiver has `item`, `result` or `text`, depending on what it expects. */
export interface Responses {
  /** Gets each item of a stream. Other requests do not have this method. */
  item?(text: string): void
  /** Gets the decoded result. */
  result?(value: unknown): void
  /** Gets the result as it has arrived, for a caller that needs the exact text instead. */
  text?(text: string): void
  failed(failure: Failure): void
  /** The member has fallen silent. It may be dead, or only busy, so a response may still follow. */
  overdue?(): void
  /** How long the request may keep the member busy, in milliseconds. The member may be silent for that much longer. */
  readonly busyMs?: number
}

/** Why a connection has ended. */
export interface LinkEnd {
  /**
   * - `closed`: the ordinary case.
   * - `silent`: the member has stopped responding. The next connection to it is given more time.
   * - `denied`: one side does not accept the other, so trying again is useless.
   */
  readonly kind: 'closed' | 'silent' | 'denied'
  readonly reason: string
}

interface LinkOptions {
  readonly address: string
  readonly tls: ClientSecurity | undefined
  /** The ID of this client. */
  readonly client: string
  /** How long the member may stay silent, in milliseconds. It is raised for slow links and long election timeouts. */
  readonly silenceMs: number
  /** The handshake is complete, and the link accepts requests. */
  welcomed(link: Link): void
  /** The member's status has changed, or the link accepts more output. */
  changed?(link: Link): void
  /**
   * The member has fallen silent while calls are in flight. If this method exists, the connection then stays open for
   * their responses. Otherwise, it is closed.
   */
  fellSilent?(link: Link, end: LinkEnd): void
  ended(link: Link, end: LinkEnd): void
}

const addressAdvice = "check that this is a member's `clients.listen` address"

/**
 * A client's connection to one member. It performs the handshake (a hello, and the member's welcome), matches responses
 * to requests by ID, and pings the member to notice when it falls silent. It never retries. A _call_ is a request that
 * still waits for its last response.
 *
 * The link keeps the process alive only while it connects or has calls in flight.
 */
export class Link {
  readonly address: string
  /** Like `socket`, it is replaced for each further secret that is offered, but never after the welcome. */
  channel!: Channel<ClientMessage>
  /** The ID of the member's cluster. Empty until the member has welcomed the client. */
  cluster = ''
  /** What the member has last reported. It is a placeholder until the welcome. */
  status: MemberStatus = { member: '', addresses: {} }
  /** How long it took from dialing until the welcome. */
  handshakeMs = 0
  /** A recent count of the commands that the member has applied. */
  commands = 0
  /** Whether a call has succeeded. */
  hasServed = false
  /** Whether the member or the network has ended the connection, rather than this client. */
  isLost = false
  private readonly options: LinkOptions
  private socket!: Socket
  private readonly calls = new Map<number, Responses>()
  private readonly timer: NodeJS.Timeout
  private readonly startedAt = performance.now()
  /** Set once the connection has ended. */
  private end: LinkEnd | undefined
  private lastId = 0
  /** Counts the ticks in which the member owes a response and sends nothing, and says when a ping is due. */
  private readonly silence: SilenceWatch

  constructor(options: LinkOptions) {
    this.options = options
    this.address = options.address
    this.silence = new SilenceWatch(options.silenceMs)

    this.connect(0)
    this.timer = setInterval(() => this.tick(), tickMs)
  }

  /** Opens the socket and its channel. With a list of secrets, `keyIndex` is the one to offer. */
  private connect(keyIndex: number): void {
    const { options } = this
    const { address, tls, client } = options

    this.socket = dial(address, tls, keyIndex, (problem) => {
      // This runs later, once the connection is established and `channel` exists. `problem` is set if the client does
      // not accept the other side. The member gets the full `silenceMs` again for its welcome.
      this.silence.restart()
      if (problem === undefined) this.channel.send({ type: 'hello', version: protocolVersion, client })
      else this.close(problem, 'denied')
    })
    this.channel = new Channel(this.socket, {
      message: (head, value) => this.receive(head, value),
      malformed: ({ message }) => {
        // If even the first message is malformed, the address probably leads to some other service.
        if (this.isWelcomed) this.close(message)
        else this.close(`${message}: ${addressAdvice}`, 'denied')
      },
    })

    this.socket.on('error', (error) => this.onSocketError(error, keyIndex))
    this.socket.on('end', () => {
      const reason = 'it closed the connection'
      this.closeAsLost(this.isWelcomed ? reason : `${reason}: ${addressAdvice}`)
    })
    this.socket.on('drain', () => options.changed?.(this))
  }

  private get isWelcomed(): boolean {
    return this.cluster !== ''
  }

  get isIdle(): boolean {
    return this.calls.size === 0
  }

  /**
   * Sends a request with its encoded `value`, such as a command's input, and returns the call's ID. If the connection
   * ends before the last response, the call fails with `Unknown`.
   */
  request(request: Request, value: string, responses: Responses): number {
    const id = ++this.lastId
    if (this.end !== undefined) {
      responses.failed(this.disconnectedError(this.end.reason))
      return id
    }

    if (this.isIdle) this.timer.ref()
    this.calls.set(id, responses)
    this.channel.send(Object.assign(request, { id }), value)
    return id
  }

  /** Ignores further responses to a call. A command may still be applied. */
  cancel(id: number): void {
    if (this.removeCall(id) !== undefined) this.channel.send({ type: 'cancel', id })
  }

  /** Ends the streams, so that they continue on another connection. */
  interruptStreams(): void {
    for (const [id, responses] of this.calls) {
      if (responses.item === undefined) continue
      this.cancel(id)
      responses.failed(this.disconnectedError('the client has moved to another member'))
    }
  }

  /** Removes a call, and returns its receiver. */
  private removeCall(id: number): Responses | undefined {
    const responses = this.calls.get(id)
    const wasInFlight = this.calls.delete(id)
    // An idle link must not keep the process alive.
    if (wasInFlight && this.isIdle) this.timer.unref()
    return responses
  }

  /** Handles one message. Its `head` is JSON, and `value` is the encoded result, error or item, if it has one. */
  private receive(head: string, value: string): void {
    const message = readMemberMessage(head)
    if (message.type === 'refused') return this.close(message.reason, message.permanent ? 'denied' : 'closed')
    // The first message must be a welcome, and no later one may be.
    const isExpected = message.type === 'welcome' ? !this.isWelcomed : this.isWelcomed
    if (!isExpected) throw new Malformed(`it sent an unexpected ${message.type}`)

    switch (message.type) {
      // A result or an error is decoded before its call is removed. If decoding throws, the link is closed while the
      // call is still registered, so that the call fails too.
      case 'result': {
        const needsDecoding = this.calls.get(message.id)?.result !== undefined
        const result = needsDecoding ? readValue(value) : undefined
        const responses = this.removeCall(message.id)
        this.hasServed = true
        responses?.text?.(value)
        return responses?.result?.(result)
      }
      case 'error': {
        const failure = readFailure(value)
        return this.removeCall(message.id)?.failed(failure)
      }
      case 'item':
        this.hasServed = true
        return this.calls.get(message.id)?.item?.(value)
      case 'welcome':
        return this.onWelcome(message)
      case 'status':
        this.status = message
        return this.options.changed?.(this)
      case 'alive':
        this.commands = message.commands
    }
  }

  private onWelcome(message: Extract<MemberMessage, { type: 'welcome' }>): void {
    this.commands = message.commands
    this.cluster = message.cluster
    this.status = message
    this.handshakeMs = performance.now() - this.startedAt
    this.silence.adaptTo(message.electionTimeout, this.handshakeMs)

    // From now on, only calls in flight keep the process alive.
    this.socket.unref()
    this.timer.unref()
    this.options.welcomed(this)
  }

  /** The longest time for which one of the calls in flight may keep the member busy. */
  private get busyMs(): number {
    let longest = 0
    for (const { busyMs = 0 } of this.calls.values()) longest = Math.max(longest, busyMs)
    return longest
  }

  /** Measures the member's silence, and sends pings. */
  private tick(): void {
    const { channel } = this
    // The channel sets `hasReceived` whenever data arrives. Before the welcome, such data does not end the silence.
    if (channel.hasReceived && this.isWelcomed) {
      channel.hasReceived = false
      this.silence.heard()
    } else if (this.silence.awaitsResponse || !this.isIdle) {
      // The member owes a response, to the hello, a ping or a call.
      this.silence.countSilentTick()
      if (this.silence.isTooLong(this.busyMs)) return this.fallSilent()
    }

    if (this.isWelcomed && this.silence.takePing(this.isIdle)) channel.send({ type: 'ping' })
  }

  /**
   * Called when the member has been silent for too long. The connection is closed, with one exception: if calls are in
   * flight and the link's owner has passed `fellSilent`, the member gets a single extension.
   */
  private fallSilent(): void {
    const { options } = this
    const reason = `it has not responded for ${this.silence.silentMs} ms`
    if (this.isIdle || this.silence.isExtended || options.fellSilent === undefined)
      return this.closeAsLost(reason, 'silent')

    this.silence.extend()
    options.fellSilent(this, { kind: 'silent', reason })
    for (const responses of this.calls.values()) responses.overdue?.()
  }

  private onSocketError(error: NodeJS.ErrnoException, keyIndex: number): void {
    if (this.end !== undefined) return

    // During a rotation, the member may know only a later secret of the list.
    const { tls } = this.options
    if (!this.isWelcomed && isSecret(tls) && shouldOfferNextKey(error, tls, keyIndex)) {
      this.socket.destroy()
      this.silence.restart()
      return this.connect(keyIndex + 1)
    }

    const tlsProblem = this.isWelcomed ? undefined : dialFailure(error, tls)
    if (tlsProblem === undefined) {
      // If a host has several addresses and all of them fail, Node.js reports an error with a code but no message.
      return this.closeAsLost(error.message === '' ? String(error.code) : error.message)
    }

    // A failure of TLS during the handshake is permanent, so the link ends as 'denied'.
    this.close(tlsProblem, 'denied')
  }

  private disconnectedError(reason: string): Unknown {
    return new Unknown(`lost the connection to ${this.address}: ${reason}`, { code: 'disconnected' })
  }

  /** Closes a connection that the member or the network has ended. */
  private closeAsLost(reason: string, kind?: LinkEnd['kind']): void {
    if (this.end !== undefined) return
    this.isLost = true
    this.close(reason, kind)
  }

  close(reason: string, kind: LinkEnd['kind'] = 'closed'): void {
    if (this.end !== undefined) return

    this.end = { kind, reason }
    clearInterval(this.timer)
    this.socket.destroy()
    this.options.ended(this, this.end)

    const failure = this.disconnectedError(reason)
    for (const id of this.calls.keys()) this.removeCall(id)?.failed(failure)
  }
}
