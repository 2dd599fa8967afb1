import type { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from 'node:tls'
import type { Logger } from '../../core/index.ts'
import { keepAlive, setServerCertificates, verifiedCertificate } from '../../platform/index.ts'
import { addressOf } from './address.ts'
import { HandshakeFailures, isFromPlaintextClient } from './handshake-failures.ts'
import type { Counts } from '../counters.ts'
import { plaintextToTlsAnswer } from '../http2/non-http2-peer.ts'

/** A server's TLS settings. */
export interface ServerTls {
  /** Returns the current certificate, key, client CA and TLS versions. They may change while the server runs. */
  readonly options: () => SecureContextOptions
  /** Registers a listener that is called when `options` changes. Returns a function that removes the listener. */
  readonly onRenewed: (listener: () => void) => () => void
  /** Whether clients must present a certificate signed by the client CA (mutual TLS). */
  readonly requiresCertificate: boolean
  /** An extra check on a verified client certificate. Returns the reason for refusing it, or undefined to accept it. */
  readonly refuses: (certificate: X509Certificate) => string | undefined
}

/** The gRPC server's listener if TLS is enabled. It passes the connections whose handshake succeeded to `onSecured`. */
export class SecureListener {
  readonly server: Server
  private readonly failures: HandshakeFailures
  private readonly log: Logger
  /** Stops listening for renewed certificates. */
  private readonly stopWatchingRenewals: () => void
  /**
   * The TCP sockets whose handshake is in progress. Node.js reports a handshake's outcome with the TLS socket that
   * wraps the TCP socket, so the map uses a key that the two have in common: see `connectionKeyOf`.
   */
  private readonly handshakes = new Map<unknown, Socket>()

  constructor(
    tls: ServerTls,
    handshakeTimeoutMs: number,
    counts: Counts,
    log: Logger,
    onSecured: (socket: Socket) => void,
  ) {
    this.failures = new HandshakeFailures(counts, log)
    this.log = log

    this.server = createServer({
      noDelay: true,
      ...keepAlive,
      ...tls.options(),
      // The protocols in order of preference. HTTP/2 comes first, because a proxy offers both and may forward gRPC
      // calls, which need HTTP/2. Plain HTTP requests work over either.
      ALPNProtocols: ['h2', 'http/1.1'],
      handshakeTimeout: handshakeTimeoutMs,
      requestCert: tls.requiresCertificate,
      rejectUnauthorized: tls.requiresCertificate,
    })

    const setCertificates = (): void => setServerCertificates(this.server, tls.options(), tls.requiresCertificate)
    setCertificates()
    this.stopWatchingRenewals = tls.onRenewed(setCertificates)

    this.server.on('connection', (socket: Socket) => this.trackHandshake(socket))
    this.server.on('tlsClientError', (error, socket) => this.closeFailedHandshake(error, socket))

    this.server.on('secureConnection', (socket) => {
      this.handshakes.delete(connectionKeyOf(socket))
      const refusal = tls.requiresCertificate ? clientCertificateProblem(socket, tls) : undefined
      if (refusal === undefined) {
        onSecured(socket)
        return
      }

      this.failures.report(new Error(refusal), socket)
      socket.destroy()
    })
  }

  /** Aborts the handshakes in progress. */
  stop(): void {
    this.stopWatchingRenewals()
    for (const socket of this.handshakes.values()) socket.destroy()
  }

  private trackHandshake(socket: Socket): void {
    const key = connectionKeyOf(socket)
    this.handshakes.set(key, socket)
    socket.once('close', () => {
      if (this.handshakes.get(key) === socket) this.handshakes.delete(key)
    })
  }

  private closeFailedHandshake(error: Error, socket: TLSSocket): void {
    this.failures.report(error, socket)
    const underlying = this.handshakes.get(connectionKeyOf(socket))
    if (!isFromPlaintextClient(error) || underlying === undefined) {
      // Node.js leaves the socket open after a handshake timeout.
      socket.destroy()
      return
    }

    // No TLS record has been sent yet, so the client can read a plaintext response on the underlying socket.
    underlying.on('error', (failure) => this.log.debug('a connection failed', { reason: failure.message }))
    underlying.end(plaintextToTlsAnswer, () => underlying.destroy())
  }
}

/**
 * Returns a key that is the same for a TLS socket and its underlying socket. Clients of a Unix domain socket have no
 * address, and only an undocumented field connects their two sockets.
 */
function connectionKeyOf(socket: Socket): unknown {
  return socket.remoteAddress === undefined ? (Reflect.get(socket, '_parent') ?? socket) : addressOf(socket)
}

/** Returns why the client's certificate is refused, or undefined if it is accepted. */
function clientCertificateProblem(socket: TLSSocket, tls: ServerTls): string | undefined {
  const certificate = verifiedCertificate(socket)
  return certificate === undefined ? 'it presented no certificate' : tls.refuses(certificate)
}
