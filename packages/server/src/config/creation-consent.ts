import { aConsentDate, isConsentCurrent } from 'synod/internal/runtime'
import { UsageError } from '../base/exit.ts'
import { peerUrlsOf } from '../base/identity.ts'
import { isLoopback, parseAddress } from './addresses.ts'
import type { Network } from './resolve-network.ts'
import { peerAddressesOf } from './server-config.ts'

export function checkConsentDate(date: string | undefined): void {
  if (!aConsentDate.accepts(date ?? '')) throw new UsageError(`--create ${date}: expected ${aConsentDate.expected}`)
}

/** A member that shows no sign of a deployment needs no date, so that a first trial needs no flag. */
export function lacksConsent(date: string | undefined, network: Network): boolean {
  const { tls, autoTls, cluster, clientAddresses, httpAddresses, metricsAddresses } = network
  const hasCertificate = (tls.clients ?? tls.peers ?? autoTls.clients ?? autoTls.peers) !== undefined

  const members = cluster.members.flatMap(peerUrlsOf).map((url) => parseAddress(url, '--initial-cluster'))
  const addresses = [...clientAddresses, ...httpAddresses, ...metricsAddresses, ...peerAddressesOf(network), ...members]

  const isTrial = !hasCertificate && addresses.every(isLoopback)
  return !isTrial && !isConsentCurrent(date)
}
