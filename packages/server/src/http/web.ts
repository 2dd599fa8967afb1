import type { Socket } from 'node:net'
import type { Logger } from 'synod/internal/core'
import { MemoryBudget, serve } from 'synod/internal/grpc'
import type {
  ConnectionQuota,
  GrpcServer,
  Pages as Http2Pages,
  Route,
  ServerCounters,
  ServerTls,
} from 'synod/internal/grpc'
import { jsonLimits } from '../config/decoding-limits.ts'
import type { Needs } from '../etcd/parts.ts'
import { Gateway } from './gateway.ts'
import { Health } from './health.ts'
import { defaultHttpLimits } from './http-limits.ts'
import { HttpPort } from './http-port.ts'
import type { HttpLimits } from './http-limits.ts'
import { Http2Exchange } from './http2-exchange.ts'
import { servePage } from './pages.ts'
import type { ConsolePages, Pages } from './pages.ts'

export interface WebOptions {
  readonly etcd: Needs<'config' | 'member' | 'leader'>
  /** The gRPC handlers, which the JSON gateway calls. */
  readonly routes: ReadonlyMap<string, Route>
  /** The maximum gRPC message size. */
  readonly messageBytesMax: number
  readonly log: Logger
  /** The limit on the memory that clients may tie up. gRPC on the client ports uses the same budget. */
  readonly budget: MemoryBudget
  readonly limits?: Partial<HttpLimits>
  readonly console?: ConsolePages | undefined
  /** The limit on connections, shared by all metrics ports. */
  readonly metricsQuota?: ConnectionQuota | undefined
}

/** The allowance for JSON syntax in a body, on top of the base64-encoded values. */
const bodyAllowance = 64 * 1024

/**
 * Everything that a member serves over plain HTTP. It has two kinds of ports, and may have several of each. The client
 * ports offer everything. The metrics ports offer the health endpoints and the metrics, but neither the JSON gateway
 * nor the console.
 *
 * Every port is opened by a gRPC server, which passes on what is not gRPC: HTTP/1.1 connections go to an `HttpPort`,
 * and HTTP/2 requests go to an `Http2Pages` handler. Both end up in `servePage`. The servers of the client ports are
 * created elsewhere, and are given `take` and `http2`. Those of the metrics ports are created here, in `listen`.
 */
export class Web {
  readonly health: Health
  readonly gateway: Gateway
  /** The HTTP/1.1 handlers. Despite its name, one `HttpPort` serves all ports of its kind. */
  readonly ports: readonly [clients: HttpPort, metrics: HttpPort]
  /** The HTTP/2 handler for the client ports. */
  readonly http2: Http2Pages
  /** The HTTP/2 handler for the metrics ports. */
  private readonly http2Metrics: Http2Pages
  private readonly console: ConsolePages | undefined
  /** The gRPC servers that `listen` has opened for the metrics ports. */
  private readonly metricsServers: GrpcServer[] = []
  private readonly log: Logger
  private readonly metricsQuota: ConnectionQuota | undefined

  constructor(options: WebOptions, metrics: Pages['metrics']) {
    const { etcd, routes, log, messageBytesMax } = options
    // Base64 takes 4 bytes for every 3.
    const bodyBytesMax = Math.ceil((messageBytesMax * 4) / 3) + bodyAllowance
    const limits = { ...defaultHttpLimits, bodyBytesMax, ...options.limits }

    this.log = log
    this.metricsQuota = options.metricsQuota
    this.console = options.console
    this.health = new Health(etcd)

    this.gateway = new Gateway({ routes, log, messageBytesMax, jsonLimits: jsonLimits(etcd.config) })

    const { health } = this
    const origins = etcd.config.corsOrigins
    const clientPages: Pages = { gateway: this.gateway, console: this.console, origins, health, metrics, log }
    const metricsPages: Pages = { ...clientPages, gateway: undefined, console: undefined, origins: [] }

    // Metrics have their own memory budget, so that they are still served when clients have exhausted theirs.
    const clientHttp1 = new HttpPort((exchange) => servePage(clientPages, exchange), log, options.budget, limits)
    const metricsHttp1 = new HttpPort((exchange) => servePage(metricsPages, exchange), log, new MemoryBudget(), limits)
    this.ports = [clientHttp1, metricsHttp1]

    // HTTP/2 requests are counted together with the HTTP/1.1 requests on the same kind of port.
    const overHttp2 = (pages: Pages, { counters }: HttpPort): Http2Pages => ({
      bodyBytesMax: limits.bodyBytesMax,
      answer: (request) => {
        counters.requestsTotal++
        const exchange = new Http2Exchange(request, log)
        exchange.guard(() => servePage(pages, exchange))
      },
    })
    this.http2 = overHttp2(clientPages, clientHttp1)
    this.http2Metrics = overHttp2(metricsPages, metricsHttp1)
  }

  /** Takes a connection to a client port that does not speak HTTP/2. */
  take(socket: Socket, firstBytes: Uint8Array): void {
    const [clientHttp1] = this.ports
    clientHttp1.take(socket, firstBytes)
  }

  /**
   * Opens a metrics port. It uses a gRPC server without any methods, in order to get the same TLS handling as a client
   * port, and the same limits for clients that have not identified themselves. Rejects if the address cannot be used.
   */
  async listen(host: string, port: number, tls?: ServerTls): Promise<{ port: number }> {
    // The server calls `other` with each connection that does not speak HTTP/2.
    const [, metricsHttp1] = this.ports
    const other = (socket: Socket, firstBytes: Uint8Array): void => metricsHttp1.take(socket, firstBytes)

    const server = serve({
      routes: new Map(),
      log: this.log,
      tls,
      other,
      pages: this.http2Metrics,
      quota: this.metricsQuota,
    })
    this.metricsServers.push(server)
    return server.listen(host, port)
  }

  /** The counters of the metrics ports' gRPC servers. They cover connections that failed before their first request. */
  get listenersCounters(): readonly ServerCounters[] {
    return this.metricsServers.map(({ counters }) => counters)
  }

  /** Lets requests in flight finish for at most `graceMs`, then closes all connections. */
  async drain(graceMs: number): Promise<void> {
    this.console?.close()
    await Promise.all([...this.metricsServers, ...this.ports].map(async (server) => server.drain(graceMs)))
  }
}
