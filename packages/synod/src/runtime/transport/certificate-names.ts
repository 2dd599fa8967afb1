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
  // Node.js would quote a name with an apostrophe (see `alternativeNames`), and `encodeURIComponent` leaves those.
  return `${scheme}${encodeURIComponent(name).replaceAll("'", '%27')}`
}

/** The members that a certificate names: several while one of them is being renamed. */
export function memberNamesIn(certificate: X509Certificate): string[] {
  const prefix = `URI:${scheme}`
  const entries = alternativeNames(certificate).filter((entry) => entry.startsWith(prefix))
  const names = entries.map((entry) => decodeName(entry.slice(prefix.length)))
  return names.filter((name) => name !== undefined)
}

/**
 * Lists the subject alternative names, such as `DNS:a.example` and `IP Address:10.0.0.1`. Node.js separates them with
 * commas, and quotes those with special characters, which a `memberUri` never has.
 */
export function alternativeNames(certificate: X509Certificate): string[] {
  const text = certificate.subjectAltName ?? ''
  // An entry runs up to the next comma that is not inside double quotes.
  return Array.from(text.matchAll(/(?:^|, )((?:[^",]|"(?:[^"\\]|\\.)*")+)/g), ([, entry = '']) => entry)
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
