import type { Server, Socket } from 'node:net'
import { createServer, type TlsOptions, type TLSSocket } from 'node:tls'
import { handshakeFailure } from '../../core/index.ts'
import { clientAddressOf, keepAlive, longestDelay, setServerCertificates } from '../../platform/index.ts'
import { createSecretServer, isPlaintext } from '../tls/secret-handshake.ts'
import type { PresharedKeys } from '../tls/secrets.ts'
import { tlsRequiredAlert } from './dial.ts'
import { membershipProblem } from './member-certificate.ts'
import type { PeerTls } from './tls-settings.ts'
import type { ConnectionWarnings } from './connection-warnings.ts'
import type { TransportLimits } from './limits.ts'

/**
 * Creates the servers on which a transport listens with TLS, and looks after their connections until the TLS handshake
 * is over. A connection is passed on to the transport only if it has used the secret, or if its certificate could be a
 * member's.
 */
export class TlsServers {
  private readonly limits: TransportLimits
  private readonly warnings: ConnectionWarnings
  /** Connections whose TLS handshake is in progress, by remote address and port. The oldest is first. */
  private readonly handshakes = new Map<string, Socket>()
  /** One function for each server, which stops it from following renewals of the certificates. */
  private readonly renewalUnsubscribers: (() => void)[] = []

  constructor(limits: TransportLimits, warnings: ConnectionWarnings) {
    this.limits = limits
    this.warnings = warnings
  }

  /** Returns a server that is not listening yet. The caller must close it. */
  create(tls: PeerTls, onConnection: (socket: Socket) => void): Server {
    const server = createServer({
      ...this.serverOptions,
      ...tls.options(),
      requestCert: true,
      // With `trustsAnybody`, connections are only encrypted, and no certificate is verified.
      rejectUnauthorized: tls.trustsAnybody !== true,
    })

    // The certificates are set again after each renewal. They are also set once now, although `createServer` has them
    // already, because only `setServerCertificates` turns off session tickets and trusts an intermediate CA.
    const verifiesClients = true
    const setCertificates = (): void => setServerCertificates(server, tls.options(), verifiesClients)
    setCertificates()
    this.renewalUnsubscribers.push(tls.onRenewed(setCertificates))

    server.on('connection', (socket: Socket) => this.trackHandshake(socket))
    server.on('tlsClientError', (error, socket) => this.refuseHandshake(error, socket))
    server.on('secureConnection', (socket) => {
      this.handshakes.delete(socketKey(socket))

      // The CA has signed the peer's certificate, but it could still be that of a mere client.
      const problem = membershipProblem(socket, tls)
      if (problem === undefined) onConnection(socket)
      else this.refuseHandshake(new Error(problem), socket)
    })
    return server
  }

  /** Like `create`, for a member that has a secret instead of certificates. */
  createWithSecret(secret: PresharedKeys, onConnection: (socket: Socket) => void): Server {
    const server = createSecretServer(secret, this.serverOptions, {
      accepted: (socket) => {
        this.handshakes.delete(socketKey(socket))
        onConnection(socket)
      },
      refused: (socket, reason, error) => {
        // Some versions of OpenSSL send no alert to a peer without TLS, which would then not learn the reason.
        if (error !== undefined && isPlaintext(error)) this.handshakes.get(socketKey(socket))?.write(tlsRequiredAlert)

        // A process that stops, or leaves its lobby, cuts its handshakes short. That says nothing about a secret.
        const isCutShort = error !== undefined && 'code' in error && error.code === 'ECONNRESET'
        if (isCutShort) socket.destroy()
        else this.refuse(socket, reason)
      },
    })
    return server.on('connection', (socket: Socket) => this.trackHandshake(socket))
  }

  private get serverOptions(): TlsOptions {
    return { noDelay: true, ...keepAlive, handshakeTimeout: Math.min(this.limits.handshakeTimeout, longestDelay) }
  }

  /** Stops following renewals of the certificates, and aborts the handshakes in progress. */
  stop(): void {
    for (const unsubscribe of this.renewalUnsubscribers) unsubscribe()
    for (const socket of this.handshakes.values()) socket.destroy()
  }

  /**
   * Keeps the number of handshakes in progress within `strangersMax`, by aborting the oldest. Each costs memory and CPU
   * time, and anybody can start one.
   */
  private trackHandshake(socket: Socket): void {
    if (this.handshakes.size >= this.limits.strangersMax) {
      const [oldest] = this.handshakes.values()
      oldest?.destroy()
    }

    const key = socketKey(socket)
    this.handshakes.set(key, socket)
    socket.once('close', () => {
      if (this.handshakes.get(key) === socket) this.handshakes.delete(key)
    })
  }

  private refuseHandshake(error: Error, socket: TLSSocket): void {
    this.refuse(socket, handshakeFailure(error, socket.authorizationError))
  }

  private refuse(socket: TLSSocket, problem: string): void {
    this.warnings.warn(`a connection to the peer address was refused: ${problem}`, {
      from: undefined,
      address: clientAddressOf(socket),
    })
    // Node.js leaves the socket open after a timeout of the handshake.
    socket.destroy()
  }
}

function socketKey({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}
