import type { Duplex } from 'node:stream'
import { HeaderEncoder } from './header-encoder.ts'

/** Shared by all connections. */
export interface LoadSource {
  /** Writes the next request body. Returns its end offset, or undefined if there are no more requests. */
  body(out: Buffer, at: number): number | undefined
  timeoutUs(): number
  completed(ms: number, hasMessage: boolean): void
}

// HTTP/2 frames (RFC 9113): the size of the header, the types and the flags.
const frameHead = 9
const data = 0
const headers = 1
const rstStream = 3
const settings = 4
const ping = 6
const goAway = 7
const windowUpdate = 8
const endStream = 0x1
const ack = 0x1
const endHeaders = 0x4

/** The flow-control window that this side offers. */
const window = 2 ** 30
/** The identifier of the setting MAX_CONCURRENT_STREAMS. */
const maxConcurrentStreams = 3
const settingBytes = 6
/** The space that is reserved for a request's header block. */
const blockBytesMax = 512

/**
 * One HTTP/2 connection of the load generator, which keeps gRPC calls in flight. It checks only that each response has
 * a message, and when it ends.
 */
export class LoadConnection {
  private readonly socket: Duplex
  private readonly source: LoadSource
  private readonly streams: number
  private readonly bodyBytesMax: number
  private readonly encoder: HeaderEncoder
  /** The frames to send, up to the offset `end`. */
  private out: Buffer
  private end = 0
  /** The received bytes of an incomplete frame. */
  private rest: Buffer = Buffer.alloc(0)
  private nextId = 1
  /** The time at which each call in flight began, negative once its message has arrived. */
  private readonly began = new Map<number, number>()
  private sendWindow = 65_535
  /** The bytes of data received since the last WINDOW_UPDATE. */
  private unreported = 0
  /**
   * The number of concurrent streams that the server allows. 0 until the server has sent its settings: it would refuse
   * calls beyond its limit.
   */
  private streamsMax = 0
  /** For each call that waits for the server's window or for a stream, the time at which it was due. */
  private readonly queuedAt: number[] = []
  private isClosedLoop = false
  dataBytes = 0
  failure: string | undefined

  constructor(
    socket: Duplex,
    source: LoadSource,
    {
      path,
      authority,
      streams,
      bodyBytesMax,
    }: { path: string; authority: string; streams: number; bodyBytesMax: number },
  ) {
    this.socket = socket
    this.source = source
    this.streams = streams
    this.bodyBytesMax = bodyBytesMax
    this.encoder = new HeaderEncoder([
      [':path', path],
      [':authority', authority],
      ['content-type', 'application/grpc'],
      ['user-agent', 'synod-bench'],
      ['te', 'trailers'],
    ])
    this.out = Buffer.alloc(64 * 1024)

    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
    this.frame(6, settings, 0, 0)
    this.end = this.out.writeUInt16BE(4, this.end) // INITIAL_WINDOW_SIZE
    this.end = this.out.writeUInt32BE(window, this.end)
    this.growWindow(window)
    this.send()
    socket.on('data', (bytes: Buffer) => this.receive(bytes))
  }

  /** Starts a closed loop with `streams` calls in flight. Each response starts the next call. */
  begin(): void {
    this.isClosedLoop = true
    this.call(this.streams)
  }

  /** Starts `count` more calls, as soon as the server allows it. Their latency counts from now, including this wait. */
  call(count: number): void {
    const now = performance.now()
    for (let i = 0; i < count; i++) this.queuedAt.push(now)
    this.startQueued()
    this.send()
  }

  private startQueued(): void {
    while (this.sendWindow >= this.bodyBytesMax && this.began.size < this.streamsMax) {
      const due = this.queuedAt.shift()
      if (due === undefined) return

      this.reserve(2 * frameHead + blockBytesMax + this.bodyBytesMax)
      const { out } = this
      const head = this.end
      const body = head + frameHead + blockBytesMax
      // Write the body first, past the space for the headers, because there may be no request left.
      const bodyEnd = this.source.body(out, body)
      if (bodyEnd === undefined) {
        this.queuedAt.length = 0
        return
      }

      const id = this.nextId
      this.nextId += 2
      const blockEnd = this.encoder.write(out, head + frameHead, this.source.timeoutUs())
      const length = bodyEnd - body
      this.frame(blockEnd - head - frameHead, headers, endHeaders, id)
      this.end = blockEnd
      this.frame(length, data, endStream, id)
      out.copyWithin(this.end, body, bodyEnd)
      this.end += length

      this.sendWindow -= length
      this.began.set(id, due)
    }
  }

