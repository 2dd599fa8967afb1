import { addressIn } from 'synod/internal/member'
import { defaultEngine } from 'synod/internal/assembly/names'
import type { Member } from '../../proto/message-types.ts'
import { isLoopback, isWildcard, parseAddress } from '../../config/addresses.ts'
import type { Address } from '../../config/addresses.ts'
import { asArgument, clientPortFlags, peerPortFlags, signingFlags } from '../../config/certificate-flags.ts'
import { hexadecimal } from '../../base/identity.ts'
import { invocation, quoted } from '../../base/shell.ts'

const portMax = 65_535
const firstUnprivilegedPort = 1024
const defaultClientPort = 2379

/** An empty directory name makes the certificate paths relative to the directory in which the member is started. */
const startDirectory = ''

/** How to start an added member, and where clients will reach it. */
export interface AddedMemberCommand {
  readonly command: string
  readonly clientUrl: string
  /** The lines that differ from another member's configuration file. */
  readonly configLines: readonly string[]
}

/**
 * Builds the start command that `synod member add` prints. It works unchanged even if all `members` are on one machine.
 *
 * `name` and `peer` are the new member's name and peer address. `engine` is empty if the cluster runs etcd.
 * `keysDirectory` holds the signing keys, and is given only for an engine that signs its messages.
 */
export function addedMemberCommand(
  name: string,
  peer: Address,
  members: readonly Member[],
  engine: string,
  keysDirectory?: string,
): AddedMemberCommand {
  const clientUrl = clientUrlBeside(peer, members)
  const initialCluster = [...seedPeers(name, peer, members), `${name}=${peer.url}`].join(',')

  const flags = [`--name=${name}`, '--initial-cluster-state=existing']
  if (engine !== '' && engine !== defaultEngine) flags.push(`--engine=${engine}`)
  flags.push(`--initial-cluster=${initialCluster}`, `--initial-advertise-peer-urls=${peer.url}`)
  if (keysDirectory !== undefined) flags.push(...signingFlags(keysDirectory).map(asArgument))
  flags.push(`--listen-client-urls=${clientUrl}`)
  if (clientUrl.startsWith('https:')) flags.push(...clientPortFlags(startDirectory).map(asArgument))
  if (peer.secure) flags.push(...peerPortFlags(startDirectory).map(asArgument))
  else if (!isLoopback(peer)) flags.push('--insecure-peers')

  const configLines = [
    `name: ${JSON.stringify(name)}`,
    'initial-cluster-state: existing',
    `initial-cluster: ${initialCluster}`,
    `initial-advertise-peer-urls: ${peer.url}`,
    `listen-client-urls: ${clientUrl}`,
  ]
  return { command: `${invocation()} start ${flags.map(quoted).join(' ')}`, clientUrl, configLines }
}

/**
 * Lists the existing members as `name=url` entries for `--initial-cluster`. The new member learns the membership from
 * any of them. Names must not repeat, so a member whose name is missing or taken is listed by its ID.
 */
function seedPeers(name: string, peer: Address, members: readonly Member[]): string[] {
  const names = new Set([name])
  return members.flatMap((member) => {
    const [address] = member.peerUrls.flatMap((url) => reachableAddress(url) ?? [])
    if (address === undefined || address.url === peer.url) return []

    const label = member.name === '' || names.has(member.name) ? hexadecimal(member.id) : member.name
    names.add(label)
    return `${label}=${address.url}`
  })
}

/** Returns undefined if the URL has no host and port, or has a wildcard host such as 0.0.0.0. */
function reachableAddress(url: string): Address | undefined {
  if (addressIn(url) === undefined) return undefined
  const address = parseAddress(url, 'member list')
  return isWildcard(address) ? undefined : address
}

/**
 * Chooses the new member's client URL, on the host of its peer URL. On a host of its own, the member gets the client
 * port that the others have. On a shared host, it gets the next free port after its peer port.
 */
function clientUrlBeside(peer: Address, members: readonly Member[]): string {
  const urls = members.flatMap(({ peerUrls, clientUrls }) => [...peerUrls, ...clientUrls])
  const isOnPeersHost = (other: Address): boolean => other.host === peer.host || (isLoopback(other) && isLoopback(peer))
  const addresses = urls.flatMap((url) => reachableAddress(url) ?? [])
  const isHostShared = addresses.some((other) => other.url !== peer.url && isOnPeersHost(other))

  // If the other members disagree on the client port, fall back to the default.
  const clientPorts = new Set(members.flatMap(({ clientUrls: [url = ''] }) => addressIn(url)?.port ?? []))
  const [commonPort = defaultClientPort] = clientPorts.size === 1 ? clientPorts : []

  const portsOnHost = isHostShared ? urls.map((url) => addressIn(url)?.port) : []
  const taken = new Set([peer.port, ...portsOnHost])
  let port = isHostShared ? peer.port : commonPort
  while (taken.has(port)) port = port === portMax ? firstUnprivilegedPort : port + 1

  // Use the scheme of the other members' client URLs, or else the peer scheme.
  const knownClientUrls = members.flatMap(({ clientUrls }) => clientUrls)
  const secure = knownClientUrls.length === 0 ? peer.secure : knownClientUrls.some((url) => url.startsWith('https:'))
  return peer.url.replace(/^https?/, secure ? 'https' : 'http').replace(/:\d+$/, `:${port}`)
}
