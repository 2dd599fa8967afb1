import { faultModels } from 'synod/internal/assembly/names'
import { UsageError } from '../base/exit.ts'
import { identify, peerUrlsOf, type FirstMember } from '../base/identity.ts'
import { parseAddress, type Address } from './addresses.ts'
import { memberWithAddresses, parseInitialCluster, peerAddressesIn, type PeerAddresses } from './peer-urls.ts'
import type { ServerConfig } from './server-config.ts'
import type { SettingChecks } from './setting-lines.ts'
import { signersIn, type SigningOptions } from './signers.ts'
import type { StartOptions } from './start-settings.ts'

// Reads `--initial-cluster` and the peer URLs. They determine the IDs of the cluster and of its initial members, and
// which of them this member is.

/** The settings that determine the initial members, and which of them this one is. */
export type InitialMemberOptions = Pick<
  StartOptions,
  'name' | 'initialCluster' | 'initialClusterToken' | 'initialAdvertisePeerUrls' | 'engine'
> &
  Pick<SigningOptions, 'signersFile'>

/**
 * Works out the cluster, this member's entry in it, and the addresses on which this member listens for its peers.
 * Errors that leave a usable result are collected in `checks`, so that one start reports as many as possible.
 */
export function resolvePeers(
  options: StartOptions,
  checks: SettingChecks,
): Pick<ServerConfig, 'peerAddress' | 'otherPeerAddresses' | 'cluster' | 'self' | 'hasDefaultPeerUrl'> {
  const { cluster, self, advertised } = resolveCluster(options)
  checks.run(() => checkAdvertisedUrls(advertised, self))

  const listening = peerAddressesIn(options.listenPeerUrls ?? peerUrlsOf(self).join(), '--listen-peer-urls')
  const [peerAddress, ...otherPeerAddresses] = listening
  const hasDefaultPeerUrl = advertised === undefined && options.initialCluster === undefined
  return { peerAddress, otherPeerAddresses, cluster, self, hasDefaultPeerUrl }
}

/** For commands that need a member's identity but do not start it. Throws a `UsageError` at the first error. */
export function resolveInitialMember(options: InitialMemberOptions): Pick<ServerConfig, 'cluster' | 'self'> {
  checkName(options.name, '--name')
  const { cluster, self, advertised } = resolveCluster(options)
  checkAdvertisedUrls(advertised, self)
  return { cluster, self }
}

/**
 * Derives the cluster from the flags, and finds this member (`self`) in it. `advertised` is the parsed
 * `--initial-advertise-peer-urls`, if that flag is given.
 */
function resolveCluster(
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
      ? [memberWithAddresses(name, advertised ?? [defaultPeerAddress()])]
      : parseInitialCluster(initialCluster)

  // With a Byzantine engine, members sign their messages, and their public keys are part of the cluster ID.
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

function defaultPeerAddress(): Address {
  return parseAddress('http://127.0.0.1:2380', 'the default peer URL')
}

/** Checks that `--initial-advertise-peer-urls` lists the same URLs as `--initial-cluster` does for this member. */
function checkAdvertisedUrls(advertised: PeerAddresses | undefined, self: FirstMember): void {
  const listed = peerUrlsOf(self)
  // A name that appears twice in --initial-cluster means one member with two URLs, but may also be a typing mistake,
  // which would silently leave the cluster with fewer members. So such a member must confirm its URLs.
  if (advertised === undefined && listed.length > 1) {
    throw new UsageError(
      `--initial-cluster: ${self.name} appears twice: if it has several peer URLs, also list them in --initial-advertise-peer-urls`,
    )
  }
  if (advertised === undefined) return

  // `listed` is sorted too, so the order does not matter.
  const urls = advertised.map(({ url }) => url)
  const advertisedText = urls.toSorted().join()
  if (advertisedText === listed.join()) return

  const pairs = listed.map((url) => `${self.name}=${url}`).join()
  throw new UsageError(
    `--initial-advertise-peer-urls is ${advertisedText}, but --initial-cluster says ${pairs}: they must be equal`,
  )
}

/** Checks a member's name, which is used in `--initial-cluster` and, with a suffix, as a file name. */
export function checkName(name: string, flag: string): void {
  if (/^[^\s=,/\\]{1,200}$/.test(name) && !name.startsWith('.')) return
  throw new UsageError(
    `${flag}: ${JSON.stringify(name)}: expected 1 to 200 characters without spaces, =, commas or slashes, not beginning with a dot`,
  )
}