  private receive(bytes: Buffer): void {
    const all = this.rest.length === 0 ? bytes : Buffer.concat([this.rest, bytes])
    let at = 0
    while (all.length - at >= frameHead) {
      const length = all.readUIntBE(at, 3)
      if (all.length - at < frameHead + length) break
      this.onFrame(all[at + 3] ?? 0, all[at + 4] ?? 0, all.readUInt32BE(at + 5), all, at + frameHead, length)
      at += frameHead + length
    }

    this.rest = at === all.length ? Buffer.alloc(0) : all.subarray(at)
    this.startQueued()
    this.send()
  }

  private onFrame(type: number, flags: number, id: number, bytes: Buffer, at: number, length: number): void {
    if (type === data) this.onData(id, length)
    if ((type === data || type === headers) && (flags & endStream) !== 0) return this.finishCall(id)
    if (type === rstStream) return this.finishCall(id)
    if (type === windowUpdate && id === 0) this.sendWindow += bytes.readUInt32BE(at)
    if (type === settings && (flags & ack) === 0) {
      this.applySettings(bytes.subarray(at, at + length))
      this.frame(0, settings, ack, 0)
    }
    if (type === goAway) this.failure = `the server sent GOAWAY with HTTP/2 error ${bytes.readUInt32BE(at + 4)}`
    if (type === ping && (flags & ack) === 0) {
      this.frame(length, ping, ack, 0)
      this.reserve(length)
      this.end += bytes.copy(this.out, this.end, at, at + length)
    }
  }

  /** Streams are unlimited unless the server sets a limit (RFC 9113, §6.5.2). */
  private applySettings(list: Buffer): void {
    if (this.streamsMax === 0) this.streamsMax = Number.POSITIVE_INFINITY
    for (let at = 0; at < list.length; at += settingBytes) {
      if (list.readUInt16BE(at) === maxConcurrentStreams) this.streamsMax = list.readUInt32BE(at + 2)
    }
  }

  private onData(id: number, length: number): void {
    this.dataBytes += length
    this.unreported += length
    const began = this.began.get(id)
    if (began !== undefined && began > 0 && length > 0) this.began.set(id, -began)

    if (this.unreported < window / 4) return
    this.growWindow(this.unreported)
    this.unreported = 0
  }

  private finishCall(id: number): void {
    const began = this.began.get(id)
    if (began === undefined) return

    this.began.delete(id)
    const now = performance.now()
    this.source.completed(now - Math.abs(began), began < 0)
    if (this.isClosedLoop) this.queuedAt.push(now)
  }

  private growWindow(by: number): void {
    this.frame(4, windowUpdate, 0, 0)
    this.end = this.out.writeUInt32BE(by, this.end)
  }

  /** Appends a frame's header. The caller appends the payload. */
  private frame(length: number, type: number, flags: number, id: number): void {
    this.reserve(frameHead + 64)
    this.out.writeUIntBE(length, this.end, 3)
    this.out[this.end + 3] = type
    this.out[this.end + 4] = flags
    this.end = this.out.writeUInt32BE(id, this.end + 5)
  }

  private reserve(more: number): void {
    if (this.end + more <= this.out.length) return
    const larger = Buffer.alloc(2 * (this.end + more))
    this.out.copy(larger, 0, 0, this.end)
    this.out = larger
  }

  /** Sends all buffered frames in one write. */
  private send(): void {
    if (this.end === 0) return
    this.socket.write(this.out.subarray(0, this.end))
    // The socket still references the buffer, so it cannot be reused.
    if (this.socket.writableLength > 0) this.out = Buffer.alloc(this.out.length)
    this.end = 0
  }
}
