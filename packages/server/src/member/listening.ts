import { lstatSync, rmSync } from 'node:fs'
import { connect, createServer, type ListenOptions } from 'node:net'
import { isError } from 'synod/internal/core'
import type { GrpcServer, ServeOptions } from 'synod/internal/grpc'
import { isSocketUrl, whyUnusable, type Address } from '../config/addresses.ts'
import { CommandError, messageOf } from '../base/exit.ts'
import { listenHost } from '../config/listen-host.ts'
import { peerAddressesOf, type ServerConfig } from '../config/server-config.ts'

// Opens a member's client and metrics ports at startup, and turns a failure into advice that names the flag.

/** Listens on a TCP address, and returns its URL. `flag` is the option that gave the address, for error messages. */
async function listenOnTcp(
  server: Pick<GrpcServer, 'listen'>,
  address: Address,
  flag: string,
  config: ServerConfig,
): Promise<string> {
  const { host } = address
  try {
    const bound = await server.listen(listenHost(address, config), address.port)
    // If port 0 was configured, put the port that the system has chosen into the URL.
    return address.port === bound.port ? address.url : address.url.replace(/:\d+$/, `:${bound.port}`)
  } catch (error) {
    const code = isError(error) && 'code' in error ? String(error.code) : ''
    if (code === 'EADDRINUSE') {
      throw new CommandError(
        `${flag}: port ${address.port} on ${host} is in use: stop the process that uses it, or choose another port`,
      )
    }

    // `whyUnusable` maps each other error code that the operator can fix to an explanation.
    const why = whyUnusable[code]
    if (why !== undefined) throw new CommandError(`${flag}: ${address.url} ${why}`)
    throw error
  }
}

type Listener = Pick<GrpcServer, 'listen' | 'listenOnSocket'>

/** Like `listenOnTcp`, but a client address may also be a Unix domain socket. Only then does it have a `path`. */
async function listenOnClientAddress(
  server: Listener,
  address: Address,
  flag: string,
  config: ServerConfig,
): Promise<string> {
  const { path, url } = address
  if (path === undefined) return listenOnTcp(server, address, flag, config)

  try {
    await removeStaleSocket(path)
    await server.listenOnSocket(path)
    return url
  } catch (error) {
    throw new CommandError(`${flag}: cannot listen on ${url}: ${messageOf(error)}`)
  }
}

/**
 * A process that is killed leaves its socket's file behind, and that file must be removed before the path can be used
 * again. Throws if the file is not a socket, or if a process still listens on it.
 */
async function removeStaleSocket(path: string): Promise<void> {
  const found = lstatSync(path, { throwIfNoEntry: false })
  if (found === undefined) return
  if (!found.isSocket()) throw new Error('the file exists, and is not a socket: choose another path')

  // A refused connection shows that no process listens there any more.
  await new Promise<void>((resolve, reject) => {
    const socket = connect({ path }, () => {
      socket.destroy()
      reject(new Error('the socket is in use: stop the process that uses it, or choose another path'))
    })
    socket.on('error', (error: NodeJS.ErrnoException) => (error.code === 'ECONNREFUSED' ? resolve() : reject(error)))
  })
  rmSync(path)
}

/** What a client port serves. `routes` are the gRPC methods, and `other` and `pages` handle plain HTTP. */
export type ClientPort = Pick<ServeOptions, 'routes' | 'tls' | 'other' | 'pages'>

/**
 * Opens the client ports with `open`, and returns the URLs that serve gRPC. Normally the same ports serve HTTP too. If
 * `--listen-client-http-urls` is given, HTTP is served only on those addresses, and gRPC only on the others.
 */
export async function listenForClients(
  config: ServerConfig,
  { routes, tls, ...http }: ClientPort,
  open: (port: ClientPort) => GrpcServer,
): Promise<string[]> {
  const { clientAddresses, httpAddresses } = config
  const urls: string[] = []

  for (const address of clientAddresses) {
    const httpHandlers = httpAddresses.length === 0 ? http : {}
    const server = open({ routes, tls: address.secure ? tls : undefined, ...httpHandlers })
    urls.push(await listenOnClientAddress(server, address, '--listen-client-urls', config))
  }

  for (const address of httpAddresses) {
    const server = open({ routes: new Map(), tls: address.secure ? tls : undefined, ...http })
    await listenOnClientAddress(server, address, '--listen-client-http-urls', config)
  }

  return urls
}

interface MetricsServer {
  listen(host: string, port: number, tls: ClientPort['tls']): Promise<{ port: number }>
}

/** Opens the ports that serve only metrics and health endpoints, and returns their URLs. */
export async function listenForMetrics(
  config: ServerConfig,
  web: MetricsServer,
  tls: ClientPort['tls'],
): Promise<string[]> {
  const urls: string[] = []
  for (const address of config.metricsAddresses) {
    const addressTls = address.secure ? tls : undefined
    const server = { listen: async (host: string, port: number) => web.listen(host, port, addressTls) }
    urls.push(await listenOnTcp(server, address, '--listen-metrics-urls', config))
  }
  return urls
}

/**
 * Opens and closes every listen address once, to find mistakes early. The client ports are really opened only after the
 * data directory has been formatted or recovered, which can take minutes.
 */
export async function checkListenAddresses(config: ServerConfig): Promise<void> {
  for (const address of config.clientAddresses)
    await listenOnClientAddress(trialListener, address, '--listen-client-urls', config)
  for (const address of config.httpAddresses)
    await listenOnClientAddress(trialListener, address, '--listen-client-http-urls', config)
  for (const address of config.metricsAddresses)
    await listenOnTcp(trialListener, address, '--listen-metrics-urls', config)
  for (const address of peerAddressesOf(config)) await listenOnTcp(trialListener, address, '--listen-peer-urls', config)
}

/** Only tests that an address can be used. It closes the port at once, or the member would seem to be serving. */
const trialListener: Listener = {
  listen: async (host, port) => listenBriefly({ host, port }).then(() => ({ port })),
  listenOnSocket: async (path) => listenBriefly({ path }),
}

async function listenBriefly(at: ListenOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy())
    server.once('error', reject)
    server.listen({ ...at, exclusive: true }, () => server.close(() => resolve()))
  })
}

/**
 * The client URLs that a member publishes: those of `--advertise-client-urls`, or else those that it listens on.
 *
 * A Unix domain socket is useless to clients on other machines. So sockets are listed last, and are left out altogether
 * if the operator has not named them explicitly and there is a network URL to publish instead.
 */
export function advertisedUrls({ advertisedClientUrls }: ServerConfig, listening: readonly string[]): string[] {
  const urls = advertisedClientUrls ?? listening
  const sockets = urls.filter(isSocketUrl)
  const networkUrls = urls.filter((url) => !isSocketUrl(url))

  const omitsSockets = advertisedClientUrls === undefined && networkUrls.length > 0
  return omitsSockets ? networkUrls : [...networkUrls, ...sockets]
}
