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
import { dialPeer, dialProblem } from './authentication.ts'
import { FrameBatch, frameHead, frameMax } from './frames.ts'
import { encodeGreeting, handshakeMax, readAnswer } from './handshake.ts'
import type { Address } from '../../member/index.ts'
import type { Peer, TransportContext } from './peer.ts'
import { Probes } from './probes.ts'
import type { Traffic } from './traffic.ts'

/**
 * A receipt is a count of received bytes, as a little-endian u53. After the handshake, the receiver sends nothing else.
 */
export const receiptLength = 8

/** How long a member that stops waits for its last frames to leave, in milliseconds. */
const closeTimeout = 500

/** For a peer that was never reached, a warning is logged at this consecutive failure, after about two seconds. */
const reportedFailure = 5

/** On the bulk channel, a probe follows this many bytes. To a distant peer, one also follows after this many milliseconds. */
const probeAfter = { bytes: 64 * 1024, time: 50 }

type State = 'waiting' | 'connecting' | 'greeting' | 'open' | 'closed'

/**
 * One channel to one peer. This side opens the connection, reopens it when it breaks, and only sends on it.
 *
 * The kernel accepts bytes for a dead peer for a quarter of an hour, and a suspended peer's kernel accepts more. The
 * receiver therefore acknowledges what its process has read, and the connection is closed if acknowledgements stop.
 */
