import type { AddressInfo } from 'node:net'
import { Duplex } from 'node:stream'
import { machineOf } from '../os/machine.ts'
import type { Route } from '../os/network.ts'
import { Pipe } from '../os/pipe.ts'
import type { Segment } from '../os/pipe.ts'
import { running } from '../os/process.ts'
import type { Handle, Host, Process } from '../os/process.ts'
import { DeadConnection } from './dead-connection.ts'
import { familyOf } from './dns.ts'
import { referenced } from './referenced.ts'
import type { Referenced } from './referenced.ts'
import { systemError } from './system-error.ts'
import { Timer } from './timers.ts'

/** How many bytes the kernels of both ends buffer on a short link. A writer then has to wait for the reader. */
const windowBytes = 256 * 1024
const readBytes = 64 * 1024
/** A slow reader takes this many bytes after each delay. */
const slowRead = { bytes: 1024, delayMs: 250 }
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

const ReferencedDuplex: Referenced<typeof Duplex> = referenced(Duplex)

/**
 * One end of a simulated TCP connection, in place of a `net.Socket`. `connectIn` creates the client's end, and a
 * `Listener` the server's.
 *
 * A write goes into this end's `Pipe`, which delivers it to the peer's inbox after the network's delay. The peer's
 * process reads the inbox in an event of its own. A writer has to wait once it is too far ahead of the reader.
 */
export class Socket extends ReferencedDuplex implements Handle {
  readonly process: Process
  localAddress: string
  localPort: number
  remoteAddress: string | undefined
  remotePort: number | undefined
  bytesRead = 0
  bytesWritten = 0
  connecting = false
  timeout: number | undefined
  tap: Tap | undefined
  /** Set once the handshake is complete. `out` carries this end's data to the peer. */
  private link: { readonly peer: Socket; readonly out: Pipe } | undefined
  /** Segments that have arrived, and that the process has not read yet. */
  private readonly inbox: Segment[] = []
  private isReadPosted = false
  /** False while the stream's buffer is full, because the program is not reading. */
  private wantsData = true
  /** Continues a write that waits for the connection, or for the peer to read. */
  private blocked: (() => void) | undefined
  /** Set once the socket is destroyed, or its process has ended. */
  private isGone = false
  private hasLostPower = false
  private idleTimer: Timer | undefined
  /** The idle time before the first keepalive probe, or undefined if keepalive is off. */
  private keepAliveDelay: number | undefined
  /** Set once nothing can arrive from the peer any more. */
  private dead: DeadConnection | undefined

  constructor(process: Process, localPort: number, allowHalfOpen = false) {
    super({ allowHalfOpen })
    this.process = process
    this.localAddress = process.host.address
    this.localPort = localPort
    process.handles.add(this)
  }

