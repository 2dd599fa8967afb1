import type { Socket } from 'node:net'
import { type Channel, formatVersions, Malformed, type NodeId, type Refusal } from '../../core/index.ts'
import { startTimeout } from '../../platform/index.ts'
import { FrameReader } from './frames.ts'
import {
  commonVersion,
  encodeAnswer,
  type Greeting,
  handshakeMax,
  readGreeting,
  readGreetingHead,
} from './handshake.ts'
import { encodeInquiryAnswer, encodeIntroduction, isInquiry, isQuestion, readInquiry } from './introduction.ts'
import { ReceiptSender } from './receipts.ts'
import { refusalForRelease } from './releases.ts'
import { TurnBudget } from './turn-budget.ts'
import type { TransportContext } from './context.ts'
import { isSilenceExplained } from './silence.ts'

/** The events that an incoming connection reports to its transport. */
export interface IncomingEvents {
  /**
   * Asks whether another live process is already connected as the same member. `answer` receives that process's
   * connection (the rival), or undefined. It may be called several seconds later.
   */
  findRival(incoming: IncomingConnection, answer: (rival: IncomingConnection | undefined) => void): void
  /** The peer was accepted. This connection replaces any older one of the same peer and channel. */
  welcomed(incoming: IncomingConnection): void
  closed(incoming: IncomingConnection): void
  /** Follows `closed` if the peer or the network has ended a working connection. */
  lost(from: NodeId): void
  /** Logs a problem with a connection. These warnings are rate-limited. */
  warn(message: string, fields: { readonly from: NodeId | undefined }): void
  /** Returns the number of the event loop's current iteration, or _turn_. */
  turn(): number
  /** The connection has paused its socket, and must be resumed in the next turn. */
  paused(incoming: IncomingConnection): void
}

/** The first byte of a TLS handshake (RFC 8446 §5.1). */
const tlsHandshake = 22

/**
 * - `greeting`: the peer's greeting has not arrived completely.
 * - `checking`: the transport and the member are deciding whether to accept the peer.
 * - `open`: the peer was accepted, and sends frames.
 * - `ending`: the last response has been sent, and the connection is about to close.
 */
type State = 'greeting' | 'checking' | 'open' | 'ending' | 'closed'

/**
 * A socket that the transport has accepted. It carries one _channel_ from one peer: `urgent`, `bulk` or `snapshot`. The
 * channels are separate so that a heartbeat, for example, never waits behind log entries.
 *
 * The peer begins with a greeting, which passes through `collectGreeting`, `checkGreeting` and `askMember`. Once it is
 * accepted, the peer sends frames, which go to the member (`context.host`).
 *
 * This side then sends only _receipts_, which say how many bytes it has read. It sends one at once if the peer asks for
 * it with a _probe_, which is an empty frame. Otherwise it sends one in `tick`, which the transport calls on a timer.
 *
 * This side can turn a peer away in two ways. `refuse` answers a valid greeting with the reason why the peer is not
 * accepted. `reject` closes the socket without any answer.
 */
export class IncomingConnection {
  /** The peer's ID. Like `channel` and `process`, it is set when the greeting has been read. */
  from: NodeId | undefined
  channel: Channel | undefined
  /** A random ID of the peer's process. */
  process: string | undefined
  /** The peer's address, saved because a socket that has failed no longer knows it. */
  readonly address: string
  /** The version of the peer protocol that both sides have agreed on. It determines the format of the frames. */
  private version: number | undefined
  private readonly socket: Socket
  private readonly context: TransportContext
  private readonly events: IncomingEvents
  readonly frames: FrameReader = new FrameReader()
  private state: State = 'greeting'
  /** Closes the connection if the handshake takes too long, or if a refused peer does not close it. */
  private timer: NodeJS.Timeout | undefined
  /** The part of the greeting that has arrived. */
  private buffered: Uint8Array = new Uint8Array(0)

  private readonly receipts: ReceiptSender
  /** Limits the bytes that are read in one turn of the event loop, so that a busy peer cannot starve the others. */
  private readonly turnBudget: TurnBudget
  /** The value of `received` at the previous `tick`. */
  private receivedAtTick = 0
  /** For how many ticks in a row nothing has arrived. */
  private silentTicks = 0

