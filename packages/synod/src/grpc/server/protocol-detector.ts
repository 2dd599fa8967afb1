import type { Socket } from 'node:net'
import type { Logger } from '../../core/index.ts'
import type { Counts } from '../counters.ts'
import { preface } from '../http2/frames.ts'
import { tlsHandshake, tlsToPlaintextAnswer } from '../http2/non-http2-peer.ts'

export interface ProtocolDetectorOptions {
  /** Whether the port is without TLS. A client that begins a TLS handshake is then refused. */
  readonly isPlaintextPort: boolean
  /** How long a client may take to show its protocol. */
  readonly timeoutMs: number
  readonly counts: Counts
  readonly log: Logger
  /** Takes over an HTTP/2 socket. `rest` is what the client has already sent after its preface. */
  readonly onHttp2: (socket: Socket, rest: Buffer) => void
  /** Takes over any other socket, with all bytes that were read from it. */
  readonly onOtherProtocol: (socket: Socket, firstBytes: Buffer) => void
}

/** Tells HTTP/2 clients from others by their first bytes. An HTTP/2 client starts with a fixed _preface_. */
export class ProtocolDetector {
  private readonly options: ProtocolDetectorOptions
  /** Sockets whose protocol is not known yet, with the time at which they were opened. */
  private readonly sockets = new Map<Socket, number>()

  constructor(options: ProtocolDetectorOptions) {
    this.options = options
  }

  /** Reads from a new connection until its protocol is known, and then passes it on. */
  detect(socket: Socket): void {
    const { isPlaintextPort, log, onHttp2, onOtherProtocol } = this.options
    this.sockets.set(socket, performance.now())
    let received: Buffer = Buffer.alloc(0)
    const onError = (error: Error): void => log.debug('a connection failed', { reason: error.message })
    const onClose = (): void => void this.sockets.delete(socket)
    const onData = (chunk: Buffer): void => {
      received = received.length === 0 ? chunk : Buffer.concat([received, chunk])
      if (isPlaintextPort && received[0] === tlsHandshake) {
        this.refuseTls(socket, onData)
        return
      }

      const comparedLength = Math.min(received.length, preface.length)
      const matchesPreface = received.subarray(0, comparedLength).equals(preface.subarray(0, comparedLength))
      // Wait for the rest of the preface.
      if (matchesPreface && comparedLength < preface.length) return

      socket.off('data', onData)
      socket.off('error', onError)
      socket.off('close', onClose)
      this.sockets.delete(socket)
      if (matchesPreface) onHttp2(socket, received.subarray(preface.length))
      else onOtherProtocol(socket, received)
    }

    socket.on('error', onError)
    socket.on('close', onClose)
    socket.on('data', onData)
  }

  /** Closes the sockets that have not shown their protocol in time. */
  closeOverdue(now: number): void {
    for (const [socket, since] of this.sockets) {
      if (now - since < this.options.timeoutMs) continue
      this.options.counts.limitHits.handshake_timeout++
      socket.destroy()
    }
  }

  closeAll(): void {
    for (const socket of this.sockets.keys()) socket.destroy()
  }

  /** Tells a client that has begun a TLS handshake that this port does not use TLS, and discards its input. */
  private refuseTls(socket: Socket, dataListener: (chunk: Buffer) => void): void {
    this.options.log.debug('refused a TLS connection on a plaintext port', { client: socket.remoteAddress })
    socket.off('data', dataListener)
    socket.resume()
    socket.end(tlsToPlaintextAnswer, () => socket.destroy())
  }
}
