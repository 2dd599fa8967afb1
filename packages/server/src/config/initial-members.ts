import { faultModels } from 'synod/internal/assembly/names'
import { assert } from 'synod/internal/core'
import { UsageError } from '../base/exit.ts'
import { identify, peerUrlsOf, type FirstMember } from '../base/identity.ts'
import { isWildcard, parseAddress, parseAddresses, type Address } from './addresses.ts'
import type { ServerConfig } from './server-config.ts'
import type { SettingChecks } from './setting-lines.ts'
import { signersIn, type SigningOptions } from './signers.ts'
import type { StartOptions } from './start-settings.ts'
import type { TlsSettings } from './tls-settings.ts'
import { checkPeerTls } from './url-security.ts'

// Reads `--initial-cluster` and the peer URLs. They determine the IDs of the cluster and of its initial members, and
// which of them this member is.

/** The settings that determine the initial members, and which of them this one is. */
export type InitialMemberOptions = Pick<
  StartOptions,
  'name' | 'initialCluster' | 'initialClusterToken' | 'initialAdvertisePeerUrls' | 'engine'
> &
  Pick<SigningOptions, 'signersFile'>

type PeerAddresses = readonly [Address, ...Address[]]
type InitialMember = Omit<FirstMember, 'id' | 'node'>

/**
 * Resolves the cluster and this member's peer addresses. `peerPort.tls` is undefined if the port has no certificate.
 * `peerPort` itself is undefined if its TLS flags have an error, and the checks that depend on them are then skipped.
 */
export function resolvePeers(
  options: StartOptions,
  peerPort: { readonly tls: TlsSettings | undefined } | undefined,
  warnings: string[],
  checks: SettingChecks,
): Pick<ServerConfig, 'peerAddress' | 'otherPeerAddresses' | 'cluster' | 'self' | 'hasDefaultPeerUrl'> {
  const { cluster, self, advertised } = resolveInitialMembers(options)
  checks.run(() => mustAgree(advertised, self))

  const listening = peerAddressesIn(options.listenPeerUrls ?? peerUrlsOf(self).join(), '--listen-peer-urls')
  if (peerPort !== undefined) checks.run(() => checkPeerTls(options, peerPort.tls, listening, cluster, self, warnings))

  const [peerAddress, ...otherPeerAddresses] = listening
  const hasDefaultPeerUrl = advertised === undefined && options.initialCluster === undefined
  return { peerAddress, otherPeerAddresses, cluster, self, hasDefaultPeerUrl }
}

/** Validates and resolves the member's identity without starting it. */
export function resolveInitialMember(options: InitialMemberOptions): Pick<ServerConfig, 'cluster' | 'self'> {
  checkName(options.name, '--name')
  const { cluster, self, advertised } = resolveInitialMembers(options)
  mustAgree(advertised, self)
  return { cluster, self }
}

function resolveInitialMembers(
  options: InitialMemberOptions,
): Pick<ServerConfig, 'cluster' | 'self'> & { readonly advertised: PeerAddresses | undefined } {
  const { name, initialCluster } = options
  const advertised =
    options.initialAdvertisePeerUrls === undefined
      ? undefined
      : peerAddressesIn(options.initialAdvertisePeerUrls, '--initial-advertise-peer-urls')

  // Without --initial-cluster, this member is the only one.
  const members =
    initialCluster === undefined
      ? [initialMember(name, advertised ?? [parseAddress('http://127.0.0.1:2380', '')])]
      : parseInitialCluster(initialCluster)

  const { engine, signersFile } = options
  const signers = faultModels[engine].isByzantine && signersFile !== undefined ? signersIn(signersFile) : undefined
  const cluster = identify(members, options.initialClusterToken, engine, signers)

  const self = cluster.members.find((member) => member.name === name)
  if (self === undefined) {
    throw new UsageError(
      `--initial-cluster does not contain --name ${name}: it names ${members.map((member) => member.name).join(', ')}`,
    )
  }
  return { cluster, self, advertised }
}

