import { addressIn } from 'synod/internal/member'
import { defaultEngine } from 'synod/internal/assembly/names'
import type { Member } from '../../proto/message-types.ts'
import { isLoopback, isWildcard, parseAddress } from '../../config/addresses.ts'
import type { Address } from '../../config/addresses.ts'
import { asArgument, clientPortFlags, peerPortFlags, signingFlags } from '../../config/certificate-flags.ts'
import { hexadecimal } from '../../base/identity.ts'
import { invocation, quoted } from '../../base/shell.ts'

const portMax = 65_535
const defaultClientPort = 2379

/** Certificate paths are relative to the directory in which the member is started. */
const startDirectory = ''

/** How to start an added member, and where clients will reach it. */
export interface AddedMemberCommand {
  readonly command: string
  readonly clientUrl: string
  /** The lines that differ from another member's configuration file. */
  readonly configLines: readonly string[]
}

/**
 * Builds the command that starts an added member. It works unchanged even if all `members` are on one machine. `peer`
 * is the new member's peer address; it learns the membership from any running member. `engine` is empty if the cluster
 * is not Synod. `keys` is the directory with the signing keys.
 */
export function addedMemberCommand(
  name: string,
  peer: Address,
  members: readonly Member[],
  engine: string,
  keys?: string,
): AddedMemberCommand {
  const clientUrl = clientUrlBeside(peer, members)
  const initialCluster = [...introducers(name, peer, members), `${name}=${peer.url}`].join(',')
  const flags = [
    `--name=${name}`,
    '--initial-cluster-state=existing',
    ...(engine === '' || engine === defaultEngine ? [] : [`--engine=${engine}`]),
    `--initial-cluster=${initialCluster}`,
    `--initial-advertise-peer-urls=${peer.url}`,
    ...(keys === undefined ? [] : signingFlags(keys).map(asArgument)),
    `--listen-client-urls=${clientUrl}`,
    ...(clientUrl.startsWith('https:') ? clientPortFlags(startDirectory).map(asArgument) : []),
    ...(peer.secure ? peerPortFlags(startDirectory).map(asArgument) : isLoopback(peer) ? [] : ['--insecure-peers']),
  ]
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
 * Lists the seed peers, with one address each. A member without a unique name is listed by its ID, because names must
 * not repeat.
 */
function introducers(name: string, peer: Address, members: readonly Member[]): string[] {
  const names = new Set([name])
  return members.flatMap((member) => {
    const [address] = member.peerUrls.flatMap((url) => reachable(url) ?? [])
    if (address === undefined || address.url === peer.url) return []
    const known = member.name === '' || names.has(member.name) ? hexadecimal(member.id) : member.name
    names.add(known)
    return `${known}=${address.url}`
  })
}

function reachable(url: string): Address | undefined {
  if (addressIn(url) === undefined) return undefined
  const address = parseAddress(url, 'member list')
  return isWildcard(address) ? undefined : address
}

/**
 * Uses the peer URL's host. On a host of its own, the member gets the client port that the others have. On a shared
 * host, it gets the next free port after its peer port.
 */
function clientUrlBeside(peer: Address, members: readonly Member[]): string {
  const urls = members.flatMap(({ peerUrls, clientUrls }) => [...peerUrls, ...clientUrls])
  const isShared = urls
    .flatMap((url) => reachable(url) ?? [])
    .some((one) => one.url !== peer.url && (one.host === peer.host || (isLoopback(one) && isLoopback(peer))))
  const usual = new Set(members.flatMap(({ clientUrls: [url = ''] }) => addressIn(url)?.port ?? []))
  const [common = defaultClientPort] = usual.size === 1 ? usual : []
  const taken = new Set([peer.port, ...(isShared ? urls.map((url) => addressIn(url)?.port) : [])])
  let port = isShared ? peer.port : common
  while (taken.has(port)) port = port === portMax ? 1024 : port + 1
  // Use the scheme of the other members' client URLs, or else the peer scheme.
  const known = members.flatMap(({ clientUrls }) => clientUrls)
  const secure = known.length === 0 ? peer.secure : known.some((url) => url.startsWith('https:'))
  return peer.url.replace(/^https?/, secure ? 'https' : 'http').replace(/:\d+$/, `:${port}`)
}
