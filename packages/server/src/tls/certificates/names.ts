import type { X509Certificate } from 'node:crypto'
import { isIPv6, SocketAddress } from 'node:net'
import { alternativeNames, memberNamesIn } from 'synod/internal/runtime'

/** The names and addresses for which a certificate is valid. */
export function hostsIn(certificate: X509Certificate): string[] {
  return alternativeNames(certificate).flatMap((entry) => {
    // An entry looks like `DNS:example.com` or `IP Address:10.0.0.1`. Node.js quotes a value that has unusual
    // characters, and such a value is no host.
    const [, host] = /^(?:DNS|IP Address):([^"]+)$/.exec(entry) ?? []
    if (host === undefined) return []

    // `SocketAddress` gives an IPv6 address its usual short form.
    return isIPv6(host) ? new SocketAddress({ address: host, family: 'ipv6' }).address : host.toLowerCase()
  })
}

/** A certificate's subject alternative names in readable form. */
export function namesIn(certificate: X509Certificate): string[] {
  return [...memberNamesIn(certificate).map((name) => `member ${name}`), ...hostsIn(certificate)]
}
