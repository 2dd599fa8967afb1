import type { Halt, Logger } from 'synod/internal/core'
import type { StoreObserver } from 'synod/internal/store'
import { serve } from 'synod/internal/grpc'
import type { GrpcServer, MethodCounters } from 'synod/internal/grpc'
import { guardedLogger, hasMember, withResolvers } from 'synod/internal/runtime'
import { clientLimits, clientMemoryBudget } from '../config/client-limits.ts'
import { peerUrlsOf } from '../base/identity.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { openConsole } from '../observe/console/console.ts'
import { connectionQuotas } from './connection-quotas.ts'
import { AutomaticRaise } from '../etcd/cluster/automatic-raise.ts'
import { publishedFeatures } from '../etcd/cluster/features.ts'
import { InitialRaise } from '../etcd/cluster/initial-raise.ts'
import { Readiness } from '../etcd/cluster/readiness.ts'
import type { LocalMember } from '../etcd/local-member.ts'
import type { OpenedMember } from '../etcd/opened-member.ts'
import { etcdRoutes } from '../etcd/routes.ts'
import { afterMeasuring } from '../etcd/maintenance/size-in-use.ts'
import { createEtcdParts, type EtcdParts, type Needs } from '../etcd/parts.ts'
import { Web, type WebOptions } from '../http/web.ts'
import { etcdMetrics } from '../observe/metrics/etcd-metrics.ts'
import { openFiles } from '../observe/metrics/open-files.ts'
import { Exposition } from '../observe/metrics/exposition.ts'
import type { Sources } from '../observe/metrics/sources.ts'
import { synodMetrics } from '../observe/metrics/synod-metrics.ts'
import { advertisedUrls, listenForClients, listenForMetrics, type ClientPort } from './listening.ts'
import { openMember } from './open-member.ts'
import { MemberHalted } from './start-errors.ts'
import { hasOtherInitialMembers } from './member-identity.ts'
import { checkRecordPaths, RecordKeeping } from '../observe/record-keeping.ts'
import { openCredentials } from '../tls/open.ts'

/** A running member that serves the etcd API, as returned by {@link startServer}. */
export interface RunningServer {
  /** The URLs on which the member listens for clients. A configured port of 0 is replaced by the actual port. */
  readonly clientUrls: readonly string[]
  /** The URLs on which the member serves only metrics and health endpoints, with the actual ports. */
  readonly metricsUrls: readonly string[]
  /** The IDs of the cluster and of this member. */
  readonly identity: { readonly cluster: string; readonly self: string }
  /** Resolves when the member has joined its cluster and has a leader. Stays pending if the member stops before. */
  readonly ready: Promise<void>
  /**
   * Resolves with the reason if the member stops by itself: its disk failed, an invariant was violated, its peers
   * refused its identity, it failed a corruption check, or it was removed from the cluster. Call `stop` afterwards to
   * release its resources.
   */
  readonly halted: Promise<Halt>
  /**
   * Reloads the TLS certificates and keys from their files. If the new files cannot be used, the member logs an error
   * and keeps the old ones. Does nothing without TLS. With `inBackground`, it returns before the files are read, so a
   * file system that hangs does not block the member.
   */
  reloadCertificates(options?: { readonly inBackground?: boolean }): void
  /**
   * Stops the member. It hands over leadership and lets requests in flight finish for at most `graceMs` milliseconds,
   * then closes its connections and releases its ports and data directory.
   */
  stop(graceMs: number): Promise<void>
}

/**
 * Starts one member. It opens or creates the data directory, connects to its peers, and then listens for clients.
 *
 * @param config The member's configuration, from `resolveConfig`.
 * @param log Receives the member's log messages.
 * @throws An error that names the setting at fault, for example if a port is in use, a certificate is invalid, or the
 * data directory belongs to another member.
 */
export async function startServer(config: ServerConfig, log: Logger): Promise<RunningServer> {
  return startObservedServer(config, log)
}

