import { answerNotFound, answerText } from '../../http/exchange.ts'
import type { Exchange } from '../../http/exchange.ts'
import { builtSite, siteHeaders } from '../../http/site.ts'

/**
 * Assets may be cached forever, because each name has a hash of the content. The page depends on the cache: when the
 * member is down, it shows an outage icon that it can no longer fetch.
 */
const assetHeaders = { 'cache-control': 'max-age=31536000, immutable' }

/** Serves the console's page, or one of its assets. `path` is the part of the request's path after /console. */
export function serveConsoleFile(exchange: Exchange, path: string): void {
  // The page loads its assets by relative URLs, which need the trailing slash.
  if (path === '') return answerText(exchange, 308, '', { location: '/console/' })

  const site = builtSite('console-page')
  if (site === undefined) return answerText(exchange, 503, 'the console is not built yet: npm run build:pages\n')

  const file = site.get(path === '/' ? '/console.html' : path)
  if (file === undefined) return answerNotFound(exchange)

  const headers = { ...siteHeaders, 'cross-origin-resource-policy': 'same-origin', 'content-type': file.type }
  const cache = path.startsWith('/assets/') ? assetHeaders : {}
  exchange.respond(200, { ...headers, ...cache }, Buffer.from(file.bytes).toString())
}
