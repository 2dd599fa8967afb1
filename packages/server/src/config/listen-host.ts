import type { Address } from './addresses.ts'
import { peerAddressesOf, type ServerConfig } from './server-config.ts'

/**
 * The host to listen on. As in Go, 0.0.0.0 includes IPv6, and localhost is 127.0.0.1, where Node.js would prefer ::1.
 * Neither applies if it could collide with another of the member's addresses.
 */
export function listenHost({ host, port }: Address, config: ServerConfig): string {
  const hosts = [config.clientAddresses, config.httpAddresses, config.metricsAddresses, peerAddressesOf(config)]
    .flat()
    .flatMap((one) => (one.port === port ? one.host : []))
  // Given an empty host, Node.js listens on both families, or on IPv4 if the system has no IPv6.
  if (host === '0.0.0.0' && hosts.every((one) => one === host)) return ''
  return host === 'localhost' && !hosts.includes('127.0.0.1') && !hosts.includes('0.0.0.0') ? '127.0.0.1' : host
}