/** Checks that `--initial-advertise-peer-urls` lists the same URLs as `--initial-cluster` does for this member. */
function mustAgree(advertised: PeerAddresses | undefined, self: FirstMember): void {
  const listed = peerUrlsOf(self)
  // A member with several URLs must confirm them. Otherwise a name that was repeated by mistake would silently leave
  // the cluster with fewer members.
  if (advertised === undefined && listed.length > 1) {
    throw new UsageError(
      `--initial-cluster: ${self.name} appears twice: if it has several peer URLs, also list them in --initial-advertise-peer-urls`,
    )
  }
  if (advertised === undefined) return

  const urls = advertised.map(({ url }) => url)
  const advertisedText = urls.toSorted().join()
  if (advertisedText === listed.join()) return

  const pairs = listed.map((url) => `${self.name}=${url}`).join()
  throw new UsageError(
    `--initial-advertise-peer-urls is ${advertisedText}, but --initial-cluster says ${pairs}: they must be equal`,
  )
}

function peerAddressesIn(text: string, flag: string): PeerAddresses {
  const [first, ...others] = parseAddresses(text, flag)
  assert(first !== undefined, 'a list has at least one address')
  mustBeDistinct([first, ...others], flag)

  if (others.every(({ secure }) => secure === first.secure)) return [first, ...others]
  throw new UsageError(`${flag}: ${text}: the peer URLs of one member must use the same scheme`)
}

function mustBeDistinct(addresses: readonly Pick<Address, 'url'>[], flag: string): void {
  const repeated = addresses.find(({ url }, i) => addresses.findIndex((other) => other.url === url) < i)
  if (repeated !== undefined) throw new UsageError(`${flag}: ${repeated.url} appears twice`)
}

/** Sorts the URLs, so that members which list them in different orders compute the same IDs and membership. */
function initialMember(name: string, addresses: PeerAddresses): InitialMember {
  const [peerUrl = '', ...otherPeerUrls] = addresses.map(({ url }) => url).toSorted()
  return otherPeerUrls.length === 0 ? { name, peerUrl } : { name, peerUrl, otherPeerUrls }
}

/** Parses `a=http://host:2380,b=…`. A member with several peer URLs is named once for each. */
function parseInitialCluster(text: string): InitialMember[] {
  const pairs = text.split(',').map((part) => {
    const at = part.indexOf('=')
    if (at <= 0 || part.slice(at + 1).trim() === '')
      throw new UsageError(
        `--initial-cluster: ${JSON.stringify(part)}: expected name=http://host:port or name=https://host:port, separated by commas`,
      )

    const address = parseAddress(part.slice(at + 1).trim(), '--initial-cluster')
    checkReachable(address, '--initial-cluster')
    return { name: part.slice(0, at).trim(), url: address.url }
  })

  mustBeDistinct(pairs, '--initial-cluster')
  const names = new Set(pairs.map(({ name }) => name))
  return [...names].map((name) => {
    const urls = pairs.filter((pair) => pair.name === name).map(({ url }) => url)
    return initialMember(name, peerAddressesIn(urls.join(), '--initial-cluster'))
  })
}

/** Checks a member's name, which is used in `--initial-cluster` and, with a suffix, as a file name. */
export function checkName(name: string, flag: string): void {
  if (/^[^\s=,/\\]{1,200}$/.test(name) && !name.startsWith('.')) return
  throw new UsageError(
    `${flag}: ${JSON.stringify(name)}: expected 1 to 200 characters without spaces, =, commas or slashes, not beginning with a dot`,
  )
}

/** Checks an address to which the other members connect. */
export function checkReachable(address: Address, flag: string): void {
  if (address.port !== 0 && !isWildcard(address)) return
  throw new UsageError(`${flag}: ${address.url}: expected an address and port that the other members can connect to`)
}
