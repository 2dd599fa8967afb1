import type { AddressInfo } from 'node:net'
import { Duplex } from 'node:stream'
import { machineOf } from '../../os/machine.ts'
import type { Route } from '../../os/network.ts'
import { Pipe } from '../../os/pipe.ts'
import type { Segment } from '../../os/pipe.ts'
import { running } from '../../os/process.ts'
import type { Handle, Host, Process } from '../../os/process.ts'
import { DeadConnection } from './dead-connection.ts'
import { familyOf } from './dns.ts'
import { Inbox } from './inbox.ts'
import { referenced } from '../referenced.ts'
import type { Referenced } from '../referenced.ts'
import { systemError } from '../system-error.ts'
import { Timer } from '../timers.ts'

/** How many bytes the kernels of both ends buffer on a short link. Beyond that, a writer has to wait for the reader. */
const windowBytes = 256 * 1024
/** Linux's default for the idle time before the first keepalive probe. */
const defaultKeepAliveMs = 2 * 3_600_000

/** Sees the data that a socket's process writes and reads. */
export interface Tap {
  record(direction: 'sent' | 'received', data: Buffer): void
}

interface KeepAliveOptions {
  readonly enable?: boolean
  readonly initialDelay?: number
}

/** `Duplex`, with the methods `ref`, `unref` and `hasRef` added. */
const ReferencedDuplex: Referenced<typeof Duplex> = referenced(Duplex)

/**
 * One end of a simulated TCP connection. The program uses it in place of a `net.Socket`. The class plays two roles: the
 * stream that the program sees, and the kernel's socket below it, which works on while the process is paused or dead.
 *
 * Data travels in segments. A segment is a buffer, a FIN (the sender has no more data) or an RST (a reset, which aborts
 * the connection). Each one takes this path:
 *
 *     writer:  _write → send → its outgoing `Pipe`, which applies the network's delays and faults
 *     reader:  arrived → its `Inbox` → readSegment, in an event of the reading process → the program
 *
 * A connection can end in these ways:
 *
 *     the program calls `end`                    _final     the peer gets a FIN
 *     it calls `destroy`, or its process ends    abandon    the peer gets a FIN, or an RST if data was unread
 *     its machine loses power                    abandon    the peer gets nothing, and must time out (`losePeer`)
 *     the fault `half-open`                      sever      both ends get nothing, and must time out
 *
 * `process.post(callback)` runs a callback in a later event of the process, once that is not paused.
 */
export class Socket extends ReferencedDuplex implements Handle {
  readonly process: Process
  /** If set, it sees all data that the program writes and reads. */
  tap: Tap | undefined

  // The public fields of `net.Socket`.
  localAddress: string
  localPort: number
  remoteAddress: string | undefined
  remotePort: number | undefined
  bytesRead = 0
  bytesWritten = 0
  connecting = false
  timeout: number | undefined

  /** Set once the handshake is complete. `peer` is the other end, and `out` carries this end's data to it. */
  private connection: { readonly peer: Socket; readonly out: Pipe } | undefined
  /** Segments that have arrived, and that the process has not read yet. */
  private readonly inbox: Inbox
  /** Continues a write that waits for the handshake, or for the peer to read. */
  private blockedWrite: (() => void) | undefined

  /** Whether the kernel has closed this end, because the program has destroyed the socket or its process has ended. */
  private isGone = false
  /** Whether this end was closed by a power failure, so that its machine has forgotten the connection. */
  private hasLostPower = false
  /** Emits `timeout` after the time without traffic that `setTimeout` has set. */
  private idleTimer: Timer | undefined
  /** The idle time before the first keepalive probe, or undefined if keepalive is off. */
  private keepAliveDelay: number | undefined
  /** Set once the peer has silently vanished. It decides when this end finds that out. */
  private deadConnection: DeadConnection | undefined

  constructor(process: Process, localPort: number, allowHalfOpen = false) {
    super({ allowHalfOpen })
    this.process = process
    this.localAddress = process.host.address
    this.localPort = localPort
    this.inbox = new Inbox(process, { isClosed: () => this.isGone, read: (segment) => this.readSegment(segment) })
    process.handles.add(this)
  }

  get description(): string {
    return `a connection to ${this.connection?.peer.process.host.name ?? 'another machine'}`
  }

  get remoteFamily(): string | undefined {
    return this.remoteAddress === undefined ? undefined : familyOf(this.remoteAddress)
  }

  get pending(): boolean {
    return this.connecting || this.destroyed
  }