/** Like `startServer`. `observe` returns an observer that is called for each change while the store applies it. */
export async function startObservedServer(
  config: ServerConfig,
  logger: Logger,
  observe?: (member: LocalMember) => StoreObserver,
): Promise<RunningServer> {
  const log = guardedLogger(logger)
  // A wrong path for backups or the audit log is fatal only at the first start. A member that already has data must
  // start anyway, because the quorum may depend on it.
  const isRestart = hasMember(config.directory)
  if (!isRestart) checkRecordPaths(config)

  const halted = withResolvers<Halt>()
  const credentials = openCredentials(config, log, isRestart)
  const opened = await openMember(config, credentials.peers, log, halted.resolve).catch((error: unknown) => {
    credentials.close()
    throw error
  })

  // `etcd` holds the components that serve etcd's API.
  const defaultLeaseClock = undefined
  const etcd = createEtcdParts(opened, config, defaultLeaseClock, observe)
  const grpcServers: GrpcServer[] = []

  // The background tasks, which start once the member listens:
  // - `records` keeps the logs and backups for the operator.
  // - `levelRaiser` raises a new cluster, or one with old data, to its level.
  // - `lessor` expires leases, and `leader` tracks whether there is a leader.
  // - `space` enforces the storage quota and the memory limit, and `compactor` discards old revisions.
  const records = new RecordKeeping(etcd, opened.traffic, log)
  const readiness = new Readiness(etcd)
  const levelRaiser = createLevelRaiser(etcd.member, config)
  const tasks = [readiness, etcd.lessor, etcd.leader, etcd.space, etcd.compactor, records, levelRaiser]

  // The gRPC handlers, wrapped so that `records` sees each call.
  const routes = records.observe(etcdRoutes(etcd))

  // What clients may use: the sizes of their messages, their total memory, and their number of connections.
  const limits = clientLimits(config)
  const budget = clientMemoryBudget()
  const quotas = connectionQuotas(config.maxClientConnections, openFiles().limit, log)

  // `web` handles all HTTP requests that are not gRPC.
  const web = createWeb({ etcd, opened, routes, grpcServers, records, credentials, limits, budget, quotas, log })

  const stop = async (graceMs: number): Promise<void> => {
    // First stop the work in the background. Three more components have such work, but are not started with `tasks`.
    for (const task of [...tasks, etcd.watches, etcd.access, etcd.corruption]) task.stop()
    await etcd.passwords.close()
    credentials.close()

    // Then let the clients' requests finish while the member hands over leadership, and close the files.
    const drained = Promise.all([web, ...grpcServers].map(async (server) => server.drain(graceMs)))
    await opened.close(graceMs, drained)
    // `leaderLoss` ends calls that wait without a leader. It has kept running while the requests finished.
    etcd.leaderLoss.stop()
    await records.close()
  }

  const openPort = (port: ClientPort): GrpcServer => {
    const grpc = serve({ log, limits, budget, quota: quotas.clients, ...port })
    grpcServers.push(grpc)
    return grpc
  }

  try {
    // A member that has failed its last corruption check waits here until it passes one. It may halt instead, for that
    // or any other reason, and must not listen for clients then.
    const checkPassed = etcd.corruption.start(log, opened.halt)
    const halt = await Promise.race([checkPassed, halted.promise])
    if (halt !== undefined) throw new MemberHalted(`${config.directory}: ${halt.message}`, halt)

    // Besides gRPC, a client port serves HTTP/1.1 (`other`) and plain HTTP/2 requests (`pages`).
    const served: ClientPort = { routes, tls: credentials.clients, other: web.take.bind(web), pages: web.http2 }
    const clientUrls = await listenForClients(config, served, openPort)
    const metricsUrls = await listenForMetrics(config, web, credentials.clients)

    for (const task of tasks) task.start(log)
    publishMetadata(opened, config, clientUrls)

    return {
      clientUrls,
      metricsUrls,
      identity: opened.identity,
      ready: readiness.ready,
      halted: halted.promise,
      reloadCertificates: (how) => (how?.inBackground === true ? credentials.reloadSoon() : credentials.reload()),
      stop,
    }
  } catch (error) {
    await stop(0)
    throw error
  }
}

/** Also makes the member hold its clients' writes until a new cluster has its level. */
function createLevelRaiser(member: LocalMember, { electionTimeout }: ServerConfig): AutomaticRaise {
  const initialRaise = new InitialRaise(member, electionTimeout)
  member.gate = initialRaise
  return new AutomaticRaise(member, initialRaise)
}

/** The parts of a starting server that its HTTP endpoints use or report on. */
interface WebParts {
  readonly etcd: EtcdParts
  readonly opened: Awaited<ReturnType<typeof openMember>>
  /** The gRPC handlers, which the JSON gateway calls too. */
  readonly routes: WebOptions['routes']
  /** The servers of the client ports. The list is still empty, and grows as the ports are opened. */
  readonly grpcServers: readonly GrpcServer[]
  readonly records: RecordKeeping
  readonly credentials: Sources['credentials']
  readonly limits: Pick<WebOptions, 'messageBytesMax'>
  readonly budget: WebOptions['budget']
  readonly quotas: ReturnType<typeof connectionQuotas>
  readonly log: Logger
}

/**
 * Builds the HTTP endpoints. `web` serves the console and the metrics, and both report on `web` in turn. So they reach
 * each other through functions, which are called only after all three have been created.
 */
function createWeb(parts: WebParts): Web {
  const { etcd, opened, routes, grpcServers, records, credentials, limits, budget, quotas, log } = parts
  const { meters, traffic } = opened

  // A method can be called over gRPC and through the JSON gateway, and each has its own counters.
  const grpcCounters: Sources['grpc'] = () => grpcServers.map((server) => server.counters)
  const methods = (): MethodCounters[] => [...grpcCounters().flatMap((each) => each.methods), ...web.gateway.called]

  const webConsole = openConsole({ etcd, peers: traffic, backups: records.backups, methods, log })
  const webOptions = { etcd, routes, messageBytesMax: limits.messageBytesMax, budget, log, console: webConsole }
  const web: Web = new Web({ ...webOptions, metricsQuota: quotas.metrics }, async () => scrape(etcd, metrics))

  const sources = { etcd, quota: quotas.clients, meters, traffic, web, grpc: grpcCounters, records, credentials }
  const metrics = new Exposition([...etcdMetrics(sources), ...synodMetrics(sources)])
  return web
}

/**
 * Tells the cluster this member's name, client URLs and features. Its peer URLs are included only if they have changed.
 */
function publishMetadata(
  { identity, replica }: OpenedMember,
  config: ServerConfig,
  listening: readonly string[],
): void {
  const changedPeerUrls = hasOtherInitialMembers(config, identity) ? { peerUrls: peerUrlsOf(config.self) } : {}
  const clientUrls = advertisedUrls(config, listening)
  replica.publish({ name: config.name, clientUrls, features: publishedFeatures(), ...changedPeerUrls })
}

/** Returns the metrics as text, once the store's size in use has been measured. */
async function scrape(etcd: Needs<'member' | 'responses'>, metrics: Exposition): ReturnType<Exposition['text']> {
  await new Promise<void>((resolve) => afterMeasuring(etcd, resolve))
  return metrics.text()
}
