import { isIPv4, isIPv6, SocketAddress } from 'node:net'
import { implicit } from './der.ts'

// Encodes a certificate's subject alternative names in DER (RFC 5280 §4.2.1.6).

/** The tags that tell the kinds of subject alternative names apart. */
const nameTags = { dnsName: 2, uri: 6, ipAddress: 7 } as const

export function encodeUri(uri: string): Uint8Array {
  return implicit(nameTags.uri, Buffer.from(uri, 'latin1'))
}

/** Encodes an IP address as its bytes, and a DNS name as text. */
export function encodeHost(host: string): Uint8Array {
  if (isIPv4(host)) return implicit(nameTags.ipAddress, Uint8Array.from(host.split('.').map(Number)))
  if (isIPv6(host)) return implicit(nameTags.ipAddress, ipv6Bytes(host))
  return implicit(nameTags.dnsName, Buffer.from(host, 'latin1'))
}

/** Converts an IPv6 address to its 16 bytes. */
function ipv6Bytes(text: string): Uint8Array {
  const { address } = new SocketAddress({ address: text, family: 'ipv6' })

  // An address may end with an IPv4 address. Write that as two groups: ::ffff:1.2.3.4 becomes ::ffff:102:304.
  const hexadecimal = address.replace(/(\d+)\.(\d+)\.(\d+)\.(\d+)$/, (_, ...parts: string[]) => {
    const [a = 0, b = 0, c = 0, d = 0] = parts.slice(0, 4).map(Number)
    return `${(a * 256 + b).toString(16)}:${(c * 256 + d).toString(16)}`
  })

  // `::` stands for as many groups of zeros as it takes to make eight groups.
  const [head = '', tail = ''] = hexadecimal.split('::')
  const groupsIn = (part: string): string[] => (part === '' ? [] : part.split(':'))
  const leading = groupsIn(head)
  const trailing = groupsIn(tail)
  const zeros = Array.from({ length: 8 - leading.length - trailing.length }, () => '0')
  const groups = [...leading, ...zeros, ...trailing].map((group) => group.padStart(4, '0'))
  return Buffer.from(groups.join(''), 'hex')
}
