import type { Socket } from 'node:net'
import {
  assert,
  type Channel,
  formatVersions,
  Malformed,
  present,
  Reader,
  type Refusal,
  tlsFailure,
} from '../../core/index.ts'
import { startTimeout } from '../../platform/index.ts'
import { systemFailure } from '../system-error.ts'
import { dialPeer, dialProblem } from './dial.ts'
import { ConnectionFailures, type WarningPolicy } from './connection-failures.ts'
import { FrameBatch } from './frame-batch.ts'
import { frameHead, frameMax } from './frames.ts'
import { encodeGreeting, handshakeMax, readAnswer } from './handshake.ts'
import type { Address } from '../../member/index.ts'
import type { TransportContext } from './context.ts'
import type { Peer } from './peer.ts'
import { Probes } from './probes.ts'
import type { Traffic } from './traffic.ts'

/** The length of a receipt, in which the peer reports how many bytes it has read. It is a little-endian integer. */
export const receiptLength = 8

/** How long a member that stops waits for its last frames to leave, in milliseconds. */
const closeTimeout = 500

/** How often the bulk channel measures its backlog with a probe. */
const probeAfter = {
  /** A probe follows whenever this many bytes were sent. */
  bytes: 64 * 1024,
  /** If the peer is distant, a probe also follows when this many milliseconds have passed since the last one. */
  time: 50,
}

/** An attempt goes through the first four states in order. A failure leads back to 'waiting', and 'closed' is final. */
type State = 'waiting' | 'connecting' | 'greeting' | 'open' | 'closed'

/**
 * One channel to one peer. This side opens the connection, reopens it when it breaks, and sends frames on it.
 *
 * `Transport` has three of these connections to each peer: `urgent` for small messages such as votes, `bulk` for log
 * entries, and `snapshot`. The urgent one also stands for the peer as a whole: it alone tells the member and the
 * metrics whether the peer is connected. The transport calls `flush` after frames were queued, and `tick` from its
 * timer.
 *
 * TCP is slow to notice a failed peer: the kernel accepts bytes for a dead one for a quarter of an hour, and a
 * suspended process's kernel even acknowledges them. So the peer's process itself sends receipts, which say how many
 * bytes it has read. If the receipts stop, the connection is reopened.
 *
 * A probe is an empty frame, for which the peer sends a receipt at once. Probes have three uses:
 *
 * - On an idle connection, they show both sides that it still works (`probeIdle`).
 * - On the urgent channel, they are timed to measure the round trip (`measureRoundTrip`).
 * - On the bulk channel, they are timed to measure how long data is in transit (`measureBacklog`).
 */
export class OutgoingConnection {
  /** The transport replaces this when the peer's name changes. */
  peer: Peer
  readonly channel: Channel
  /** The format version that the peer chose in the last handshake. */
  version: number | undefined
  /** The timed probes, and the measurements that result from them. */
  probes: Probes = new Probes()
  private readonly context: TransportContext
  /** Asks the transport to call `flush` as soon as the current callback of the event loop has returned. */
  private readonly flushSoon: (outgoing: OutgoingConnection) => void
  /** The peer's counters for the metrics, which its three channels share. */
  private readonly traffic: ReturnType<Traffic['of']>

  // Connecting.
  private state: State = 'waiting'
  private socket: Socket | undefined
  /** Either the timeout for the current step of connecting, or the delay until the next attempt. */
  private timer: NodeJS.Timeout | undefined
  /** The delay before the next attempt, in milliseconds. It doubles with each failure. */
  private backoff: number
  /** The failures since the last successful handshake. */
  private readonly failures: ConnectionFailures
  /**
   * Whether this connection waits after a failed attempt, so that `endBackoff` may shorten the wait. It is false after
   * the loss of an open connection, when the delay is the shortest one anyway.
   */
  private isBackingOff = false

  // Writing and reading.
  /** The frames that wait for `flush`. */
  private readonly batch = new FrameBatch()
  /** Whether the socket could not pass the last write to the kernel at once, and had to queue its bytes. */
  private wasLastWriteQueued = false
  /** The start of a handshake response or a receipt that has not arrived completely. */
  private buffered: Uint8Array = new Uint8Array(0)

