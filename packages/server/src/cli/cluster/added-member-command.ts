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
  const clientUrl = chooseClientUrl(peer, members)
  const initialCluster = [...existingMemberEntries(name, peer, members), `${name}=${peer.url}`].join(',')

  const flags = [`--name=${name}`, '--initial-cluster-state=existing']
  if (engine !== '' && engine !== defaultEngine) flags.push(`--engine=${engine}`)
  flags.push(`--initial-cluster=${initialCluster}`, `--initial-advertise-peer-urls=${peer.url}`)
  if (keysDirectory !== undefined) flags.push(...signingFlags(keysDirectory).map(asArgument))
  flags.push(`--listen-client-urls=${clientUrl}`)

  // The client port and the peer port each need certificates if they use TLS. A member refuses to talk to its peers in
  // plaintext over a real network, unless it is told to.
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
function existingMemberEntries(name: string, peer: Address, members: readonly Member[]): string[] {
  const names = new Set([name])
  return members.flatMap((member) => {
    const [address] = member.peerUrls.flatMap((url) => reachableAddress(url) ?? [])
    // `members` already includes the new member, whose entry the caller adds.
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

/** Chooses the new member's client URL. It has the host of the peer URL. */
function chooseClientUrl(peer: Address, members: readonly Member[]): string {
  const port = chooseClientPort(peer, members)

  // Use TLS if the other members do for their clients. If none has published a client URL, go by the peer URL.
  const knownClientUrls = members.flatMap(({ clientUrls }) => clientUrls)
  const secure = knownClientUrls.length === 0 ? peer.secure : knownClientUrls.some((url) => url.startsWith('https:'))
  return peer.url.replace(/^https?/, secure ? 'https' : 'http').replace(/:\d+$/, `:${port}`)
}

/**
 * On a host of its own, the member gets the client port that the others have. On a host that it shares with other
 * members, it gets the next port after its peer port that no member uses.
 */
function chooseClientPort(peer: Address, members: readonly Member[]): number {
  const urls = members.flatMap(({ peerUrls, clientUrls }) => [...peerUrls, ...clientUrls])
  const addresses = urls.flatMap((url) => reachableAddress(url) ?? [])
  // `members` already includes the new member, so its own peer URL does not count.
  const isHostShared = addresses.some((other) => other.url !== peer.url && isSameHost(other, peer))
  if (!isHostShared) return firstFreePort(usualClientPort(members), [peer.port])

  const usedPorts = urls.flatMap((url) => addressIn(url)?.port ?? [])
  return firstFreePort(peer.port, [peer.port, ...usedPorts])
}

function isSameHost(a: Address, b: Address): boolean {
  return a.host === b.host || (isLoopback(a) && isLoopback(b))
}

/** The client port that all members have in common, or the default port if there is no such port. */
function usualClientPort(members: readonly Member[]): number {
  const ports = new Set(members.flatMap(({ clientUrls: [firstUrl = ''] }) => addressIn(firstUrl)?.port ?? []))
  const [port] = ports
  return port !== undefined && ports.size === 1 ? port : defaultClientPort
}

/** Counts up from `start`, and wraps around after the highest port. */
function firstFreePort(start: number, taken: readonly number[]): number {
  let port = start
  while (taken.includes(port)) port = port === portMax ? firstUnprivilegedPort : port + 1
  return port
}
