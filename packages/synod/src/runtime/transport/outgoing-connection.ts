import type { Socket } from 'node:net'
import { assert, type Channel, formatVersions, Malformed, present, type Refusal } from '../../core/index.ts'
import { startTimeout } from '../../platform/index.ts'
import { systemFailure } from '../system-error.ts'
import { shouldOfferNextKey } from '../tls/secret-handshake.ts'
import { isSecret } from '../tls/secrets.ts'
import { BatchWriter } from './batch-writer.ts'
import { dialFailure, dialPeer, dialProblem, tlsRequiredProblem } from './dial.ts'
import { ConnectionFailures, type WarningPolicy } from './connection-failures.ts'
import { FrameBatch } from './frame-batch.ts'
import { frameHead, frameMax } from './frames.ts'
import { encodeGreeting, handshakeMax, readAnswer } from './handshake.ts'
import type { Address } from '../../member/index.ts'
import { helloTo, type TransportContext } from './context.ts'
import type { Peer } from './peer.ts'
import { ProbeSchedule } from './probe-schedule.ts'
import { Probes } from './probes.ts'
import { ReceiptTracker } from './receipts.ts'
import { isSilenceExplained } from './silence.ts'
import type { PeerProcess, Traffic } from './traffic.ts'
import { ownRelease } from './releases.ts'

/** How long a member that stops waits for its last frames to leave, in milliseconds. */
const closeTimeout = 500

/**
 * - `waiting`: there is no socket. `dial` begins the next attempt.
 * - `connecting`: TCP, and perhaps TLS, is being set up. `sendGreeting` follows.
 * - `greeting`: the peer's response is awaited. `onAccepted` or `onRefused` follows.
 * - `open`: frames can be sent.
 * - `closed`: `end` or `destroy` was called. This state is final.
 *
 * Every failure calls `reconnect`, which leads back to `waiting`.
 */
type State = 'waiting' | 'connecting' | 'greeting' | 'open' | 'closed'