  // Watching the peer.
  /** The bytes written since the handshake. */
  private sent = 0
  /** The value of `sent` at the last tick of the transport's timer. */
  private sentAtTick = 0
  /** How many of the sent bytes the peer has read, according to its last receipt. */
  private acknowledged = 0
  /** For how many ticks in a row bytes have been outstanding without any new receipt. */
  private unacknowledgedTicks = 0
  /** On the urgent channel: the ticks since the round trip was last measured. */
  private ticksSinceMeasurement = 0
  /** On the other channels: the idle ticks since `probeIdle` last sent a probe. */
  private idleTicks = 0

  constructor(
    peer: Peer,
    channel: Channel,
    context: TransportContext,
    flushSoon: (outgoing: OutgoingConnection) => void,
  ) {
    this.peer = peer
    this.channel = channel
    this.context = context
    this.traffic = context.traffic.of(peer.id)
    this.flushSoon = flushSoon
    this.failures = new ConnectionFailures(channel)
    this.backoff = context.limits.backoffMin
  }

  /** Bytes that wait for the peer in this process. */
  get queued(): number {
    return this.batch.length + (this.socket?.writableLength ?? 0)
  }

  /**
   * Queues one frame, made of these parts. Returns false if it was dropped because there is no connection or the queue
   * is full. An empty queue accepts any frame. With `isPayloadConstant`, large parts after the first are not copied.
   */
  send(parts: readonly Uint8Array[], isPayloadConstant: boolean): boolean {
    let size = 0
    for (const part of parts) size += part.length
    assert(size > 0 && size <= frameMax, `a frame has 1 to ${frameMax} bytes, not ${size}`)

    if (this.state !== 'open' || !this.canQueue(size)) {
      this.traffic.sendFailures++
      return false
    }

    if (this.batch.length === 0) this.flushSoon(this)
    this.batch.add(parts, size, isPayloadConstant)
    return true
  }

  private canQueue(size: number): boolean {
    const { queued } = this
    return queued === 0 || queued + frameHead + size <= this.context.limits.queueBytesMax[this.channel]
  }

  /** Writes all frames that `send` has queued since the last call. */
  flush(): void {
    if (this.batch.length === 0) return
    if (this.state !== 'open' || this.socket === undefined) {
      this.batch.clear()
      return
    }

    if (this.channel === 'bulk') this.measureBacklog()
    this.sent += this.batch.length
    this.traffic.sentBytes += this.batch.length
    if (this.batch.hasSharedParts) this.writePieces(this.socket)
    else this.writeBuffer(this.socket)
  }

  /**
   * Writes a batch whose bytes are all in the batch's own buffer. That buffer is reused for later frames, so it must
   * not be overwritten while the socket still has it queued.
   */
  private writeBuffer(socket: Socket): void {
    // If the socket queued the last write, it will probably queue this one too (a TLS socket always does). In that case
    // it gets a copy, so that the batch can keep its buffer.
    const bytes = this.batch.gathered()
    const writesCopy = this.wasLastWriteQueued
    socket.write(writesCopy ? Buffer.from(bytes) : bytes)

    // If the socket has queued the buffer itself, the batch needs a new one.
    this.wasLastWriteQueued = socket.writableLength > 0
    if (this.wasLastWriteQueued && !writesCopy) this.batch.replace()
    else this.batch.clear()
  }

  /** Writes a batch that refers to large payloads instead of copying them. The socket may keep all of these pieces. */
  private writePieces(socket: Socket): void {
    socket.cork()
    for (const piece of this.batch.takePieces()) socket.write(piece)
    socket.uncork()
    this.wasLastWriteQueued = socket.writableLength > 0
  }

