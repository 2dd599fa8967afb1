import { addressIn } from '../../member/membership/contact.ts'
import { isConsentCurrent } from '../../runtime/creation-consent.ts'
import { isLoopback, type Addresses } from '../../runtime/member-addresses.ts'
import { StartFailed } from '../../runtime/start-failed.ts'
import { consentAdvice } from '../base/consent-advice.ts'
import type { ReplicateOptions } from '../options.ts'

type ConsentOptions = Pick<
  ReplicateOptions<unknown, unknown, unknown, unknown>,
  'create' | 'secret' | 'tls' | 'tlsFiles' | 'archive' | 'clients'
>

/**
 * Whether the member may begin a new, empty history. One that shows no sign of a deployment needs no date, so that a
 * first trial needs no setting. `hasProtectedUrl` says that its URL has a token or a certificate.
 */
export function hasConsent(options: ConsentOptions, { urls, listen }: Addresses, hasProtectedUrl = false): boolean {
  const { create, secret, tls, tlsFiles, archive, clients } = options
  const isProtected = hasProtectedUrl || (secret ?? tls ?? tlsFiles ?? clients?.secret) !== undefined

  const clientUrls = clients === undefined ? [] : [`http://${clients.listen}`]
  const addresses = [listen, ...[...Object.values(urls), ...clientUrls].map((url) => addressIn(url))]
  const isLocal = addresses.every((address) => address !== undefined && isLoopback(address.host))

  const isTrial = !isProtected && archive === undefined && isLocal
  return isTrial || isConsentCurrent(create)
}

export function missingConsent(data: string): StartFailed {
  return new StartFailed(`${data} has no data, and ${consentAdvice()}`, { code: 'directory', directory: data })
}
