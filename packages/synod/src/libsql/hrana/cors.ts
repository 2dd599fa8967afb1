/**
 * Lets the web pages of the option `http.cors` call the URL. They still need a token: this only tells their browser to
 * send a request, and to show them the response.
 *
 * @module
 */
import { HttpError } from './access.ts'
import type { Exchange } from './exchange.ts'

/** For how long a browser may remember the response to its preflight request. */
const preflightSeconds = 600

/** Sets the headers for any response. Throws an `HttpError` for the preflight request of another origin. */
export function applyCors({ request, response }: Exchange, origins: readonly string[]): void {
  const { origin = '', 'access-control-request-headers': wantedHeaders = 'authorization' } = request.headers
  const isListed = origins.includes(origin)

  if (origins.length > 0) response.setHeader('vary', 'origin')
  if (isListed) response.setHeader('access-control-allow-origin', origin)
  if (request.method !== 'OPTIONS') return

  if (!isListed) {
    const advice = 'list its origin in `http.cors` (--http-cors), or send SQL from your server'
    throw new HttpError(403, 'FORBIDDEN', `this web page may not use the URL: ${advice}`)
  }

  // Clients add headers of their own, which the member ignores.
  response.setHeader('access-control-allow-headers', wantedHeaders)
  response.setHeader('access-control-allow-methods', 'GET, POST')
  response.setHeader('access-control-max-age', preflightSeconds)
}