  /**
   * Ends the batch with a probe if one is due, to measure how long the batch takes to arrive. Without a probe, the peer
   * would send its receipt only at its next tick.
   */
  private measureBacklog(): void {
    const { last: lastProbe } = this.probes
    // On a local network, the round trip is reported as 0.
    const isPeerDistant = this.context.roundTrip(this.peer.id) !== 0
    const bytesSinceProbe = this.sent + this.batch.length - lastProbe.end
    const isDueBySize = bytesSinceProbe >= probeAfter.bytes
    const isDue = isDueBySize || (isPeerDistant && performance.now() - lastProbe.at >= probeAfter.time)
    if (!isDue) return

    // A frame without bytes is a probe.
    this.batch.add([], 0)
    this.probes.sent(this.sent + this.batch.length)
  }

  /** The address to dial. Each failure moves on to the peer's next one. */
  private get address(): Address {
    const { addresses } = this.peer
    return present(addresses[this.failures.count % addresses.length], 'a peer has an address')
  }

  /** Skips the delay before the next attempt. Called when the peer has connected to this member, and so must be up. */
  endBackoff(): void {
    if (!this.isBackingOff) return
    clearTimeout(this.timer)
    this.backoff = this.context.limits.backoffMin
    this.dial()
  }

  /** Begins an attempt to connect. */
  dial(): void {
    if (this.state === 'closed') return
    this.isBackingOff = false

    const { connectTimeout, handshakeTimeout } = this.context.limits
    const { authentication } = this.context
    const problem = dialProblem(this.address, authentication?.tls)
    if (problem !== undefined) {
      this.reconnect(problem, 'at once')
      return
    }

    this.state = 'connecting'
    const { socket, ready } = dialPeer(this.address, authentication?.tls)
    this.socket = socket
    this.wasLastWriteQueued = false
    this.setStepTimeout(connectTimeout, `no connection within ${connectTimeout} ms`)

    // The listeners ignore a socket that has since been replaced or closed.
    socket.on('connect', () => {
      if (this.socket === socket) this.setStepTimeout(handshakeTimeout, `no handshake within ${handshakeTimeout} ms`)
    })
    // `ready` is 'connect' without TLS, and 'secureConnect' with it.
    socket.on(ready, () => {
      if (this.socket === socket) this.sendGreeting(socket, ready === 'secureConnect')
    })
    socket.on('data', (bytes: Uint8Array) => {
      if (this.socket === socket) this.receive(bytes)
    })
    socket.on('error', (error) => {
      if (this.socket === socket) this.reconnect(tlsFailure(error) ?? systemFailure(error).message)
    })
    socket.on('close', () => {
      if (this.socket === socket) this.reconnect(this.reasonForClose)
    })
  }

  /** Checks the peer's certificate, if there is one, and starts the handshake. */
  private sendGreeting(socket: Socket, isSecure: boolean): void {
    if (isSecure) {
      // This side chose whom to dial, so the peer has claimed no contact of its own.
      const problem = this.context.authentication?.identityProblem(socket, { id: this.peer.id, contact: '' })
      if (problem !== undefined) {
        this.reconnect(`a different member is at this address: ${problem}`, 'at once')
        return
      }
    }

    const { handshakeTimeout } = this.context.limits
    this.state = 'greeting'
    this.setStepTimeout(handshakeTimeout, `no handshake response within ${handshakeTimeout} ms`)

    const { cluster, id, diskId, protocol } = this.context.identity
    // The greeting tells the peer how far its disk had progressed when this member last heard from it. From that, the
    // peer can notice that it has lost data.
    const lastSeen = this.context.host.lastSeen(this.peer.id)
    const hello = { cluster, from: id, to: this.peer.id, diskId, protocol, contact: this.context.contact(), lastSeen }
    const greeting = { versions: formatVersions, hello, channel: this.channel, process: this.context.process }
    socket.write(encodeGreeting(greeting))
  }

  /**
   * The reason to log when the peer closes the connection. With TLS 1.3, the side that dials finishes its TLS handshake
   * before the other side checks its certificate, so a rejected certificate shows only as a close during the greeting.
   */
  private get reasonForClose(): string {
    const mayBeCertificate = this.address.secure && this.state === 'greeting'
    const hint = mayBeCertificate ? '; see its log, it may have rejected the certificate' : ''
    return `the peer closed the connection${hint}`
  }

