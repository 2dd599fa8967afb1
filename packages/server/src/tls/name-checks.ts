import type { X509Certificate } from 'node:crypto'
import { lastCommonName, namesHost } from 'synod/internal/runtime'
import { commonNameOf } from './certificates/subject.ts'
import { namesIn } from './certificates/names.ts'
import type { TlsSettings } from '../config/tls/tls-settings.ts'

// Checks of the names in a certificate: of the other side's against an allow list, and of our own against the hosts
// that we advertise.

/** An additional check of a valid certificate. Returns the reason if it is the wrong one. */
export type CertificateCheck = (certificate: X509Certificate) => string | undefined

/**
 * Checks the other side's certificate against the allowed common names and host names, if the operator has listed any.
 * Returns the reason if it is refused.
 */
export function allowListProblem(
  certificate: X509Certificate,
  { allowedNames, allowedHosts }: TlsSettings,
): string | undefined {
  if (allowedNames !== undefined) {
    // A certificate may have several common names. etcd compares the last one, and earlier releases of Synod compared
    // the first (`commonNameOf`). Either is accepted, so that certificates which worked with one of them keep working.
    const name = lastCommonName(certificate.toLegacyObject())
    const isAllowed = allowedNames.some((allowed) => allowed === name || allowed === commonNameOf(certificate.subject))
    if (!isAllowed && name === undefined) return 'its certificate has no common name'
    if (!isAllowed)
      return `the common name of its certificate is ${JSON.stringify(name)}, not ${allowedNames.join(' or ')}`
  }

  if (allowedHosts !== undefined && !allowedHosts.some((host) => namesHost(certificate, host)))
    return `its certificate does not name ${allowedHosts.join(' or ')}`
  return undefined
}

/**
 * Returns a check that a certificate is valid for each of the hosts. Each host comes with the flag that advertises it.
 */
export function hostCheck(hosts: readonly { readonly host: string; readonly flag: string }[]): CertificateCheck {
  return (certificate) => {
    const missing = hosts.find(({ host }) => !namesHost(certificate, host))
    if (missing === undefined) return undefined
    const names = namesIn(certificate).join(', ') || 'none'
    return `does not name ${missing.host} (${missing.flag}), so clients that connect there would refuse it. Its names are: ${names}`
  }
}