  get description(): string {
    return `a connection to ${this.link?.peer.process.host.name ?? 'another machine'}`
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

  /** Whether the process can still use the socket. */
  get isOpen(): boolean {
    return !this.isGone && this.process.isAlive
  }

  /** The route of the data that it receives. Each connection has its own route objects. */
  get incoming(): Route | undefined {
    return this.link?.peer.link?.out.route
  }

  /** Completes the handshake for this end. `opener` is the machine that has opened the connection. */
  join(peer: Socket, opener: Host): void {
    const { network } = machineOf(this.process).site
    const route = { from: this.process.host, to: peer.process.host, opener }
    const out = new Pipe(network, route, (segment) => peer.arrived(segment))

    this.link = { peer, out }
    this.remoteAddress = peer.localAddress
    this.remotePort = peer.localPort
  }

  /** Tells the process that its connection attempt has succeeded. */
  connected(): void {
    if (this.isGone) return

    this.connecting = false
    this.unblock()
    this.emit('connect')
    this.emit('ready')
  }

  /** Makes the connection half-open: it carries nothing more, and neither end is told. */
  sever(): void {
    // A connection within one process does not cross the network.
    if (this.link === undefined || this.link.peer.process === this.process) return

    for (const end of [this, this.link.peer]) {
      end.link?.out.cut()
      end.losePeer()
    }
  }

  /** Nothing will arrive from the peer any more. Starts the timers through which TCP may find that out. */
  private losePeer(): void {
    if (this.link === undefined || this.dead !== undefined || !this.isOpen) return

    // A writer that waits for the reader keeps probing its window, which counts as sending data.
    const { out } = this.link
    if (this.blocked !== undefined) out.send(Buffer.alloc(0))

    this.dead = new DeadConnection(this.process, out, (code) => this.destroy(systemError('read', code)))
    this.dead.setKeepAlive(this.keepAliveDelay)
    this.dead.checkUnacknowledged()
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    if (!this.process.isAlive) this.reportReuse()
    this.tap?.record('sent', chunk)
    this.send(chunk, done)
  }

  /** Fails the seed whose process writes to this socket, if the socket is left over from an earlier seed. */
  private reportReuse(): void {
    const writer = running.getStore()
    if (writer === undefined || writer.loop === this.process.loop) return

    const remedy = 'Create clients and connection pools inside the process that uses them, not at module level'
    writer.fail(new Error(`${this.description} from an earlier seed was used again. ${remedy}.`))
  }

  override _final(done: () => void): void {
    this.send('fin', done)
  }

  private send(segment: Buffer | 'fin', done: () => void): void {
    const { link } = this
    if (link === undefined) {
      this.blocked = () => this.send(segment, done)
      return
    }

    if (segment !== 'fin') this.bytesWritten += segment.length
    this.idleTimer?.refresh()
    if (this.isOpen && segment.length > 0) link.out.send(segment === 'fin' ? segment : Buffer.from(segment))
    this.dead?.checkUnacknowledged()

    if (this.hasWindow) done()
    else this.blocked = done
  }

  /** Whether the writer may go on: what the peer has not read yet fits into the buffers and onto the link. */
  private get hasWindow(): boolean {
    const unreadBytes = this.bytesWritten - (this.link?.peer.bytesRead ?? 0)
    return unreadBytes <= windowBytes + (this.link?.out.capacity ?? 0)
  }

  private unblock(): void {
    const { blocked } = this
    if (blocked === undefined || !this.hasWindow) return

    this.blocked = undefined
    blocked()
  }

  /** The peer's pipe has delivered a segment. A socket that is gone responds with a reset, as the kernel would. */
  private arrived(segment: Segment): void {
    if (this.isGone) {
      // A closed socket still accepts its peer's FIN, but a machine that has rebooted does not know the connection.
      const isUnexpected = segment === 'fin' ? this.hasLostPower : segment !== 'rst'
      if (isUnexpected) this.link?.out.send('rst')
      return
    }

    this.inbox.push(segment)
    this.postRead()
  }

  override _read(): void {
    this.wantsData = true
    this.postRead()
  }

  /** Schedules a read of the inbox, unless one is pending or the process has paused the stream. */
  private postRead(): void {
    if (this.isReadPosted || !this.wantsData || this.inbox.length === 0) return

    this.isReadPosted = true
    this.process.post(() => this.readInbox(), this.process.host.slowReads > 0 ? slowRead.delayMs : 0)
  }

  private readInbox(): void {
    this.isReadPosted = false
    if (this.isGone) return

    const data = this.takeData(this.process.host.slowReads > 0 ? slowRead.bytes : readBytes)
    if (data === undefined) this.readEnd()
    else this.readData(data)

    this.postRead()
  }

  private readData(data: Buffer): void {
    this.bytesRead += data.length
    this.idleTimer?.refresh()

    const peer = this.link?.peer
    if (peer?.blocked !== undefined) peer.process.post(() => peer.unblock())

    this.tap?.record('received', data)
    this.deliver(data)
  }

  /** Handles the FIN or the reset that is next in the inbox. */
  private readEnd(): void {
    const segment = this.inbox.shift()
    if (segment === 'rst') {
      this.destroy(systemError('read', 'ECONNRESET'))
      return
    }

    // A FIN. End the stream, and read from it so that it emits `end` even if nobody is reading.
    this.push(null)
    this.read(0)
  }

  private deliver(data: Buffer): void {
    const isFlowing = this.readableFlowing === true && this.readableLength === 0 && this.readableEncoding === null
    // `push` would emit the same event, but also schedule a tick to ask for more.
    if (isFlowing && this.listenerCount('data') > 0) this.emit('data', data)
    else this.wantsData = this.push(data)
  }

  /** Takes up to `bytesMax` bytes from the front of the inbox. Returns undefined if a FIN or a reset is next. */
  private takeData(bytesMax: number): Buffer | undefined {
    const { inbox } = this
    const parts: Buffer[] = []
    let left = bytesMax

    for (let next = inbox[0]; typeof next === 'object' && left > 0; next = inbox[0]) {
      if (next.length > left) {
        parts.push(next.subarray(0, left))
        inbox[0] = next.subarray(left)
      } else {
        parts.push(next)
        inbox.shift()
      }
      left -= next.length
    }

    return parts.length > 1 ? Buffer.concat(parts) : parts[0]
  }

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

    const out = this.link?.out
    if (this.process.host.powerFailures > 0) {
      this.hasLostPower = true
      out?.clear()
      this.link?.peer.losePeer()
    } else if (this.inbox.some((segment) => typeof segment !== 'string')) {
      // TCP resets a connection that is closed with unread data.
      out?.send('rst')
    } else if (!this.writableFinished) {
      out?.send('fin')
    }
  }

  resetAndDestroy(): this {
    if (this.isOpen) this.link?.out.send('rst')
    this.isGone = true
    return this.destroy()
  }

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  setTimeout(delay: number, listener?: () => void): this {
    this.idleTimer?.close()
    const isSet = delay > 0 && !this.isGone
    this.idleTimer = isSet ? new Timer(this.process, () => this.emit('timeout'), delay).unref() : undefined
    this.timeout = delay
    return listener === undefined ? this : this[delay > 0 ? 'once' : 'off']('timeout', listener)
  }

  setNoDelay(): this {
    return this
  }

  setKeepAlive(enable: boolean | KeepAliveOptions = false, initialDelay = 0): this {
    if (typeof enable === 'object') return this.setKeepAlive(enable.enable, enable.initialDelay)

    // Node.js passes whole seconds to the kernel, and 0 leaves the delay as it was.
    const seconds = Math.floor(initialDelay / 1000)
    const delay = seconds > 0 ? 1000 * seconds : (this.keepAliveDelay ?? defaultKeepAliveMs)

    this.keepAliveDelay = enable ? delay : undefined
    this.dead?.setKeepAlive(this.keepAliveDelay)
    return this
  }
}