  /** Reconnects if the peer has stopped sending receipts, and sends the probes that are due. */
  tick(): void {
    if (this.state !== 'open') return

    this.unacknowledgedTicks = this.acknowledged === this.sent ? 0 : this.unacknowledgedTicks + 1
    const isStalled =
      this.acknowledged !== this.sent && this.unacknowledgedTicks >= this.context.limits.unacknowledgedTicksMax
    if (isStalled) {
      const waited = this.unacknowledgedTicks * this.context.limits.tick
      this.reconnect(
        `the peer has read nothing for ${waited} ms (${this.sent - this.acknowledged} bytes unacknowledged)`,
        'always',
      )
    }

    // Neither kind of probe is sent after a stall: the connection is then neither open nor idle.
    this.measureRoundTrip()
    const isIdle = this.acknowledged === this.sent && this.sent === this.sentAtTick
    if (isIdle) this.probeIdle()
    this.sentAtTick = this.sent
  }

  /**
   * Probes an idle connection. That detects a dead connection early, and keeps the peer from closing a silent one.
   *
   * The urgent channel probes in every tick, because the peer judges by it whether this process is alive. The other
   * channels wake the peer less often: five times within the silence that the peer tolerates.
   */
  private probeIdle(): void {
    if (this.channel !== 'urgent') {
      this.idleTicks++
      if (this.idleTicks < this.context.limits.silentTicksMax / 5) return
      this.idleTicks = 0
    }
    this.sendProbe()
  }

  /** Sends a timed probe if one is due. Only the urgent channel measures, because its probes wait behind no entries. */
  private measureRoundTrip(): void {
    if (this.channel !== 'urgent' || this.state !== 'open') return

    this.ticksSinceMeasurement++
    if (this.ticksSinceMeasurement >= this.context.limits.probeTicks || this.probes.needsSamples) this.sendTimedProbe()
  }

  private sendTimedProbe(): void {
    this.ticksSinceMeasurement = 0
    this.sendProbe()
    this.probes.sent(this.sent)
  }

  /** Closes gracefully. Queued frames are still sent, if the peer accepts them soon. */
  async end(): Promise<void> {
    this.flush()
    const socket = this.state === 'open' ? this.socket : undefined
    if (socket === undefined) {
      this.destroy()
      return
    }

    this.markClosed()
    const giveUp = startTimeout(() => socket.destroy(), closeTimeout)
    await new Promise<void>((done) => {
      socket.once('close', done)
      socket.end()
    })
    clearTimeout(giveUp)
  }

  /** Closes at once; nothing more is sent. */
  destroy(): void {
    const socket = this.socket
    this.markClosed()
    socket?.destroy()
  }

  /** Gives up the socket without closing it, which is left to the caller. Its later events are ignored. */
  private markClosed(): void {
    this.state = 'closed'
    if (this.channel === 'urgent') this.traffic.connected = false
    this.socket = undefined
    this.batch.clear()
    clearTimeout(this.timer)
  }

  private sendProbe(): void {
    this.sent += frameHead
    this.traffic.sentBytes += frameHead
    // An empty frame consists only of its length, which is zero.
    this.socket?.write(new Uint8Array(frameHead))
  }

  /** Sets the deadline for the current step of connecting. If the step takes longer, the attempt fails. */
  private setStepTimeout(timeout: number, reason: string): void {
    clearTimeout(this.timer)
    this.timer = startTimeout(() => this.reconnect(reason), timeout)
  }

  private receive(bytes: Uint8Array): void {
    try {
      if (this.buffered.length > 0) bytes = Buffer.concat([this.buffered, bytes])
      this.buffered = this.state === 'greeting' ? this.readHandshakeResponse(bytes) : this.readReceipts(bytes)
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.reconnect(
        `the process at this address is not a compatible Synod peer: ${error.message}`,
        this.state === 'open' ? 'always' : 'at once',
      )
    }
  }

