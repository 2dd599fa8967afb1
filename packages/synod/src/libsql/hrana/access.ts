/**
 * Decides who may send requests, and explains the features of other libSQL servers that are missing here.
 *
 * @module
 */
import { hash } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'
import { isLoopback } from '../../runtime/member-addresses.ts'
import type { HttpSettings } from './http-options.ts'

/** Fails a whole request. With a status below 500, nothing of it was applied. */
export class HttpError extends Error {
  readonly status: number
  readonly code: string

  constructor(status: number, code: string, message: string) {
    super(message)
    this.status = status
    this.code = code
  }
}

export type Access = 'write' | 'read' | 'migrate'

type TokenSettings = Pick<HttpSettings, 'tokens' | 'readOnlyTokens' | 'migrationTokens' | 'metricsTokens'>

/** A proxy on this machine would pass on requests from anywhere, and adds one of these headers. */
const proxyHeaders = ['forwarded', 'x-forwarded-for', 'x-real-ip']

export class Tokens {
  /** By the token's hash, so that the time of a lookup says nothing about a token. */
  private readonly accessByHash = new Map<string, Access | 'metrics'>()

  constructor({ tokens, readOnlyTokens, migrationTokens, metricsTokens }: TokenSettings) {
    for (const token of tokens) this.accessByHash.set(hash('sha256', token), 'write')
    for (const token of readOnlyTokens) this.accessByHash.set(hash('sha256', token), 'read')
    for (const token of migrationTokens) this.accessByHash.set(hash('sha256', token), 'migrate')
    for (const token of metricsTokens) this.accessByHash.set(hash('sha256', token), 'metrics')
  }

  /** Returns the request's access to the database. Throws an `HttpError` if it has none. */
  accessOf(headers: IncomingHttpHeaders): Access {
    const access = this.authenticate(headers)
    if (access === 'metrics') throw new HttpError(403, 'FORBIDDEN', 'this token allows only GET /metrics: use another')
    return access
  }

  /** Throws an `HttpError` unless the request may read the metrics, which every token allows. */
  authenticate(headers: IncomingHttpHeaders): Access | 'metrics' {
    if (this.accessByHash.size === 0) {
      checkLocalProgram(headers)
      return 'write'
    }

    const token = /^bearer +(\S+)$/i.exec(headers.authorization ?? '')?.[1]
    const access = token === undefined ? undefined : this.accessByHash.get(hash('sha256', token))
    if (access === undefined) throw new HttpError(401, 'UNAUTHORIZED', tokenProblem(token))
    return access
  }
}

function tokenProblem(token: string | undefined): string {
  if (token === undefined) return 'a token is needed: pass it as `authToken`, or in the header "Authorization: Bearer"'

  const isJwt = /^eyJ[\w-]*\.[\w-]+\.[\w-]*$/.test(token)
  const advice = "use one of this member's own tokens"
  return isJwt ? `JWTs are not supported: ${advice}` : `the token is not valid: ${advice}`
}

/** A page of any site can make a browser post to loopback, and can point its own host name there. */
function checkLocalProgram(headers: IncomingHttpHeaders): void {
  const forbidden = (who: string): HttpError =>
    new HttpError(403, 'FORBIDDEN', `without a token, this member refuses ${who}: start it with a token`)

  if (headers.origin !== undefined) throw forbidden('requests from web pages')
  if (proxyHeaders.some((name) => name in headers)) throw forbidden('requests that have come through a proxy')

  const host = (headers.host ?? '').replace(/:\d*$/, '').replace(/^\[(.*)\]$/, '$1')
  if (!isLoopback(host.toLowerCase())) throw forbidden('requests for another host than localhost or 127.0.0.1')
}

function unsupported(status: number, message: string): HttpError {
  return new HttpError(status, 'NOT_SUPPORTED', message)
}

const namespaces = 'namespaces are not supported: run a cluster for each database, and leave the namespace out'

/** Throws an `HttpError` if the request's headers ask for a feature that is missing. */
export function checkSupported(headers: IncomingHttpHeaders): void {
  if (headers.upgrade?.toLowerCase() === 'websocket')
    throw unsupported(400, 'WebSocket is not supported: use a URL that begins with http: or https:')

  if ('x-namespace' in headers && headers['x-namespace'] !== 'default') throw unsupported(400, namespaces)
  if ((headers['content-encoding'] ?? 'identity') !== 'identity')
    throw unsupported(415, 'compressed requests are not supported: send plain JSON')
}

/** The paths of other servers, and what to do instead. */
const missingPaths: readonly (readonly [RegExp, string])[] = [
  [/^\/v3-protobuf/, 'Protobuf is not supported: use JSON, at /v3/pipeline'],
  [
    /^\/(?:wal_log\.|proxy\.|info$|sync\/|export\/|pull-updates)/,
    'embedded replicas are not supported: remove `syncUrl`, and either use this URL as `url`, or run a member with synod/libsql',
  ],
  [/^\/(?:v1\/namespaces|dev\/)/, namespaces],
]

export function notFound(path: string): HttpError {
  const known = missingPaths.find(([pattern]) => pattern.test(path))
  if (known !== undefined) return unsupported(404, known[1])

  const advice = 'give its URL to a libSQL client, which posts to /v2/pipeline, /v3/pipeline or /v3/cursor'
  return new HttpError(404, 'NOT_FOUND', `this is a Synod database: ${advice}`)
}
