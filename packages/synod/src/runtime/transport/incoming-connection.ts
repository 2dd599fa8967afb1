import type { Socket } from 'node:net'
import { type Channel, formatVersions, Malformed, type NodeId, type Refusal, Writer } from '../../core/index.ts'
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
import { encodeIntroduction, isQuestion } from './introduction.ts'
import { receiptLength } from './outgoing-connection.ts'
import type { TransportContext } from './peer.ts'

/** The events that an incoming connection reports to its transport. */
export interface IncomingEvents {
  /** Asks whether another process is running as the same member. The response may take several ticks. */
  findRival(incoming: IncomingConnection, answer: (rival: IncomingConnection | undefined) => void): void
  /** The peer was accepted. This connection replaces any older one of the same peer and channel. */
  welcomed(incoming: IncomingConnection): void
  closed(incoming: IncomingConnection): void
  /** Follows `closed` if the peer or the network has ended a working connection. */
  lost(from: NodeId): void
  /** Logs a problem with a connection. These warnings are rate-limited. */
  warn(message: string, fields: { readonly from: NodeId | undefined }): void
  /** The number of the current event loop iteration. Paused connections are resumed when the next one begins. */
  turn(): number
  /** The connection has paused its socket, and must be resumed in the next iteration. */
  paused(incoming: IncomingConnection): void
}

/** The first byte of a TLS handshake (RFC 8446 §5.1). */
const tlsHandshake = 22

/**
 * Received bytes count toward the limit for one event loop iteration (`turnBytesMax`) only in steps of this size,
 * because counting costs a callback at the end of the iteration.
 */
const bytesPerCount = 4096

/**
 * - `greeting`: the peer's greeting has not arrived completely.
 * - `checking`: the transport and the member are deciding whether to accept the peer.
 * - `open`: the peer was accepted, and sends frames.
 * - `refused`: the last response has been sent, and the connection is about to close.
 */
type State = 'greeting' | 'checking' | 'open' | 'refused' | 'closed'

/**
 * One channel from one peer, which `Transport` creates for each socket that it accepts. After the handshake, the peer
 * sends frames, which go to the member. This side sends only receipts, which say how many bytes it has read: at once
 * for a probe (an empty frame), and otherwise on the transport's timer (`tick`).
 */
export class IncomingConnection {
  /** Known once the greeting was read. */
  from: NodeId | undefined
  channel: Channel | undefined
  /**
   * A random ID of the peer's process. It is undefined for the first release (0.1.0, build 78bc5fe), which has none.
   */
  process: string | undefined
  /** The peer's address, saved because a socket that has failed no longer knows it. */
  readonly address: string
  /** The format version of the peer's frames. */
  private version: number | undefined
  private readonly socket: Socket
  private readonly context: TransportContext
  private readonly events: IncomingEvents
  private readonly frames = new FrameReader()
  private state: State = 'greeting'
  /** Closes the connection if the handshake takes too long, or if a refused peer does not close it. */
  private timer: NodeJS.Timeout | undefined
  /** The part of the greeting that has arrived. */
  private buffered: Uint8Array = new Uint8Array(0)
  /** Bytes received since the handshake. */
  received = 0
  /** The count in the last receipt. */
  private acknowledged = 0
  /** The values of `received` and `acknowledged` at the last tick of the transport's timer. */
  private receivedAtTick = 0
  private acknowledgedAtTick = 0
  /** For how many ticks in a row nothing has arrived. */
  private silentTicks = 0
  /** An iteration of the event loop, and how many bytes this connection has delivered in it. */
  private turn = 0
  private bytesInTurn = 0
  /** The value of `received` when `bytesInTurn` was last updated. */
  private receivedAtCount = 0

  constructor(socket: Socket, context: TransportContext, events: IncomingEvents) {
    this.socket = socket
    this.address = `${socket.remoteAddress}:${socket.remotePort}`
    this.context = context
    this.events = events

    const { handshakeTimeout } = context.limits
    this.timer = startTimeout(
      () => this.reject(`handshake not completed within ${handshakeTimeout} ms`),
      handshakeTimeout,
    )

    socket.on('data', (bytes: Uint8Array) => this.receive(bytes))
    // 'close' follows, and it is up to the peer to connect again.
    socket.on('error', (error) => context.log.debug(`a peer connection failed: ${error.message}`, this.logFields()))
    socket.on('close', () => {
      const wasOpen = this.state === 'open'
      this.destroy()
      if (wasOpen && this.from !== undefined) events.lost(this.from)
    })
  }

  destroy(): void {
    if (this.state === 'closed') return
    this.state = 'closed'
    clearTimeout(this.timer)
    this.socket.destroy()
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
    if (this.silentTicks >= this.context.limits.silentTicksMax) {
      this.context.log.debug('closing the connection of a silent peer', this.logFields())
      this.destroy()
      return
    }

    if (this.acknowledged === this.acknowledgedAtTick) this.acknowledge()
    this.acknowledgedAtTick = this.acknowledged
  }

  private acknowledge(): void {
    // A peer that does not read its receipts gets no more of them.
    if (this.received === this.acknowledged || this.socket.writableLength > 0) return

    const receipt = new Writer(receiptLength)
    receipt.u53(this.received)
    // `control` is the writer's buffer, which holds exactly the receipt.
    this.socket.write(receipt.control)
    this.acknowledged = this.received
  }

