import type { Address } from './addresses.ts'
import { peerAddressesOf, type ServerConfig } from './server-config.ts'

/**
 * The host to pass to Node.js when listening on an address. Two hosts are translated so that they behave as in etcd,
 * unless the translation could collide with another of this member's addresses on the same port.
 */
export function listenHost({ host, port }: Address, config: ServerConfig): string {
  const { clientAddresses, httpAddresses, metricsAddresses } = config
  const addresses = [...clientAddresses, ...httpAddresses, ...metricsAddresses, ...peerAddressesOf(config)]
  const hostsOnPort = addresses.filter((address) => address.port === port).map((address) => address.host)

  // In etcd, 0.0.0.0 also covers IPv6. Node.js does the same for an empty host, if the system has IPv6.
  if (host === '0.0.0.0' && hostsOnPort.every((other) => other === host)) return ''

  // In etcd, localhost is 127.0.0.1, whereas Node.js would prefer ::1.
  const isLoopbackTaken = hostsOnPort.includes('127.0.0.1') || hostsOnPort.includes('0.0.0.0')
  return host === 'localhost' && !isLoopbackTaken ? '127.0.0.1' : host
}