  get readyState(): string {
    if (this.connecting) return 'opening'
    if (this.readable) return this.writable ? 'open' : 'readOnly'
    return this.writable ? 'writeOnly' : 'closed'
  }

  address(): AddressInfo {
    return { address: this.localAddress, family: familyOf(this.localAddress), port: this.localPort }
  }

  /** Whether the process can still use the socket: the kernel has not closed it, and the process has not ended. */
  get isOpen(): boolean {
    return !this.isGone && this.process.isAlive
  }

  /**
   * The direction of the connection in which this end receives. Each connection has its own `Route` objects, so the
   * result also identifies this connection.
   */
  get incoming(): Route | undefined {
    return this.connection?.peer.connection?.out.route
  }

  // Opening and losing the connection
  //
  // Opening takes two steps. First the listener's kernel calls `join` on both ends. Later, in an event of the process
  // that has opened the connection, `connected` tells the program.

  /** Completes the handshake for this end. `opener` is the machine that has opened the connection. */
  join(peer: Socket, opener: Host): void {
    const { network } = machineOf(this.process).site
    const route = { from: this.process.host, to: peer.process.host, opener }
    const out = new Pipe(network, route, (segment) => peer.arrived(segment))

    this.connection = { peer, out }
    this.remoteAddress = peer.localAddress
    this.remotePort = peer.localPort
  }

  /** Tells the process that its connection attempt has succeeded. */
  connected(): void {
    if (this.isGone) return

    this.connecting = false
    this.resumeWrite()
    this.emit('connect')
    this.emit('ready')
  }

  /** Makes the connection half-open: it carries nothing more, and neither end is told. */
  sever(): void {
    // A connection within one process does not cross the network.
    if (this.connection === undefined || this.connection.peer.process === this.process) return

    for (const end of [this, this.connection.peer]) {
      end.connection?.out.cut()
      end.losePeer()
    }
  }

  /** Nothing will arrive from the peer any more. Starts the timers through which TCP may find that out. */
  private losePeer(): void {
    if (this.connection === undefined || this.deadConnection !== undefined || !this.isOpen) return

    // A blocked writer is not idle: TCP keeps asking the peer whether it has room again, and notices if no answer
    // comes. An empty segment stands for those probes.
    const { out } = this.connection
    if (this.blockedWrite !== undefined) out.send(Buffer.alloc(0))

    this.deadConnection = new DeadConnection(this.process, out, (code) => this.destroy(systemError('read', code)))
    this.deadConnection.setKeepAlive(this.keepAliveDelay)
    this.deadConnection.checkUnacknowledged()
  }

