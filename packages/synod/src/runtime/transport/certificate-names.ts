import type { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { isInstance } from '../../core/index.ts'
import { hasDnsName } from '../../platform/index.ts'

/**
 * A member's certificate has the member's name as a URI with this scheme, and not as a host name. Otherwise the
 * certificate of a member `a` that runs on a host `b` would also identify the member `b`.
 */
const scheme = 'synod:member:'

/** The subject alternative name that identifies a member in its certificate, such as `synod:member:a`. */
export function memberUri(name: string): string {
  // `encodeURIComponent` leaves apostrophes, but Node.js would put a name with one in quotes when it lists the names.
  return `${scheme}${encodeURIComponent(name).replaceAll("'", '%27')}`
}

/** The member names in a certificate. There is normally one, but there are several while a member is being renamed. */
export function memberNamesIn(certificate: X509Certificate): string[] {
  const prefix = `URI:${scheme}`
  const entries = alternativeNames(certificate).filter((entry) => entry.startsWith(prefix))
  const names = entries.map((entry) => decodeName(entry.slice(prefix.length)))
  return names.filter((name) => name !== undefined)
}

/**
 * Lists a certificate's subject alternative names, such as `DNS:a.example` and `IP Address:10.0.0.1`. Node.js provides
 * them as one text, separated by commas. It puts a name with special characters in double quotes, which are kept here.
 * A `memberUri` has no such characters.
 */
export function alternativeNames(certificate: X509Certificate): string[] {
  const text = certificate.subjectAltName ?? ''
  // An entry starts at the beginning or after ", ". It consists of plain characters and of quoted strings, which may
  // contain commas and backslash escapes.
  const entryPattern = /(?:^|, )((?:[^",]|"(?:[^"\\]|\\.)*")+)/g
  return Array.from(text.matchAll(entryPattern), ([, entry = '']) => entry)
}

function decodeName(text: string): string | undefined {
  try {
    return decodeURIComponent(text)
  } catch (error) {
    // The URI was not made by `memberUri`, so it names no member.
    if (isInstance(error, URIError)) return undefined
    throw error
  }
}

/** Whether the certificate is valid for this host. The subject's common name does not count (RFC 9110 §4.3.4). */
export function namesHost(certificate: X509Certificate, host: string): boolean {
  return isIP(host) === 0 ? hasDnsName(certificate, host) : certificate.checkIP(withoutZone(host)) !== undefined
}

/** Removes the zone from an address such as `fe80::1%eth0`. No certificate contains one (RFC 4007 §6). */
export function withoutZone(host: string): string {
  return host.replace(/%.*$/, '')
}
