import type { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { isInstance } from '../../core/index.ts'
import { hasDnsName } from '../../platform/index.ts'

/**
 * A certificate has the member's name in a URI of its own, and not among the names of hosts. Otherwise a member `a` on
 * a host `b` could act as the member `b`.
 */
const scheme = 'synod:member:'

export function memberUri(name: string): string {
  return `${scheme}${encodeURIComponent(name).replaceAll("'", '%27')}`
}

/** The members that a certificate names: several while one of them is being renamed. */
export function memberNamesIn(certificate: X509Certificate): string[] {
  return alternativeNames(certificate).flatMap((entry) => {
    const uri = entry.startsWith(`URI:${scheme}`) ? entry.slice(`URI:${scheme}`.length) : undefined
    return uri === undefined ? [] : (decoded(uri) ?? [])
  })
}

/**
 * `DNS:a.example`, `IP Address:10.0.0.1`, `URI:…`. Node.js quotes entries with special characters, which a name of ours
 * never has.
 */
export function alternativeNames(certificate: X509Certificate): string[] {
  const text = certificate.subjectAltName ?? ''
  return Array.from(text.matchAll(/(?:^|, )((?:[^",]|"(?:[^"\\]|\\.)*")+)/g), ([, entry = '']) => entry)
}

function decoded(text: string): string | undefined {
  try {
    return decodeURIComponent(text)
  } catch (error) {
    // The URI was not made by `memberUri`, so it names no member.
    if (isInstance(error, URIError)) return undefined
    throw error
  }
}

/** The common name of the subject does not count: it is no longer used for hosts (RFC 9110 §4.3.4). */
export function namesHost(certificate: X509Certificate, host: string): boolean {
  return isIP(host) === 0 ? hasDnsName(certificate, host) : certificate.checkIP(withoutZone(host)) !== undefined
}

/** `fe80::1%eth0`: the zone has a meaning on one machine alone, and no certificate contains it (RFC 4007 §6). */
export function withoutZone(host: string): string {
  return host.replace(/%.*$/, '')
}