/**
 * One channel to one peer. This side opens the connection, reopens it when it breaks, and sends frames on it.
 *
 * `Transport` has three of these connections to each peer: `urgent` for small messages such as votes, `bulk` for log
 * entries, and `snapshot`. The urgent one also stands for the peer as a whole: it alone tells the member and the
 * metrics whether the peer is connected. The transport calls `flush` after frames were queued, and `tick` from its
 * timer.
 *
 * The peer sends back _receipts_, which say how many bytes it has read. If they stop, the connection is reopened. To
 * get a receipt at once, this side sends a _probe_, which is an empty frame. Probes have three uses: to check that an
 * idle connection works, to time the round trip on the urgent channel, and to time the backlog on the bulk channel.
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
  private writer = new BatchWriter()
  /** The start of a handshake response or a receipt that has not arrived completely. */
  private buffered: Uint8Array = new Uint8Array(0)

  // Watching the peer.
  /** Counts the bytes that were `sent` on this socket, and those that the peer has `acknowledged`. */
  private receipts = new ReceiptTracker()
  /** Decides when to probe. Each of its `tickFor…` methods counts a tick, and says whether such a probe is due. */
  private readonly probeSchedule: ProbeSchedule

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
    this.probeSchedule = new ProbeSchedule(channel, context.limits)
    this.backoff = context.limits.backoffMin
  }

  // Sending frames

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
    this.countSent(this.batch.length)
    this.writer.write(this.batch, this.socket)
  }

  private countSent(bytes: number): void {
    this.receipts.sent += bytes
    this.traffic.sentBytes += bytes
  }

  // Connecting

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

  /** Begins an attempt to connect. With a list of secrets, `keyIndex` is the one to offer. */
  dial(keyIndex = 0): void {
    if (this.state === 'closed') return
    this.isBackingOff = false

    const { connectTimeout, handshakeTimeout } = this.context.limits
    const { tls, certificateSetting } = this.context
    const problem = dialProblem(this.address, tls, certificateSetting)
    if (problem !== undefined) {
      this.reconnect(problem, /* warn */ 'at once')
      return
    }

    this.state = 'connecting'
    const { socket, ready } = dialPeer(this.address, tls, keyIndex)
    this.socket = socket
    this.writer = new BatchWriter()
    this.setStepTimeout(connectTimeout, `no connection within ${connectTimeout} ms`)

    // The listeners ignore a socket that has since been replaced or closed.
    socket.on('connect', () => {
      if (this.socket === socket)
        this.setStepTimeout(handshakeTimeout, `no handshake within ${handshakeTimeout} ms`, 'blocked')
    })
    // `ready` is 'secureConnect' only with certificates.
    socket.on(ready, () => {
      if (this.socket === socket) this.sendGreeting(socket, ready === 'secureConnect')
    })
    socket.on('data', (bytes: Uint8Array) => {
      if (this.socket === socket) this.receive(bytes)
    })
    socket.on('error', (error) => {
      if (this.socket === socket) this.onSocketError(error, keyIndex)
    })
    socket.on('close', () => {
      if (this.socket === socket) this.reconnect(this.reasonForClose)
    })
  }

  private onSocketError(error: Error, keyIndex: number): void {
    const { tls } = this.context
    // During a rotation, the peer may know only a later secret of the list. That does not count as a failure.
    if (isSecret(tls) && shouldOfferNextKey(error, tls, keyIndex)) {
      this.socket?.destroy()
      this.dial(keyIndex + 1)
      return
    }

    const { code, message } = systemFailure(error)
    const process = code === 'ECONNREFUSED' ? 'ended' : undefined
    const tlsProblem = dialFailure(error, tls)
    const isAbsent = tlsProblem === undefined && this.state !== 'greeting'
    this.reconnect(tlsProblem ?? message, isAbsent ? 'absent' : 'if it lasts', process)
  }

  /** Checks the peer's certificate, if there is one, and starts the handshake. */
  private sendGreeting(socket: Socket, isSecure: boolean): void {
    if (isSecure) {
      // A peer that dials us states its name and addresses, its "contact". Here we have dialed, so it has stated none.
      const problem = this.context.authentication?.identityProblem(socket, { id: this.peer.id, contact: '' })
      if (problem !== undefined) {
        this.reconnect(`a different member is at this address: ${problem}`, 'at once')
        return
      }
    }

    const { handshakeTimeout } = this.context.limits
    this.state = 'greeting'
    this.setStepTimeout(handshakeTimeout, `no handshake response within ${handshakeTimeout} ms`, 'blocked')

    const hello = helloTo(this.peer.id, this.context)
    // `process` is a random ID for this start, by which the peer notices two processes that run as the same member.
    const greeting = {
      versions: formatVersions,
      hello,
      channel: this.channel,
      process: this.context.process,
      release: ownRelease,
    }
    socket.write(encodeGreeting(greeting))
  }

  /**
   * The reason to log when the peer closes the connection. With TLS 1.3, the side that dials finishes its TLS handshake
   * before the other side checks its certificate, so a rejected certificate shows only as a close during the greeting.
   */
  private get reasonForClose(): string {
    const mayBeCertificate = this.address.secure && !isSecret(this.context.tls) && this.state === 'greeting'
    const hint = mayBeCertificate ? '; see its log, it may have rejected the certificate' : ''
    return `the peer closed the connection${hint}`
  }

  /** Sets the deadline for the current step of connecting. If the step takes longer, the attempt fails. */
  private setStepTimeout(timeout: number, reason: string, process?: PeerProcess): void {
    clearTimeout(this.timer)
    this.timer = startTimeout(() => this.reconnect(reason, 'if it lasts', process), timeout)
  }

  private receive(bytes: Uint8Array): void {
    try {
      if (this.buffered.length > 0) bytes = Buffer.concat([this.buffered, bytes])
      this.buffered = this.state === 'greeting' ? this.readHandshakeResponse(bytes) : this.readReceipts(bytes)
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.reconnect(
        `the process at this address is not a compatible Synod peer: ${error.message}`,
        /* warn */ this.state === 'open' ? 'always' : 'at once',
      )
    }
  }

  /** Returns the bytes that must be kept until more arrive. */
  private readHandshakeResponse(bytes: Uint8Array): Uint8Array {
    const tlsProblem = tlsRequiredProblem(bytes)
    if (tlsProblem !== undefined) {
      this.reconnect(tlsProblem, 'at once')
      return new Uint8Array(0)
    }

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

    this.receipts = new ReceiptTracker()
    this.measureRoundTrip()

    if (this.channel !== 'urgent') return
    this.traffic.connected = true
    this.traffic.failure = undefined
    this.context.log.info(`connected to ${this.peer.name}`, this.logFields())
    this.context.host.connected(this.peer.id)
  }

  /** Only the urgent channel reports a refusal: otherwise the member, and its log, would get it three times. */
  private onRefused(refusal: Refusal): void {
    const isTemporary = refusal.code === 'busy'
    const reason = `refused (${refusal.code}): ${refusal.message}`
    this.reconnect(reason, /* warn */ isTemporary ? 'absent' : 'at once')
    if (this.channel !== 'urgent') return

    this.traffic.failure = { reason, refusal }
    this.context.host.refused(this.peer.id, refusal)
  }

  // Watching the peer

  /** Reconnects if the peer has stopped sending receipts. Otherwise sends the probes that are due. */
  tick(): void {
    if (this.state !== 'open') return
    const { receipts } = this
    const { limits } = this.context

    receipts.beginTick()
    const isStalled = receipts.outstanding > 0 && receipts.unacknowledgedTicks >= limits.unacknowledgedTicksMax
    if (isStalled && !isSilenceExplained(this.context, receipts.unacknowledgedTicks - limits.unacknowledgedTicksMax)) {
      const waited = receipts.unacknowledgedTicks * limits.tick
      this.reconnect(
        `the peer has read nothing for ${waited} ms (${receipts.outstanding} bytes unacknowledged)`,
        /* warn */ 'always',
      )
      return
    }

    this.measureRoundTrip()
    if (receipts.isIdle && this.probeSchedule.tickForIdleProbe()) this.sendProbe()
    receipts.endTick()
  }

  /** Sends a round-trip probe if one is due. Only the urgent channel has such probes. */
  private measureRoundTrip(): void {
    if (this.probeSchedule.tickForRoundTripProbe(this.probes)) this.sendRoundTripProbe()
  }

  private sendRoundTripProbe(): void {
    this.probeSchedule.roundTripProbeSent()
    this.sendProbe()
    // If the probe ends at byte 500 of this socket's stream, it is timed until a receipt reports at least 500 bytes.
    this.probes.sent(this.receipts.sent)
  }

  private sendProbe(): void {
    this.countSent(frameHead)
    // An empty frame consists only of its length, which is zero.
    this.socket?.write(new Uint8Array(frameHead))
  }

  /** Ends the batch with a probe if one is due, to measure how long the batch takes to arrive. */
  private measureBacklog(): void {
    const { batch, probes, receipts } = this
    // On a local network, the round trip is reported as 0.
    const isPeerDistant = this.context.roundTrip(this.peer.id) !== 0
    if (!this.probeSchedule.isBacklogProbeDue(probes, receipts.sent + batch.length, isPeerDistant)) return

    // The probe is a frame with no parts and the size 0.
    batch.add([], 0)
    probes.sent(receipts.sent + batch.length)
  }

  /** Returns the bytes of an incomplete receipt, which must be kept until more arrive. */
  private readReceipts(bytes: Uint8Array): Uint8Array {
    const readLength = this.receipts.read(bytes)
    if (readLength > 0) this.recordRoundTrip()
    return bytes.subarray(readLength)
  }

  private recordRoundTrip(): void {
    // Undefined unless the receipt completes a timed probe.
    const roundTripMs = this.probes.acknowledged(this.receipts.acknowledged)
    if (roundTripMs === undefined || this.channel !== 'urgent') return

    // The traffic's counters are in seconds.
    this.traffic.roundTrip.record(roundTripMs / 1000)
    this.traffic.lastRoundTrip = roundTripMs / 1000
    this.traffic.shortestRoundTrip = this.probes.shortest / 1000

    // One long round trip may be an accident. If this one was such an outlier, measure again at once.
    if (this.probes.needsConfirmation) this.sendRoundTripProbe()
  }

  // Closing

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

  /** Closes the socket, schedules the next attempt, and logs the failure. `policy` says when that is a warning. */
  private reconnect(reason: string, policy: WarningPolicy = 'if it lasts', process?: PeerProcess): void {
    const { limits, random } = this.context
    const wasOpen = this.state === 'open'
    if (wasOpen) this.traffic.disconnections++
    if (this.channel === 'urgent') {
      this.traffic.connected = false
      this.traffic.failure = { reason, process }
    }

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

    const hasPeerStopped = this.context.host.hasStopped(this.peer.id)
    const level = this.failures.record({ policy, wasOpen, hasPeerStopped })
    const message = `${wasOpen ? 'lost' : 'no'} connection to ${this.peer.name}, retrying: ${reason}`
    this.context.log[level](message, this.logFields())
  }

  private logFields(): object {
    const { host, port } = this.address
    return { peer: this.peer.id, channel: this.channel, address: `${host}:${port}` }
  }
}
