import { UsageError } from '../base/exit.ts'
import { isLoopback, isWildcard, parseClientAddresses, type Address } from './addresses.ts'
import type { ServerConfig } from './server-config.ts'
import type { StartOptions } from './start-settings.ts'

/** Checks the URLs on which a member listens for clients, and those that it advertises to them. */
export function resolveClients(
  options: StartOptions,
  warnings: string[],
): Pick<ServerConfig, 'clientAddresses' | 'httpAddresses' | 'advertisedClientUrls'> {
  const { listenClientUrls, listenClientHttpUrls: httpUrls } = options
  const clientAddresses = clientListeners(listenClientUrls, '--listen-client-urls', warnings)
  const httpAddresses = httpUrls === undefined ? [] : clientListeners(httpUrls, '--listen-client-http-urls', warnings)

  // Port 0 stands for any free port, so it never conflicts.
  const shared = httpAddresses.find(({ url, port }) => port !== 0 && clientAddresses.some((other) => other.url === url))
  if (shared !== undefined)
    throw new UsageError(`--listen-client-http-urls: ${shared.url} is also in --listen-client-urls: use another port`)

  if (options.advertiseClientUrls !== undefined) {
    const advertised = parseClientAddresses(options.advertiseClientUrls, '--advertise-client-urls')
    const unserved = advertised.find(({ secure }) => !clientAddresses.some((address) => address.secure === secure))
    if (unserved !== undefined) {
      const served = unserved.secure ? 'plaintext' : 'TLS'
      warnings.push(`--advertise-client-urls has ${unserved.url}, but --listen-client-urls accepts only ${served}`)
    }
    return { clientAddresses, httpAddresses, advertisedClientUrls: advertised.map(({ url }) => url) }
  }

  // Without --advertise-client-urls, the member advertises its listening addresses, so clients must be able to use
  // them.
  const wildcard = clientAddresses.find(isWildcard)
  if (wildcard !== undefined) {
    throw new UsageError(
      `--listen-client-urls ${wildcard.url} listens on all addresses: set --advertise-client-urls to the one that clients should use`,
    )
  }
  return { clientAddresses, httpAddresses, advertisedClientUrls: undefined }
}

/** Parses the addresses to listen on. Plaintext beyond loopback must be asked for with `http://`. */
function clientListeners(text: string, flag: string, warnings: string[]): readonly Address[] {
  const addresses = parseClientAddresses(text, flag)
  mustHaveOneScheme(addresses, flag)

  for (const address of addresses) {
    if (address.secure || isLoopback(address)) continue
    if (!address.explicit) {
      throw new UsageError(
        `${flag}: ${address.host}:${address.port} can be reached from other machines: write ` +
          `${address.url.replace('http:', 'https:')}, with --cert-file and --key-file, or ${address.url} if plaintext is what you want`,
      )
    }
    warnings.push(
      `clients connect to ${address.url} in plaintext: any client that reaches it can read and change everything`,
    )
  }
  return addresses
}

/**
 * Throws if one port is listed with both http:// and https://. etcd allows that, but a firewall then cannot keep out
 * the plaintext clients, which need no certificate.
 */
function mustHaveOneScheme(addresses: readonly Address[], flag: string): void {
  const both = addresses.find(
    ({ host, port, secure }) =>
      secure && port !== 0 && addresses.some((other) => !other.secure && other.host === host && other.port === port),
  )

  if (both === undefined) return
  throw new UsageError(`${flag}: port ${both.port} cannot serve both TLS and plaintext: use another port for one`)
}
