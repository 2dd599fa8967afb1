import type { Logger } from 'synod/internal/core'
import { etcdClusterVersion, etcdVersion, synodVersion } from '../base/version.ts'
import { answer, answerJson, answerNotFound, answerText, onlyGet, type Exchange } from './exchange.ts'
import { Gateway } from './gateway.ts'
import type { Health } from './health.ts'

/** The web console and its API. */
export interface ConsolePages {
  serve(exchange: Exchange, gateway: Gateway): void
  close(): void
}

/** What one port serves over plain HTTP, as opposed to gRPC. A metrics port serves less than a client port. */
export interface Pages {
  /** Undefined on a metrics port. */
  readonly gateway: Gateway | undefined
  /** Undefined on a metrics port, or if the console is turned off. */
  readonly console: ConsolePages | undefined
  /** The origins (`--cors`) whose web pages may use everything but the console. `*` stands for any origin. */
  readonly origins: readonly string[]
  readonly health: Health
  /** The text of /metrics, and its content type. */
  readonly metrics: () => Promise<{ readonly contentType: string; readonly text: string }>
  readonly log: Logger
}

const versions = {
  etcdserver: etcdVersion,
  etcdcluster: etcdClusterVersion,
  storage: etcdClusterVersion,
  synod: synodVersion(),
}

const welcome = `This is Synod ${versions.synod}, which serves the API of etcd ${versions.etcdserver}.

This port also serves gRPC, for etcdctl or npx synod.

/health /livez /readyz   health checks (?verbose, ?exclude=NAME, ?serializable=true)
/version /metrics        versions, and Prometheus metrics
/v3/…                    the JSON API (POST): curl -d '{"key":"Zm9v","value":"YmFy"}' http://HOST:PORT/v3/kv/put
`
const metricsWelcome = `This is Synod ${versions.synod}.

/health /livez /readyz   health checks (?verbose, ?exclude=NAME, ?serializable=true)
/version /metrics        versions, and Prometheus metrics
`

/** Routes every plain HTTP request: to the console, the JSON gateway, the health endpoints, or a page in this file. */
export function servePage(pages: Pages, exchange: Exchange): void {
  const { gateway, console } = pages
  if (gateway !== undefined && console !== undefined && /^\/console(\/|$)/.test(exchange.path))
    return console.serve(exchange, gateway)

  const isOriginAllowed = applyCors(exchange, pages.origins)
  if (isOriginAllowed && exchange.method === 'OPTIONS') return answerPreflight(exchange)

  if (Gateway.owns(exchange.path)) {
    if (gateway === undefined) answerNotFound(exchange)
    else gateway.serve(exchange, isOriginAllowed)
    return
  }

  const isServed = pages.health.serve(exchange)
  if (!isServed) servePlain(pages, exchange)
}

function servePlain(pages: Pages, exchange: Exchange): void {
  switch (exchange.path) {
    case '/':
      return onlyGet(exchange, () => serveRoot(pages, exchange))
    case '/version':
      return onlyGet(exchange, () => answerJson(exchange, 200, versions))
    case '/metrics':
      return onlyGet(exchange, () => void serveMetrics(pages, exchange))
    case '/debug/vars':
      return onlyGet(exchange, () => answer(exchange, 200, 'application/json; charset=utf-8', debugVariables()))
    default:
      return answerNotFound(exchange)
  }
}

/** A browser gets the console or a welcome page. Other clients get 404, as from etcd. */
function serveRoot({ gateway, console }: Pages, exchange: Exchange): void {
  if (exchange.header('accept')?.includes('text/html') !== true) return answerNotFound(exchange)
  if (console !== undefined) return answerText(exchange, 302, '', { location: '/console/' })
  answerText(exchange, 200, gateway === undefined ? metricsWelcome : welcome)
}

async function serveMetrics({ metrics, log }: Pages, exchange: Exchange): Promise<void> {
  try {
    const { contentType, text } = await metrics()
    answer(exchange, 200, contentType, text)
  } catch (error) {
    log.error('cannot collect the metrics', { error })
    answerText(exchange, 500, 'internal error\n')
  }
}

/**
 * The page `/debug/vars`, in which etcd shows statistics of the Go runtime. Node.js's numbers get the closest Go names.
 * It needs no login, so `cmdline` omits the arguments: `--backup-command`, for example, may contain credentials.
 */
function debugVariables(): string {
  const { rss, heapTotal, heapUsed } = process.memoryUsage()
  return JSON.stringify({ cmdline: ['synod'], memstats: { Alloc: heapUsed, HeapSys: heapTotal, Sys: rss } })
}

/** If the request comes from a web page of one of these origins, adds the header that allows it, and returns true. */
function applyCors(exchange: Exchange, origins: readonly string[]): boolean {
  if (origins.length === 0) return false

  // The response depends on the origin, even if this one is not allowed, and caches must know that.
  const { addedHeaders } = exchange
  addedHeaders['vary'] = 'origin'
  const origin = exchange.header('origin')
  if (origin === undefined) return false

  const isListed = origins.includes(origin)
  if (!isListed && !origins.includes('*')) return false

  addedHeaders['access-control-allow-origin'] = isListed ? origin : '*'
  return true
}

/** Before a browser sends JSON or a token to another origin, it asks for permission with an OPTIONS request. */
function answerPreflight(exchange: Exchange): void {
  const allowed = {
    'access-control-allow-methods': 'GET, POST, OPTIONS',
    'access-control-allow-headers': 'accept, content-type, authorization',
  }
  exchange.respond(200, allowed, '')
}
