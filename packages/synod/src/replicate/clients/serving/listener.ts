import { createServer, type Server, type Socket } from 'node:net'
import { createServer as createTlsServer, type Server as TlsServer, type TLSSocket } from 'node:tls'
import { tlsFailure, tlsReason, type Logger } from '../../../core/index.ts'
import type { Address } from '../../../member/index.ts'
import { clientAddressOf, setServerCertificates } from '../../../platform/tls.ts'
import { oldGenerationBytes } from '../../../runtime/heap-limit.ts'
import type { PeerSecurity, PeerTls } from '../../../runtime/index.ts'
import { isLoopback } from '../../../runtime/member-addresses.ts'
import { addressObstacle, retryAtStart, type StartWaits } from '../../../runtime/start-waits.ts'
import { createSecretServer } from '../../../runtime/tls/secret-handshake.ts'
import { isSecret, type PresharedKeys } from '../../../runtime/tls/secrets.ts'
import { ConnectionWarnings } from '../../../runtime/transport/connection-warnings.ts'
import { listen } from '../../../runtime/transport/listen.ts'
import { Budget } from './budget.ts'
import { limitsFor } from './limits.ts'
import { Connection, tickMs } from './connection.ts'
import { isMember } from '../calling/dial.ts'
import { Handshakes } from './handshakes.ts'
import type { MemberStatus } from '../messages.ts'
import type { Service } from './service.ts'

const connectionsMax = 4096
/** Repeated warnings about clients are limited in each period of a minute. */
const warningPeriodTicks = 60_000 / tickMs
/** The first byte of a TLS handshake (RFC 8446 §5.1). */
const tlsHandshakeByte = 22

/**
 * A member's port for clients. It accepts sockets, authenticates them if the member has TLS, and gives each to a
 * `Connection`. Its timer drives the connections' timeouts, and closes connections that buffer too much.
 */
export class ClientListener {
  private readonly server: Server = createServer({ noDelay: true }, (socket) => this.accept(socket))
  /** Listens on no port. `server` accepts all sockets, and hands over those that begin a TLS handshake. */
  private readonly tlsServer: TlsServer | undefined
  /** What a client lacks if it connects without TLS. */
  private readonly requiredCredential: string
  private readonly log: Logger
  private readonly warnings: ConnectionWarnings
  private readonly connections = new Set<Connection>()
  /** The sockets that are accepted, but not admitted as connections yet. Their number and their time are limited. */
  private readonly handshakes = new Handshakes()
  /** Counts the memory that all clients use, against limits that follow from the size of V8's heap. */
  private readonly budget = new Budget(limitsFor(oldGenerationBytes()))
  /** Everything in the member that a client can reach. */
  private readonly service: Service
  private announcedStatus: MemberStatus | undefined
  private timer: NodeJS.Timeout | undefined
  private closing: Promise<void> | undefined
  private ticks = 0

  constructor(service: Service, tls: PeerSecurity | undefined, log: Logger) {
    this.service = service
    this.log = log
    this.warnings = new ConnectionWarnings(log, 'client')
    this.tlsServer = isSecret(tls) ? this.createSecretServer(tls) : tls && this.createTlsServer(tls)
    this.requiredCredential = isSecret(tls) ? 'a secret' : 'a client certificate'
  }

  private createSecretServer(secret: PresharedKeys): TlsServer {
    return createSecretServer(
      secret,
      {},
      {
        accepted: (socket, role) => {
          socket.on('error', this.logSocketError)
          this.admit(socket, /* isAdmin */ role === 'member')
        },
        refused: (socket, reason) => {
          this.warn({ remoteAddress: clientAddressOf(socket) }, reason)
          socket.destroy()
        },
      },
    )
  }

  private createTlsServer(tls: PeerTls): TlsServer {
    // The certificate is checked after the handshake, so that the client can be told what is wrong with it.
    const server = createTlsServer({ requestCert: true, rejectUnauthorized: false }, (socket) =>
      this.authenticate(socket),
    )

    const verifiesClients = true
    const setCertificates = (): void => setServerCertificates(server, tls.options(), verifiesClients)
    setCertificates()
    tls.onRenewed(setCertificates)

    return server.on('tlsClientError', (error, socket) => {
      this.warn({ remoteAddress: clientAddressOf(socket) }, tlsFailure(error) ?? error.message)
      socket.destroy()
    })
  }

  /** Throws `StartFailed`. */
  async listen({ host, port }: Address, waits?: StartWaits): Promise<void> {
    await retryAtStart(() => listen(this.server, { host, port }, 'client'), addressObstacle, waits)
    this.server.on('error', (error) => this.log.error('cannot accept a client connection', { error }))
    this.timer = setInterval(() => this.tick(), tickMs)
  }

