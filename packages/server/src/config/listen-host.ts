import type { Address } from './addresses.ts'
import { peerAddressesOf, type ServerConfig } from './server-config.ts'

/**
 * The host to pass to Node.js when listening on an address. Two hosts are translated to behave as in etcd: 0.0.0.0 also
 * covers IPv6, and localhost is 127.0.0.1, where Node.js would prefer ::1. A host stays as it is if its translation
 * could collide with another of the member's addresses on the same port.
 */
export function listenHost({ host, port }: Address, config: ServerConfig): string {
  const { clientAddresses, httpAddresses, metricsAddresses } = config
  const addresses = [...clientAddresses, ...httpAddresses, ...metricsAddresses, ...peerAddressesOf(config)]
  const hostsOnPort = addresses.filter((address) => address.port === port).map((address) => address.host)

  // Given an empty host, Node.js listens on both families, or on IPv4 if the system has no IPv6.
  if (host === '0.0.0.0' && hostsOnPort.every((other) => other === host)) return ''

  const isLoopbackTaken = hostsOnPort.includes('127.0.0.1') || hostsOnPort.includes('0.0.0.0')
  return host === 'localhost' && !isLoopbackTaken ? '127.0.0.1' : host
}
