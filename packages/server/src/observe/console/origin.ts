import { isIP } from 'node:net'
import type { Exchange } from '../../http/exchange.ts'

// Keeps the pages of other sites from using the console through an operator's browser.

type Request = Pick<Exchange, 'header'>

function hostOf(request: Request): string {
  return (request.header(':authority') ?? request.header('host') ?? '').toLowerCase()
}

/** The name without the port; an IPv6 address without its brackets. */
function nameIn(host: string): string {
  return host.replace(/:\d*$/, '').replace(/^\[(.*)\]$/, '$1')
}

/**
 * Returns the reason for refusing a request for one of the console's files, or undefined if it is allowed.
 *
 * The host name must be one of the cluster's `advertisedNames`. Otherwise another site could point its own name at this
 * member (DNS rebinding), and the browser would treat that site's pages as the console's. An IP address or `localhost`
 * cannot be misused in that way.
 */
export function refusalOfPage(request: Request, advertisedNames: ReadonlySet<string>): string | undefined {
  const name = nameIn(hostOf(request))
  const canBeRebound = isIP(name) === 0 && name !== 'localhost'
  if (canBeRebound && !advertisedNames.has(name))
    return "the console is not served under this host name: use the member's IP address, or add the name to --advertise-client-urls"

  // Browsers say in this header which site has made the request. `none` means that the user has, as from a bookmark.
  const site = request.header('sec-fetch-site') ?? 'none'
  // Other sites may link to the console, but may not make any other request.
  const isVisit = request.header('sec-fetch-dest') === 'document'
  return site === 'same-origin' || site === 'none' || isVisit ? undefined : 'the console refuses cross-site requests'
}

/**
 * Like `refusalOfPage`, for an API call, which must also come from the console's own origin. Browsers send the origin
 * with every POST, so a call without one is refused.
 */
export function refusalOfCall(request: Request, advertisedNames: ReadonlySet<string>): string | undefined {
  const origin = request.header('origin')?.toLowerCase()
  const isOwn = origin === `http://${hostOf(request)}` || origin === `https://${hostOf(request)}`
  if (!isOwn) return 'only the console may use this path: programs should use /v3/'
  return refusalOfPage(request, advertisedNames)
}