  constructor(socket: Socket, context: TransportContext, events: IncomingEvents) {
    this.socket = socket
    this.address = `${socket.remoteAddress}:${socket.remotePort}`
    this.context = context
    this.events = events
    this.receipts = new ReceiptSender(socket)
    this.turnBudget = new TurnBudget(context.limits.turnBytesMax, () => events.turn())

    const { handshakeTimeout } = context.limits
    this.timer = startTimeout(
      () => this.reject(`handshake not completed within ${handshakeTimeout} ms`),
      handshakeTimeout,
    )

    socket.on('data', (bytes: Uint8Array) => this.receive(bytes))
    // An error needs no handling: 'close' follows, and it is up to the peer to connect again.
    socket.on('error', (error) => context.log.debug(`a peer connection failed: ${error.message}`, this.logFields()))
    socket.on('close', () => {
      const wasOpen = this.state === 'open'
      this.destroy()
      if (wasOpen && this.from !== undefined) events.lost(this.from)
    })
  }

  /** Bytes received since the handshake. */
  get received(): number {
    return this.receipts.received
  }

  destroy(): void {
    if (this.state === 'closed') return
    this.socket.destroy()
    this.forget()
  }

  private forget(): void {
    this.state = 'closed'
    clearTimeout(this.timer)
    this.events.closed(this)
  }

  resume(): void {
    if (this.state !== 'closed') this.socket.resume()
  }

  /**
   * Closes the connection if the peer is silent. Otherwise sends a receipt, unless one was sent since the last tick.
   */
  tick(): void {
    if (this.state !== 'open') return

    this.silentTicks = this.received === this.receivedAtTick ? this.silentTicks + 1 : 0
    this.receivedAtTick = this.received
    const excessTicks = this.silentTicks - this.context.limits.silentTicksMax
    if (excessTicks >= 0 && !isSilenceExplained(this.context, excessTicks)) {
      this.context.log.debug('closing the connection of a silent peer', this.logFields())
      this.destroy()
      return
    }

    this.receipts.tick()
  }

  /** Closes the connection with a warning: the peer has violated the protocol, or too many connections are waiting. */
  reject(reason: string): void {
    if (this.state === 'closed') return
    this.events.warn(`a connection to the peer address was closed: ${reason}`, this.logFields())
    this.destroy()
  }

  private receive(bytes: Uint8Array): void {
    try {
      if (this.state === 'checking') throw new Malformed(`${bytes.length} bytes arrived before the handshake completed`)
      if (this.state === 'greeting') this.collectGreeting(bytes)
      else if (this.state === 'open') this.readFrames(bytes)
      // While `ending`, bytes are read and dropped. Closing a socket with unread bytes would discard the last response.
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.reject(error.message)
    }
  }

  /**
   * Collects the first bytes until they form a complete message. That is normally a greeting, but a process that wants
   * to join the cluster sends a question about the membership instead.
   */
  private collectGreeting(bytes: Uint8Array): void {
    // A valid greeting has at most `handshakeMax` bytes, so a longer chunk is cut to save memory. One surplus byte is
    // kept, so that the check for extra bytes below still fails.
    const buffered = Buffer.concat([this.buffered, bytes.subarray(0, handshakeMax + 1)])
    this.buffered = buffered
    if (buffered[0] === tlsHandshake) {
      // Any response that is not TLS tells the peer what is wrong. A mere close could have many reasons.
      this.socket.write('This member does not use TLS.\n')
      throw new Malformed('it uses TLS, but this member listens on http://, without a secret or certificates')
    }

    // Both `isQuestion` and `readGreetingHead` return undefined if they need more bytes.
    const asksForMembership = isQuestion(buffered)
    if (asksForMembership === undefined) return
    if (asksForMembership) {
      this.answerQuestion(buffered)
      return
    }

    // The greeting's head has its total length, and the protocol versions that the peer supports.
    const head = readGreetingHead(buffered)
    if (head === undefined) return

    this.version = commonVersion(head.versions, formatVersions)
    if (this.version === undefined) {
      this.refuseVersions(head.versions)
      return
    }

    if (buffered.length < head.length) return
    if (buffered.length > head.length) throw new Malformed('extra bytes arrived before the handshake completed')
    this.checkGreeting(readGreeting(buffered, head), this.version)
  }

  private refuseVersions({ lowest, highest }: Greeting['versions']): void {
    const theirs = `${lowest} to ${highest}`
    const message = `the connecting member supports peer protocol versions ${theirs}, but the listening member supports ${formatVersions.lowest} to ${formatVersions.highest}: upgrade the older member, one release at a time`
    this.refuse({ code: 'version', message })
  }