  // Writing

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    if (!this.process.isAlive) this.reportReuse()
    this.tap?.record('sent', chunk)
    this.send(chunk, done)
  }

  /**
   * Someone has written to this socket after its process ended. If the writer belongs to a later simulation, it has
   * found the socket in a pool at module level. That is a mistake in the test, so the writer's simulation fails.
   */
  private reportReuse(): void {
    const writer = running.getStore()
    if (writer === undefined || writer.loop === this.process.loop) return

    const remedy = 'Create clients and connection pools inside the process that uses them, not at module level'
    writer.fail(new Error(`${this.description} from an earlier seed was used again. ${remedy}.`))
  }

  override _final(done: () => void): void {
    this.send('fin', done)
  }

  /** Calls `done` when the stream may write its next segment. */
  private send(segment: Buffer | 'fin', done: () => void): void {
    const { connection } = this
    // Before the handshake is complete, `connected` will try again.
    if (connection === undefined) {
      this.blockedWrite = () => this.send(segment, done)
      return
    }

    if (segment !== 'fin') this.bytesWritten += segment.length
    this.idleTimer?.refresh()

    const isEmptyWrite = segment !== 'fin' && segment.length === 0
    if (this.isOpen && !isEmptyWrite) {
      // A buffer is copied, because the program may reuse it before it arrives.
      const copy = segment === 'fin' ? segment : Buffer.from(segment)
      connection.out.send(copy)
    }
    this.deadConnection?.checkUnacknowledged()

    if (this.hasRoomToWrite) done()
    else this.blockedWrite = done
  }

  /** Whether the writer may go on: what the peer has not read yet fits into the buffers and onto the link. */
  private get hasRoomToWrite(): boolean {
    // Before the handshake, there is neither a peer that has read anything, nor a link.
    const unreadBytes = this.bytesWritten - (this.connection?.peer.bytesRead ?? 0)
    const linkBytes = this.connection?.out.capacity ?? 0
    return unreadBytes <= windowBytes + linkBytes
  }

  /** Continues the blocked write, if there is one and it has room now. */
  private resumeWrite(): void {
    const { blockedWrite } = this
    if (blockedWrite === undefined || !this.hasRoomToWrite) return

    this.blockedWrite = undefined
    blockedWrite()
  }

  // Reading

  /** The peer's pipe has delivered a segment. */
  private arrived(segment: Segment): void {
    if (this.isGone) {
      // The kernel answers an unexpected segment with a reset. Data for a closed socket is always unexpected, and a
      // reset is never answered. A FIN is normal, unless the machine has rebooted and does not know the connection.
      const isUnexpected = segment === 'fin' ? this.hasLostPower : segment !== 'rst'
      if (isUnexpected) this.connection?.out.send('rst')
      return
    }

    this.inbox.add(segment)
  }

  override _read(): void {
    this.inbox.resume()
  }

  private readSegment(segment: Segment): void {
    if (segment === 'rst') {
      this.destroy(systemError('read', 'ECONNRESET'))
    } else if (segment === 'fin') {
      // End the stream, and read from it so that it emits `end` even if nobody is reading.
      this.push(null)
      this.read(0)
    } else {
      this.readData(segment)
    }
  }

  private readData(data: Buffer): void {
    this.process.spendOnBytes(data.length)
    this.bytesRead += data.length
    this.idleTimer?.refresh()

    // This read has made room, so a blocked write of the peer may be able to continue.
    const peer = this.connection?.peer
    if (peer?.blockedWrite !== undefined) peer.process.post(() => peer.resumeWrite())

    this.tap?.record('received', data)
    this.passToProgram(data)
  }

  private passToProgram(data: Buffer): void {
    // This is a shortcut for speed. If the stream is flowing, with nothing buffered and nothing to decode, `push` would
    // emit the same event, but would also schedule a tick to ask for more.
    const isFlowing = this.readableFlowing === true && this.readableLength === 0 && this.readableEncoding === null
    if (isFlowing && this.listenerCount('data') > 0) this.emit('data', data)
    else this.inbox.wantsData = this.push(data)
  }

  // Closing

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.idleTimer?.close()
    this.connecting = false
    this.process.handles.delete(this)
    this.abandon()
    // As in Node.js, 'close' follows in a later tick of the event loop.
    this.process.post(() => done(error))
  }

  /** Does what the kernel does when a socket is closed or its process ends. */
  abandon(): void {
    if (this.isGone) return
    this.isGone = true

    const out = this.connection?.out
    if (this.process.host.powerFailures > 0) {
      // Without power, nothing more is sent, and the peer is not told.
      this.hasLostPower = true
      out?.clear()
      this.connection?.peer.losePeer()
    } else if (this.inbox.hasData) {
      // TCP resets a connection that is closed with unread data.
      out?.send('rst')
    } else if (!this.writableFinished) {
      // An orderly close. If the program had called `end`, the FIN would have been sent already.
      out?.send('fin')
    }
  }

  resetAndDestroy(): this {
    if (this.isOpen) this.connection?.out.send('rst')
    // This keeps `abandon` from sending a FIN or a second reset.
    this.isGone = true
    return this.destroy()
  }

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  // Settings, as on `net.Socket`

  setTimeout(delay: number, listener?: () => void): this {
    this.idleTimer?.close()
    const isSet = delay > 0 && !this.isGone
    this.idleTimer = isSet ? new Timer(this.process, () => this.emit('timeout'), delay).unref() : undefined
    this.timeout = delay
    if (listener === undefined) return this

    // As in Node.js, turning the timeout off also removes the listener.
    return delay > 0 ? this.once('timeout', listener) : this.off('timeout', listener)
  }

  /** Simulated sockets never delay small writes, so there is nothing to switch. */
  setNoDelay(): this {
    return this
  }

  setKeepAlive(enable: boolean | KeepAliveOptions = false, initialDelay = 0): this {
    if (typeof enable === 'object') return this.setKeepAlive(enable.enable, enable.initialDelay)

    // Node.js passes whole seconds to the kernel, and 0 leaves the delay as it was.
    const seconds = Math.floor(initialDelay / 1000)
    const delay = seconds > 0 ? 1000 * seconds : (this.keepAliveDelay ?? defaultKeepAliveMs)

    this.keepAliveDelay = enable ? delay : undefined
    this.deadConnection?.setKeepAlive(this.keepAliveDelay)
    return this
  }
}
