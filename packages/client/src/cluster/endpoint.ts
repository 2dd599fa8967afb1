/** Where a member serves clients. */
export interface Endpoint {
  readonly host: string
  readonly port: number
  /** Whether the connection uses TLS. */
  readonly secure: boolean
  /** `http://host:port`, or `https://host:port`. */
  readonly url: string
}

/** The groups are the scheme, an IPv6 address in brackets, any other host, and the port. */
const form = /^(?:(https?):\/\/)?(?:\[([\d.:A-Fa-f]+(?:%[\w.-]+)?)\]|([\w.-]+)):(\d{1,5})\/?$/

/**
 * Parses `host:port`, `http://host:port` or `https://host:port`. The first form gets the scheme `assumed`. Throws a
 * `TypeError` for anything else.
 */
export function endpointOf(text: string, assumed: 'http' | 'https'): Endpoint {
  const [, scheme = assumed, ipv6Address, otherHost, portText] = form.exec(text.trim()) ?? []
  const host = (ipv6Address ?? otherHost)?.toLowerCase()
  const port = Number(portText)
  if (host === undefined || port === 0 || port > 65_535) {
    throw new TypeError(`${JSON.stringify(text)} is not a valid endpoint: expected host:port or https://host:port`)
  }

  const urlHost = host.includes(':') ? `[${host}]` : host
  return { host, port, secure: scheme === 'https', url: `${scheme}://${urlHost}:${port}` }
}