  /** Answers a process that wants to join, and closes. It does nothing yet if an inquiry is incomplete. */
  private answerQuestion(question: Uint8Array): void {
    const { host, answerInquiry } = this.context
    if (answerInquiry === undefined || !isInquiry(question)) return this.endWith(encodeIntroduction(host.introduce()))

    const body = readInquiry(question)
    if (body !== undefined) this.endWith(encodeInquiryAnswer(answerInquiry(body)))
  }

  private endWith(answer: Uint8Array): void {
    this.state = 'ending'
    this.socket.end(answer)
  }

  /** Checks the peer's release, certificate and identity, and that no other process runs as the same member. */
  private checkGreeting(greeting: Greeting, version: number): void {
    this.buffered = new Uint8Array(0)
    this.state = 'checking'
    this.from = greeting.hello.from
    if (greeting.channel !== 'tunnel') this.channel = greeting.channel
    this.process = greeting.process

    const { from: id, contact } = greeting.hello

    const releaseProblem = refusalForRelease(greeting, this.context)
    if (releaseProblem !== undefined) {
      this.refuse(releaseProblem)
      return
    }

    const identityProblem = this.context.incomingAuthentication?.identityProblem(this.socket, { id, contact })
    if (identityProblem !== undefined) {
      this.refuse({ code: 'wrong-certificate', message: identityProblem })
      return
    }

    // A process of another cluster, with another disk, or with older data is not a rival of the member that it names.
    const senderProblem = this.context.host.screen(greeting.hello)
    if (senderProblem !== undefined) {
      this.refuse(senderProblem)
      return
    }

    if (greeting.channel === 'tunnel') {
      this.handOver(version)
      return
    }

    this.events.findRival(this, (rival) => {
      // The connection may have closed while it waited for the answer.
      if (this.state !== 'checking') return
      if (rival === undefined) {
        this.askMember(greeting, version)
        return
      }

      const message =
        `member ${id} is already running in another process, which connects from ${rival.address}: ` +
        'two processes must not run on copies of the same data directory'
      this.refuse({ code: 'running-elsewhere', message })
    })
  }

  /** Accepts a tunnel. From then on, its socket is no longer the transport's. */
  private handOver(version: number): void {
    const { tunnelUser } = this.context
    if (tunnelUser === undefined) {
      this.refuse({ code: 'busy', message: 'this member was started without the option `http`' })
      return
    }

    this.forget()
    this.socket.removeAllListeners('data')
    this.socket.write(encodeAnswer({ version }))
    tunnelUser.accept(this.socket)
  }

  /** Lets the member make the final decision, and record what it must remember about the peer. */
  private askMember(greeting: Greeting, version: number): void {
    this.context.host.greeted(greeting.hello, (refusal) => {
      // Ignore a second answer, and an answer that comes after the connection has closed.
      if (this.state !== 'checking') return
      if (refusal !== undefined) {
        this.refuse(refusal)
        return
      }

      clearTimeout(this.timer)
      this.state = 'open'
      this.socket.write(encodeAnswer({ version }))
      this.events.welcomed(this)
    })
  }

  private refuse(refusal: Refusal): void {
    const isExpected = refusal.code === 'busy' && this.context.expectsToBeBusy === true
    if (!isExpected) this.events.warn(`a peer was refused (${refusal.code}): ${refusal.message}`, this.logFields())

    this.state = 'ending'
    this.socket.end(encodeAnswer({ refusal }))

    // The peer should now close the connection. If it does not, this side does.
    clearTimeout(this.timer)
    this.timer = startTimeout(() => this.destroy(), this.context.limits.connectTimeout)
  }

  private readFrames(bytes: Uint8Array): void {
    this.receipts.received += bytes.length
    // An open connection always has a sender.
    const from = this.from ?? ''
    this.context.traffic.of(from).receivedBytes += bytes.length

    const probesBefore = this.frames.probes
    this.frames.push(bytes, (frame) => this.context.host.arrived(from, frame, this.version))

    // A probe gets its receipt at once, because the peer may be measuring the round trip.
    if (this.frames.probes > probesBefore) this.receipts.send()

    const mayContinue = this.turnBudget.spend(bytes.length)
    if (!mayContinue) {
      this.socket.pause()
      this.events.paused(this)
    }
  }

  private logFields(): {
    readonly from: NodeId | undefined
    readonly channel: Channel | undefined
    readonly address: string
  } {
    return { from: this.from, channel: this.channel, address: this.address }
  }
}
