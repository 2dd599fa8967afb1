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
import { defaultHttpLimits, HttpPort } from './http-port.ts'
import type { HttpLimits } from './http-port.ts'
import { Http2Exchange } from './http2-exchange.ts'
import { servePage } from './pages.ts'
import type { ConsolePages, Pages } from './pages.ts'

export interface WebOptions {
  readonly etcd: Needs<'config' | 'member' | 'leader'>
  readonly routes: ReadonlyMap<string, Route>
  /** The maximum gRPC message size. */
  readonly messageBytesMax: number
  readonly log: Logger
  /** Shared with gRPC on the client ports. */
  readonly budget: MemoryBudget
  readonly limits?: Partial<HttpLimits>
  readonly console?: ConsolePages | undefined
  /** Shared by all metrics ports. */
  readonly metricsQuota?: ConnectionQuota | undefined
}

/** The allowance for JSON syntax in a body, on top of the base64-encoded values. */
const bodyAllowance = 64 * 1024
/** Indexes into `Web.ports`. */
const clientPort = 0
const metricsPort = 1

/** Everything that a member serves over plain HTTP: on its client ports and, without the gateway, on metrics ports. */
export class Web {
  readonly health: Health
  readonly gateway: Gateway
  readonly ports: readonly [clients: HttpPort, metrics: HttpPort]
  /** Serves HTTP/2 requests on the client port that are not gRPC calls. */
  readonly http2: Http2Pages
  private readonly http2Metrics: Http2Pages
  private readonly console: ConsolePages | undefined
  private readonly listeners: GrpcServer[] = []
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

    const { health } = this
    const clients: HttpPort = new HttpPort((exchange) => servePage(clientPages, exchange), log, options.budget, limits)
    this.gateway = new Gateway({ routes, log, messageBytesMax, jsonLimits: jsonLimits(etcd.config) })
    const origins = etcd.config.corsOrigins
    const clientPages: Pages = { gateway: this.gateway, console: this.console, origins, health, metrics, log }
    const metricsPages: Pages = { ...clientPages, gateway: undefined, console: undefined, origins: [] }

    const overHttp2 = (served: Pages, port: typeof clientPort | typeof metricsPort): Http2Pages => ({
      bodyBytesMax: limits.bodyBytesMax,
      answer: (request) => {
        this.ports[port].counters.requestsTotal++
        const exchange = new Http2Exchange(request, log)
        exchange.guard(() => servePage(served, exchange))
      },
    })
    this.http2 = overHttp2(clientPages, clientPort)
    this.http2Metrics = overHttp2(metricsPages, metricsPort)

    // Metrics have their own budget, so that they are served while clients exhaust theirs.
    this.ports = [
      clients,
      new HttpPort((exchange) => servePage(metricsPages, exchange), log, new MemoryBudget(), limits),
    ]
  }

  /** Takes a connection at the client port that does not speak HTTP/2. */
  take(socket: Socket, firstBytes: Uint8Array): void {
    this.ports[clientPort].take(socket, firstBytes)
  }

  /**
   * Opens a metrics listener. It is the same kind of server as the client port, without RPCs, so both have the same TLS
   * handling and the same limits for unidentified clients. Rejects if the address cannot be used.
   */
  async listen(host: string, port: number, tls?: ServerTls): Promise<{ port: number }> {
    // The listener hands over the connections that do not speak HTTP/2.
    const other = (socket: Socket, firstBytes: Uint8Array): void => this.ports[metricsPort].take(socket, firstBytes)
    const listener = serve({
      routes: new Map(),
      log: this.log,
      tls,
      other,
      pages: this.http2Metrics,
      quota: this.metricsQuota,
    })
    this.listeners.push(listener)
    return listener.listen(host, port)
  }

  /** The metrics listeners' counters, which cover connections that failed before their first request. */
  get listenersCounters(): readonly ServerCounters[] {
    return this.listeners.map(({ counters }) => counters)
  }

  /** Lets requests in flight finish for at most `graceMs`, then closes all connections. */
  async drain(graceMs: number): Promise<void> {
    this.console?.close()
    await Promise.all([...this.listeners, ...this.ports].map(async (port) => port.drain(graceMs)))
  }
}