  /** Every socket starts here. With TLS it goes through a handshake, and either way to `admit` or `refuse`. */
  private accept(socket: Socket): void {
    const { tlsServer } = this
    socket.on('error', this.logSocketError)
    this.handshakes.add(socket)

    if (tlsServer === undefined) {
      // Without TLS, a client on this host is an administrator. An IPv4 address may come in its IPv6 form.
      const host = socket.remoteAddress?.replace(/^::ffff:/, '') ?? ''
      return this.admit(socket, isLoopback(host))
    }

    // Look at the first byte, so that a client without TLS gets a refusal that it can read.
    socket.once('data', (first: Buffer) => {
      if (first[0] !== tlsHandshakeByte)
        return this.refuse(socket, `the member requires TLS and ${this.requiredCredential}`, { permanent: true })

      // Put the bytes back, and let the TLS server take over.
      socket.pause().unshift(first)
      tlsServer.emit('connection', socket)
    })
  }

  private readonly logSocketError = (error: Error): void => this.log.debug('lost a client connection', { error })

  private authenticate(socket: TLSSocket): void {
    socket.on('error', this.logSocketError)

    // A client with a member's certificate is an administrator.
    if (socket.authorized) return this.admit(socket, isMember(socket))

    const code = String(socket.authorizationError)
    const reason = socket.getPeerX509Certificate() === undefined ? 'it has no certificate' : (tlsReason(code) ?? code)
    this.refuse(socket, `the member does not accept this client: ${reason}`, { permanent: true })
  }

  private admit(socket: Socket, isAdmin: boolean): void {
    const { service, budget, connections } = this
    if (this.closing !== undefined) {
      socket.destroy()
      return
    }
    if (connections.size >= connectionsMax)
      return this.refuse(socket, `the member has reached its limit of ${connectionsMax} clients`, { permanent: false })

    this.handshakes.complete(socket)
    const connection = new Connection(socket, { service, budget, isAdmin, warn: (reason) => this.warn(socket, reason) })
    connections.add(connection)
    socket.on('close', () => connections.delete(connection))
  }

  /**
   * Sends a refusal, and discards the socket's input. With `permanent`, the client does not try again. The socket
   * stays in `handshakes`, whose timeout closes it if the client does not.
   */
  private refuse(socket: Socket, reason: string, { permanent }: { readonly permanent: boolean }): void {
    this.warn(socket, reason)
    socket.resume().end(`${JSON.stringify({ type: 'refused', reason, permanent })}\n`)
  }

  private warn(socket: Pick<Socket, 'remoteAddress'>, reason: string): void {
    this.warnings.warn(`closed a client connection: ${reason}`, { from: socket.remoteAddress })
  }

  private tick(): void {
    this.ticks++
    if (this.ticks % warningPeriodTicks === 0) this.warnings.beginPeriod()
    this.handshakes.tick()

    this.announce()
    this.budget.tick()

    let buffered = 0
    for (const connection of this.connections) {
      connection.tick()
      buffered += connection.channel.buffered
    }
    // The budget is stalled if clients that do not read their responses have kept the others waiting for too long.
    if (buffered > this.budget.limits.buffered || this.budget.isStalled) this.dropLargest(buffered)
  }

  /** Closes the connection with the fullest buffers, and further ones until the rest is within the limit. */
  private dropLargest(total: number): void {
    let buffered = total
    const fullestFirst = [...this.connections].toSorted((a, b) => b.channel.buffered - a.channel.buffered)
    for (const connection of fullestFirst) {
      buffered -= connection.channel.buffered
      connection.drop("the member's buffers for clients are full, and this client has the largest part of them")
      if (buffered <= this.budget.limits.buffered) return
    }
  }

  /** Tells the clients if the member's status has changed. */
  announce(): void {
    if (this.connections.size === 0) return

    // The service returns the same object as long as nothing has changed.
    const status = this.service.status()
    if (status === this.announcedStatus) return

    this.announcedStatus = status
    for (const connection of this.connections) connection.sendStatus()
  }

  /**
   * Stops listening, and resolves once all connections have closed. The timer runs until then, to enforce their
   * timeouts.
   */
  async close(): Promise<void> {
    this.closing ??= new Promise<void>((resolve) => {
      this.server.close(() => resolve())
      this.handshakes.dropAll()
      for (const connection of this.connections) connection.end()
    }).then(() => clearInterval(this.timer))
    return this.closing
  }
}
