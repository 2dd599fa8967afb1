import type { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from 'node:tls'
import { handshakeFailure, type Logger } from '../../core/index.ts'
import { clientAddressOf, keepAlive, setServerCertificates, verifiedCertificate } from '../../platform/index.ts'
import { addressOf } from './address.ts'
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

const plaintext: ReadonlySet<string> = new Set([
  'ERR_SSL_HTTP_REQUEST',
  'ERR_SSL_WRONG_VERSION_NUMBER',
  'ERR_SSL_PACKET_LENGTH_TOO_LONG',
])
/** Anyone can connect as often as they like, so each warning is logged once per period, and their number is limited. */
const periodMs = 60_000
const warningsMax = 10

/** Listens with TLS, and passes on the connections whose handshake succeeded. */
export class SecureListener {
  readonly server: Server
  private readonly counts: Counts
  private readonly log: Logger
  private readonly unwatch: () => void
  /** Connections whose handshake is in progress, by the client's address and port. */
  private readonly handshakes = new Map<unknown, Socket>()
  private readonly warned = new Set<string>()
  private periodEnd = Number.NEGATIVE_INFINITY

  constructor(
    tls: ServerTls,
    handshakeTimeoutMs: number,
    counts: Counts,
    log: Logger,
    welcome: (socket: Socket) => void,
  ) {
    this.counts = counts
    this.log = log
    this.server = createServer({
      noDelay: true,
      ...keepAlive,
      ...tls.options(),
      // In order of preference. A proxy offers both, and may forward gRPC calls, which need h2. Pages work over either.
      ALPNProtocols: ['h2', 'http/1.1'],
      handshakeTimeout: handshakeTimeoutMs,
      requestCert: tls.requiresCertificate,
      rejectUnauthorized: tls.requiresCertificate,
    })
    const setCertificates = (): void => setServerCertificates(this.server, tls.options(), tls.requiresCertificate)
    setCertificates()
    this.unwatch = tls.onRenewed(setCertificates)
    this.server.on('connection', (socket: Socket) => this.begin(socket))
    this.server.on('tlsClientError', (error, socket) => {
      const isPlaintext = this.fail(error, socket)
      const below = this.handshakes.get(keyOf(socket))
      // Node.js leaves the socket open after a handshake timeout.
      if (!isPlaintext || below === undefined) return void socket.destroy()
      // No TLS record has been sent yet, so the client can read a plaintext response on the underlying socket.
      below.on('error', (failure) => log.debug('a connection failed', { reason: failure.message }))
      below.end(plaintextToTlsAnswer, () => below.destroy())
    })
    this.server.on('secureConnection', (socket) => {
      this.handshakes.delete(keyOf(socket))
      const refusal = tls.requiresCertificate ? refusalOf(socket, tls) : undefined
      if (refusal === undefined) return welcome(socket)
      this.fail(new Error(refusal), socket)
      socket.destroy()
    })
  }

  /** Aborts the handshakes in progress. */
  stop(): void {
    this.unwatch()
    for (const socket of this.handshakes.values()) socket.destroy()
  }

  private begin(socket: Socket): void {
    const key = keyOf(socket)
    this.handshakes.set(key, socket)
    socket.once('close', () => {
      if (this.handshakes.get(key) === socket) this.handshakes.delete(key)
    })
  }

  /** Counts and logs a failed handshake. Returns whether the client used plaintext. */
  private fail(error: Error, socket: TLSSocket): boolean {
    this.counts.handshakesFailed++
    const code = 'code' in error ? String(error.code) : ''
    const verdict: unknown = socket.authorizationError
    const message = `refused a client: ${handshakeFailure(error, verdict)}`
    const fields = { client: clientAddressOf(socket), failures: this.counts.handshakesFailed }
    const isPlaintext = plaintext.has(code)
    // A load balancer's health check connects and leaves.
    const hasLeft = code === 'ECONNRESET' && typeof verdict !== 'string'
    if (hasLeft || !this.mayWarn(isPlaintext ? 'plaintext' : `${fields.client} ${message}`))
      this.log.debug(message, fields)
    else if (isPlaintext)
      this.log.warn('refused a plaintext connection on a TLS port: the client has to use https://', fields)
    else this.log.warn(message, fields)
    return isPlaintext
  }

  private mayWarn(warning: string): boolean {
    const now = performance.now()
    if (now >= this.periodEnd) {
      this.periodEnd = now + periodMs
      this.warned.clear()
    }
    if (this.warned.has(warning) || this.warned.size >= warningsMax) return false
    this.warned.add(warning)
    return true
  }
}

/**
 * The same for a TLS socket and the socket below it. Clients of a Unix domain socket have no address, and only an
 * undocumented field connects their two sockets.
 */
function keyOf(socket: Socket): unknown {
  return socket.remoteAddress === undefined ? (Reflect.get(socket, '_parent') ?? socket) : addressOf(socket)
}

function refusalOf(socket: TLSSocket, tls: ServerTls): string | undefined {
  const certificate = verifiedCertificate(socket)
  return certificate === undefined ? 'it presented no certificate' : tls.refuses(certificate)
}
