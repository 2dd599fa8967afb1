import { UsageError } from '../base/exit.ts'
import { isLoopback, isWildcard, parseClientAddresses, type Address } from './addresses.ts'
import type { ServerConfig } from './server-config.ts'
import type { StartOptions } from './start-settings.ts'

/**
 * Parses and checks the URLs on which a member listens for clients, and those that it advertises to them. Throws a
 * `UsageError` for an error, and appends lesser problems to `warnings`.
 */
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

  const advertisedClientUrls = resolveAdvertisedUrls(options.advertiseClientUrls, clientAddresses, warnings)
  return { clientAddresses, httpAddresses, advertisedClientUrls }
}

/**
 * Parses `--advertise-client-urls`. Returns undefined if the flag is not given, in which case the member advertises the
 * addresses on which it listens.
 */
function resolveAdvertisedUrls(
  text: string | undefined,
  listening: readonly Address[],
  warnings: string[],
): string[] | undefined {
  if (text === undefined) {
    refuseWildcard(listening)
    return undefined
  }

  const advertised = parseClientAddresses(text, '--advertise-client-urls')
  const withOtherScheme = advertised.find(({ secure }) => !listening.some((address) => address.secure === secure))
  if (withOtherScheme !== undefined) {
    const accepted = withOtherScheme.secure ? 'plaintext' : 'TLS'
    warnings.push(
      `--advertise-client-urls has ${withOtherScheme.url}, but --listen-client-urls accepts only ${accepted}`,
    )
  }
  return advertised.map(({ url }) => url)
}

/** An address such as 0.0.0.0 cannot be advertised, because clients cannot connect to it. */
function refuseWildcard(listening: readonly Address[]): void {
  const wildcard = listening.find(isWildcard)
  if (wildcard === undefined) return
  throw new UsageError(
    `--listen-client-urls ${wildcard.url} listens on all addresses: set --advertise-client-urls to the one that clients should use`,
  )
}

/**
 * Parses the addresses to listen on. If other machines can reach an address, the operator must choose plaintext
 * explicitly by writing `http://`. A bare `host:port` is an error there.
 */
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
  const alsoServesPlaintext = ({ host, port }: Address): boolean =>
    addresses.some((other) => !other.secure && other.host === host && other.port === port)
  // Port 0 stands for any free port, so it never conflicts.
  const tlsAddresses = addresses.filter(({ secure, port }) => secure && port !== 0)
  const withBothSchemes = tlsAddresses.find(alsoServesPlaintext)

  if (withBothSchemes === undefined) return
  throw new UsageError(
    `${flag}: port ${withBothSchemes.port} cannot serve both TLS and plaintext: use another port for one`,
  )
}