export class OutgoingConnection {
  /** Its name and addresses may change. */
  peer: Peer
  readonly channel: Channel
  /** The format version that the peer chose in the last handshake. */
  version: number | undefined
  probes: Probes = new Probes()
  private readonly context: TransportContext
  /** Schedules `flush` for the end of this callback. */
  private readonly flushSoon: (outgoing: OutgoingConnection) => void
  private state: State = 'waiting'
  private socket: Socket | undefined
  /** The socket still needs the buffer that it was given last. */
  private socketKeeps = false
  private timer: NodeJS.Timeout | undefined
  private backoff: number
  /** Number of failures since the last successful handshake. `reported` is set once a warning was logged. */
  private failures = 0
  private reported = false
  /** The last attempt did not lead to a connection, and the next one has not begun. */
  private isBackingOff = false
  private readonly batch = new FrameBatch()
  private buffered: Uint8Array = new Uint8Array(0)
  private sent = 0
  private sentAtTick = 0
  private acknowledged = 0
  private unacknowledgedTicks = 0
  private readonly traffic: ReturnType<Traffic['of']>
  /** On the urgent channel, ticks since the round trip was measured. On the others, idle ticks since the last probe. */
  private ticksUnprobed = 0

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
    this.backoff = context.limits.backoffMin
  }

  /** Bytes that wait for the peer in this process. */
  get queued(): number {
    return this.batch.length + (this.socket?.writableLength ?? 0)
  }

  /**
   * Returns false if the frame was dropped because there is no connection or the queue is full. One frame always fits.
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

  /** Writes everything that was sent since the last call, at once. */
  flush(): void {
    if (this.batch.length === 0) return
    if (this.state !== 'open' || this.socket === undefined) return this.batch.clear()
    if (this.channel === 'bulk') this.measureBacklog()
    this.sent += this.batch.length
    this.traffic.sentBytes += this.batch.length
    if (this.batch.hasSharedParts) return this.writePieces(this.socket)

    const bytes = this.batch.gathered()
    const keptBefore = this.socketKeeps
    // A TLS socket keeps its input until it is encrypted. So it gets copies of exactly the bytes that there are.
    this.socket.write(keptBefore ? Buffer.from(bytes) : bytes)
    // nothing is queued: the kernel has copied everything, and the memory is free again
    this.socketKeeps = this.socket.writableLength > 0
    if (this.socketKeeps && !keptBefore) this.batch.replace()
    else this.batch.clear()
  }

  /** The socket may keep these pieces for as long as it needs them. */
  private writePieces(socket: Socket): void {
    socket.cork()
    for (const piece of this.batch.takePieces()) socket.write(piece)
    socket.uncork()
    this.socketKeeps = socket.writableLength > 0
  }

  /** Ends the batch with a probe, if it may take long to arrive. Receipts alone come only once per tick. */
  private measureBacklog(): void {
    const { last } = this.probes
    const roundTrip = this.context.roundTrip(this.peer.id)
    const isLarge = this.sent + this.batch.length - last.end >= probeAfter.bytes
    if (!isLarge && (roundTrip === 0 || performance.now() - last.at < probeAfter.time)) return
    this.batch.add([], 0)
    this.probes.sent(this.sent + this.batch.length)
  }

  /** The next address after each failure. */
  private get address(): Address {
    const { addresses } = this.peer
    return present(addresses[this.failures % addresses.length], 'a peer has an address')
  }

  /**
   * Reconnects immediately. The peer has connected to this member, so it is back, and backing off would only delay it.
   */
  endBackoff(): void {
    if (!this.isBackingOff) return
    clearTimeout(this.timer)
    this.backoff = this.context.limits.backoffMin
    this.dial()
  }

  dial(): void {
    if (this.state === 'closed') return
    this.isBackingOff = false
    const { connectTimeout, handshakeTimeout } = this.context.limits
    const { authentication } = this.context
    const impossible = dialProblem(this.address, authentication?.tls)
    if (impossible !== undefined) return this.reconnect(impossible, 'once')
    this.state = 'connecting'
    const { socket, ready } = dialPeer(this.address, authentication?.tls)
    this.socket = socket
    this.socketKeeps = false
    this.startTimeout(connectTimeout, `no connection within ${connectTimeout} ms`)
    socket.on('connect', () => {
      if (this.socket === socket) this.startTimeout(handshakeTimeout, `no handshake within ${handshakeTimeout} ms`)
    })
    socket.on(ready, () => {
      if (this.socket !== socket) return
      if (ready === 'secureConnect') {
        const problem = authentication?.identityProblem(socket, { id: this.peer.id, contact: '' })
        if (problem !== undefined) return this.reconnect(`a different member is at this address: ${problem}`, 'once')
      }
      this.state = 'greeting'
      this.startTimeout(handshakeTimeout, `no handshake response within ${handshakeTimeout} ms`)
      const { cluster, id, diskId, protocol } = this.context.identity
      const lastSeen = this.context.host.lastSeen(this.peer.id)
      const hello = { cluster, from: id, to: this.peer.id, diskId, protocol, contact: this.context.contact(), lastSeen }
      socket.write(
        encodeGreeting({ versions: formatVersions, hello, channel: this.channel, process: this.context.process }),
      )
    })
    socket.on('data', (bytes: Uint8Array) => {
      if (this.socket === socket) this.receive(bytes)
    })
    socket.on('error', (error) => {
      if (this.socket === socket) this.reconnect(tlsFailure(error) ?? systemFailure(error).message)
    })
    socket.on('close', () => {
      if (this.socket === socket) this.reconnect(this.closedByPeer)
    })
  }

  /** With TLS 1.3, the side that dials has finished its handshake before the other side has checked its certificate. */
  private get closedByPeer(): string {
    const hint =
      this.address.secure && this.state === 'greeting' ? '; see its log, it may have rejected the certificate' : ''
    return `the peer closed the connection${hint}`
  }

  /**
   * Checks for acknowledgements. On an idle connection it sends a probe, to detect a dead connection before it is
   * needed.
   */
  tick(): void {
    if (this.state !== 'open') return
    if (this.acknowledged === this.sent) this.unacknowledgedTicks = 0
    else if (++this.unacknowledgedTicks >= this.context.limits.unacknowledgedTicksMax) {
      const waited = this.unacknowledgedTicks * this.context.limits.tick
      this.reconnect(
        `the peer has read nothing for ${waited} ms (${this.sent - this.acknowledged} bytes unacknowledged)`,
        'on every channel',
      )
    }
    this.measureRoundTrip()
    if (this.acknowledged === this.sent && this.sent === this.sentAtTick) this.probeIdle()
    this.sentAtTick = this.sent
  }

  /** The urgent channel shows the peer in every tick that this process is alive. The others need not wake it as often. */
  private probeIdle(): void {
    if (this.channel !== 'urgent') {
      if (++this.ticksUnprobed < this.context.limits.silentTicksMax / 5) return
      this.ticksUnprobed = 0
    }
    this.probe()
  }

  /** Sends a probe, which the peer acknowledges at once. On the urgent channel, it does not wait behind entries. */
  private measureRoundTrip(): void {
    if (this.channel !== 'urgent' || this.state !== 'open') return
    if (++this.ticksUnprobed >= this.context.limits.probeTicks || this.probes.needsSamples) this.timeProbe()
  }

  private timeProbe(): void {
    this.ticksUnprobed = 0
    this.probe()
    this.probes.sent(this.sent)
  }

  /** What is queued is still sent, if the peer accepts it soon. */
  async end(): Promise<void> {
    this.flush()
    const socket = this.state === 'open' ? this.socket : undefined
    if (socket === undefined) return this.destroy()
    this.close()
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
    this.close()
    socket?.destroy()
  }

  /** Ignores all later events of the socket. */
  private close(): void {
    this.state = 'closed'
    if (this.channel === 'urgent') this.traffic.connected = false
    this.socket = undefined
    this.batch.clear()
    clearTimeout(this.timer)
  }

  private probe(): void {
    this.sent += frameHead
    this.traffic.sentBytes += frameHead
    this.socket?.write(new Uint8Array(frameHead))
  }

  private startTimeout(time: number, otherwise: string): void {
    clearTimeout(this.timer)
    this.timer = startTimeout(() => this.reconnect(otherwise), time)
  }

  private receive(bytes: Uint8Array): void {
    try {
      if (this.buffered.length > 0) bytes = Buffer.concat([this.buffered, bytes])
      this.buffered = this.state === 'greeting' ? this.readWelcome(bytes) : this.readReceipts(bytes)
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.reconnect(
        `the process at this address is not a compatible Synod peer: ${error.message}`,
        this.state === 'open' ? 'on every channel' : 'once',
      )
    }
  }

  private readWelcome(bytes: Uint8Array): Uint8Array {
    const read = readAnswer(bytes)
    if (read === undefined) {
      if (bytes.length > handshakeMax) throw new Malformed(`no complete handshake response in ${bytes.length} bytes`)
      return bytes
    }
    const { answer } = read
    if ('refusal' in answer) {
      this.refused(answer.refusal)
      return new Uint8Array(0)
    }
    const { lowest, highest } = formatVersions
    if (answer.version < lowest || answer.version > highest) {
      throw new Malformed(`it chose version ${answer.version}, but ${lowest} to ${highest} were offered`)
    }
    this.version = answer.version
    this.welcomed()
    return this.readReceipts(bytes.subarray(read.length))
  }

  private welcomed(): void {
    clearTimeout(this.timer)
    this.state = 'open'
    this.backoff = this.context.limits.backoffMin
    this.failures = 0
    this.reported = false
    this.sent = 0
    this.sentAtTick = 0
    this.acknowledged = 0
    this.unacknowledgedTicks = 0
    this.measureRoundTrip()
    if (this.channel !== 'urgent') return
    this.traffic.connected = true
    this.context.log.info(`connected to ${this.peer.name}`, this.fields())
    this.context.host.connected(this.peer.id)
  }

  /** Only the urgent channel reports a refusal: otherwise the member, and its log, would get it three times. */
  private refused(refusal: Refusal): void {
    this.reconnect(`refused (${refusal.code}): ${refusal.message}`, refusal.code === 'busy' ? 'if it lasts' : 'once')
    if (this.channel === 'urgent') this.context.host.refused(this.peer.id, refusal)
  }

  private readReceipts(bytes: Uint8Array): Uint8Array {
    const whole = bytes.length - (bytes.length % receiptLength)
    if (whole > 0) {
      const count = new Reader(bytes.subarray(whole - receiptLength, whole)).u53()
      if (count < this.acknowledged || count > this.sent) {
        throw new Malformed(`it acknowledges ${count} bytes, expected ${this.acknowledged} to ${this.sent}`)
      }
      if (count > this.acknowledged) this.unacknowledgedTicks = 0
      this.acknowledged = count
      this.recordRoundTrip()
    }
    return bytes.subarray(whole)
  }

  private recordRoundTrip(): void {
    const took = this.probes.acknowledged(this.acknowledged)
    if (took === undefined || this.channel !== 'urgent') return
    this.traffic.roundTrip.record(took / 1000)
    this.traffic.lastRoundTrip = took / 1000
    this.traffic.shortestRoundTrip = this.probes.shortest / 1000
    if (this.probes.needsConfirmation) this.timeProbe()
  }

  /**
   * Schedules a reconnection and logs the failure. With `once`, only the urgent channel warns. With `if it lasts`, it
   * warns only after several failures, because members that start together cannot reach each other at first.
   */
  private reconnect(reason: string, report: 'on every channel' | 'once' | 'if it lasts' = 'if it lasts'): void {
    const { limits, log, random } = this.context
    const working = this.state === 'open'
    if (working) this.traffic.disconnections++
    if (this.channel === 'urgent') this.traffic.connected = false
    clearTimeout(this.timer)
    this.state = 'waiting'
    this.isBackingOff = !working
    const socket = this.socket
    this.socket = undefined
    this.probes = new Probes()
    socket?.destroy()
    this.batch.clear()
    this.buffered = new Uint8Array(0)
    const delay = this.backoff * (0.5 + random() / 2)
    this.backoff = Math.min(this.backoff * 2, limits.backoffMax)
    this.timer = startTimeout(() => this.dial(), delay)
    this.failures++
    const due = working || report === 'once' || this.failures >= reportedFailure
    const isWarning = report === 'on every channel' || (this.channel === 'urgent' && due && !this.reported)
    this.reported ||= due
    const message = `${working ? 'lost' : 'no'} connection to ${this.peer.name}, retrying: ${reason}`
    if (isWarning) log.warn(message, this.fields())
    else log.debug(message, this.fields())
  }

  private fields(): object {
    const { host, port } = this.address
    return { peer: this.peer.id, channel: this.channel, address: `${host}:${port}` }
  }
}