  /** Returns the bytes that must be kept until more arrive. */
  private readHandshakeResponse(bytes: Uint8Array): Uint8Array {
    const read = readAnswer(bytes)
    if (read === undefined) {
      if (bytes.length > handshakeMax) throw new Malformed(`no complete handshake response in ${bytes.length} bytes`)
      return bytes
    }

    const { answer } = read
    if ('refusal' in answer) {
      this.onRefused(answer.refusal)
      return new Uint8Array(0)
    }

    const { lowest, highest } = formatVersions
    if (answer.version < lowest || answer.version > highest) {
      throw new Malformed(`it chose version ${answer.version}, but ${lowest} to ${highest} were offered`)
    }

    this.version = answer.version
    this.onAccepted()
    return this.readReceipts(bytes.subarray(read.length))
  }

  private onAccepted(): void {
    clearTimeout(this.timer)
    this.state = 'open'
    this.backoff = this.context.limits.backoffMin
    this.failures.reset()

    this.sent = 0
    this.sentAtTick = 0
    this.acknowledged = 0
    this.unacknowledgedTicks = 0
    this.measureRoundTrip()

    if (this.channel !== 'urgent') return
    this.traffic.connected = true
    this.context.log.info(`connected to ${this.peer.name}`, this.logFields())
    this.context.host.connected(this.peer.id)
  }

  /** Only the urgent channel reports a refusal: otherwise the member, and its log, would get it three times. */
  private onRefused(refusal: Refusal): void {
    const isTemporary = refusal.code === 'busy'
    this.reconnect(`refused (${refusal.code}): ${refusal.message}`, isTemporary ? 'if it lasts' : 'at once')
    if (this.channel === 'urgent') this.context.host.refused(this.peer.id, refusal)
  }

  /** Returns the bytes of an incomplete receipt. Receipts are cumulative, so only the last complete one is read. */
  private readReceipts(bytes: Uint8Array): Uint8Array {
    const completeLength = bytes.length - (bytes.length % receiptLength)
    if (completeLength > 0) {
      const count = new Reader(bytes.subarray(completeLength - receiptLength, completeLength)).u53()
      if (count < this.acknowledged || count > this.sent) {
        throw new Malformed(`it acknowledges ${count} bytes, expected ${this.acknowledged} to ${this.sent}`)
      }

      if (count > this.acknowledged) this.unacknowledgedTicks = 0
      this.acknowledged = count
      this.recordRoundTrip()
    }
    return bytes.subarray(completeLength)
  }

  private recordRoundTrip(): void {
    const took = this.probes.acknowledged(this.acknowledged)
    if (took === undefined || this.channel !== 'urgent') return

    // The traffic's counters are in seconds.
    this.traffic.roundTrip.record(took / 1000)
    this.traffic.lastRoundTrip = took / 1000
    this.traffic.shortestRoundTrip = this.probes.shortest / 1000

    // One long round trip may be an accident. If this one was such an outlier, measure again at once.
    if (this.probes.needsConfirmation) this.sendTimedProbe()
  }

  /** Closes the socket, schedules the next attempt, and logs the failure. `policy` says when that is a warning. */
  private reconnect(reason: string, policy: WarningPolicy = 'if it lasts'): void {
    const { limits, random } = this.context
    const wasOpen = this.state === 'open'
    if (wasOpen) this.traffic.disconnections++
    if (this.channel === 'urgent') this.traffic.connected = false

    clearTimeout(this.timer)
    this.state = 'waiting'
    this.isBackingOff = !wasOpen
    const socket = this.socket
    this.socket = undefined
    this.probes = new Probes()
    socket?.destroy()
    this.batch.clear()
    this.buffered = new Uint8Array(0)

    // Wait between half of the backoff and all of it.
    const delay = this.backoff * (0.5 + random() / 2)
    this.backoff = Math.min(this.backoff * 2, limits.backoffMax)
    this.timer = startTimeout(() => this.dial(), delay)

    const level = this.failures.record(policy, wasOpen)
    const message = `${wasOpen ? 'lost' : 'no'} connection to ${this.peer.name}, retrying: ${reason}`
    this.context.log[level](message, this.logFields())
  }

  private logFields(): object {
    const { host, port } = this.address
    return { peer: this.peer.id, channel: this.channel, address: `${host}:${port}` }
  }
}