  /** Closes the connection, because the transport needs its slot or the peer has violated the protocol. */
  reject(reason: string): void {
    if (this.state === 'closed') return
    this.events.warn(`a connection to the peer address was closed: ${reason}`, this.logFields())
    this.destroy()
  }

  private receive(bytes: Uint8Array): void {
    try {
      if (this.state === 'greeting') this.readGreeting(bytes)
      else if (this.state === 'checking')
        throw new Malformed(`${bytes.length} bytes arrived before the handshake completed`)
      else if (this.state === 'open') this.readFrames(bytes)
      // Bytes from a refused peer are read and dropped. Closing a socket with unread bytes would discard the refusal.
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.reject(error.message)
    }
  }

  /** Collects the first bytes until they are a complete greeting, or a joining process's request for the membership. */
  private readGreeting(bytes: Uint8Array): void {
    // One byte beyond the longest greeting is enough to notice below that the peer has sent too much.
    const buffered = Buffer.concat([this.buffered, bytes.subarray(0, handshakeMax + 1)])
    this.buffered = buffered
    if (buffered[0] === tlsHandshake) throw new Malformed('it uses TLS, but this member listens on http://')

    // For this check and the next, undefined means that more bytes are needed.
    const asksForMembership = isQuestion(buffered)
    if (asksForMembership === undefined) return
    if (asksForMembership) {
      this.introduce()
      return
    }

    const head = readGreetingHead(buffered)
    if (head === undefined) return

    this.version = commonVersion(head.versions, formatVersions)
    if (this.version === undefined) {
      const theirs = `${head.versions.lowest} to ${head.versions.highest}`
      const message = `the connecting member supports peer protocol versions ${theirs}, but the listening member supports ${formatVersions.lowest} to ${formatVersions.highest}: upgrade the older member, one release at a time`
      this.refuse({ code: 'version', message })
      return
    }

    if (buffered.length < head.length) return
    if (buffered.length > head.length) throw new Malformed('extra bytes arrived before the handshake completed')
    this.checkGreeting(readGreeting(buffered, head), this.version)
  }

  /** Sends the membership to a process that wants to join, and closes. 'refused' only means that nothing follows. */
  private introduce(): void {
    this.state = 'refused'
    this.socket.end(encodeIntroduction(this.context.host.introduce()))
  }

  /** Checks the peer's release and certificate, and that no other process runs as the same member. */
  private checkGreeting(greeting: Greeting, version: number): void {
    this.buffered = new Uint8Array(0)
    this.state = 'checking'
    this.from = greeting.hello.from
    this.channel = greeting.channel
    this.process = greeting.process

    const { from: id, contact } = greeting.hello
    const isFirstRelease = greeting.process === undefined
    const releaseProblem = isFirstRelease ? this.context.refuseFirstRelease() : undefined
    if (releaseProblem !== undefined) {
      this.refuse({ code: 'version', message: releaseProblem })
      return
    }

    const identityProblem = this.context.incomingAuthentication?.identityProblem(this.socket, { id, contact })
    if (identityProblem !== undefined) {
      this.refuse({ code: 'wrong-certificate', message: identityProblem })
      return
    }

    this.events.findRival(this, (rival) => {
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

  /** The member has the last word, because it knows the cluster's ID, its members and their disks. */
  private askMember(greeting: Greeting, version: number): void {
    this.context.host.greeted(greeting.hello, (refusal) => {
      // The member has already answered, or the connection has closed in the meantime.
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
    this.events.warn(`a peer was refused (${refusal.code}): ${refusal.message}`, this.logFields())
    this.state = 'refused'
    this.socket.end(encodeAnswer({ refusal }))
    clearTimeout(this.timer)
    this.timer = startTimeout(() => this.destroy(), this.context.limits.connectTimeout)
  }

  private readFrames(bytes: Uint8Array): void {
    this.received += bytes.length
    const from = this.from ?? ''
    this.context.traffic.of(from).receivedBytes += bytes.length

    const probesBefore = this.frames.probes
    this.frames.push(bytes, (frame) => this.context.host.arrived(from, frame, this.version))

    // A probe is acknowledged at once, because the peer may be measuring the round trip.
    if (this.frames.probes > probesBefore) this.acknowledge()
    if (this.received - this.receivedAtCount >= bytesPerCount) this.limitTurn()
  }

  /** Pauses the connection once it has delivered its share of this event loop iteration. */
  private limitTurn(): void {
    const turn = this.events.turn()

    if (turn !== this.turn) {
      this.turn = turn
      this.bytesInTurn = 0
    }
    this.bytesInTurn += this.received - this.receivedAtCount
    this.receivedAtCount = this.received

    if (this.bytesInTurn + bytesPerCount < this.context.limits.turnBytesMax) return
    this.socket.pause()
    this.events.paused(this)
  }

  private logFields(): {
    readonly from: NodeId | undefined
    readonly channel: Channel | undefined
    readonly address: string
  } {
    return { from: this.from, channel: this.channel, address: this.address }
  }
}
