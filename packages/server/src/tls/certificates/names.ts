import type { X509Certificate } from 'node:crypto'
import { isIPv6, SocketAddress } from 'node:net'
import { alternativeNames, memberNamesIn } from 'synod/internal/runtime'

/** The names and addresses for which a certificate is valid. */
export function hostsIn(certificate: X509Certificate): string[] {
  return alternativeNames(certificate).flatMap((entry) => {
    const [, host] = /^(?:DNS|IP Address):([^"]+)$/.exec(entry) ?? []
    if (host === undefined) return []
    return isIPv6(host) ? new SocketAddress({ address: host, family: 'ipv6' }).address : host.toLowerCase()
  })
}

/** A certificate's subject alternative names in readable form. */
export function namesIn(certificate: X509Certificate): string[] {
  return [...memberNamesIn(certificate).map((name) => `member ${name}`), ...hostsIn(certificate)]
}
