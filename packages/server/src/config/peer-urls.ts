import { assert } from 'synod/internal/core'
import { UsageError } from '../base/exit.ts'
import type { FirstMember } from '../base/identity.ts'
import { isWildcard, parseAddress, parseAddresses, type Address } from './addresses.ts'

// Parses the flags that list peer URLs, which are the addresses at which the members reach each other.

/** The peer addresses of one member. There is at least one. */
export type PeerAddresses = readonly [Address, ...Address[]]
/** An initial member as the flags describe it, before its ID has been derived. */
type UnidentifiedMember = Omit<FirstMember, 'id' | 'node'>

/** Parses one member's peer URLs, which must differ from each other and have the same scheme. */
export function peerAddressesIn(text: string, flag: string): PeerAddresses {
  const [first, ...others] = parseAddresses(text, flag)
  assert(first !== undefined, 'a list has at least one address')
  mustBeDistinct([first, ...others], flag)

  if (others.every(({ secure }) => secure === first.secure)) return [first, ...others]
  throw new UsageError(`${flag}: ${text}: the peer URLs of one member must use the same scheme`)
}

function mustBeDistinct(addresses: readonly Pick<Address, 'url'>[], flag: string): void {
  const seen = new Set<string>()
  for (const { url } of addresses) {
    if (seen.has(url)) throw new UsageError(`${flag}: ${url} appears twice`)
    seen.add(url)
  }
}

/** Sorts the URLs, so that members which list them in different orders compute the same IDs and membership. */
export function memberWithAddresses(name: string, addresses: PeerAddresses): UnidentifiedMember {
  const [peerUrl = '', ...otherPeerUrls] = addresses.map(({ url }) => url).toSorted()
  return otherPeerUrls.length === 0 ? { name, peerUrl } : { name, peerUrl, otherPeerUrls }
}

/** Parses `a=http://host:2380,b=…`. A member with several peer URLs is named once for each. */
export function parseInitialCluster(text: string): UnidentifiedMember[] {
  const pairs = text.split(',').map((part) => {
    const equals = part.indexOf('=')
    const hasName = equals > 0
    const urlText = part.slice(equals + 1).trim()
    if (!hasName || urlText === '')
      throw new UsageError(
        `--initial-cluster: ${JSON.stringify(part)}: expected name=http://host:port or name=https://host:port, separated by commas`,
      )

    const address = parseAddress(urlText, '--initial-cluster')
    checkReachable(address, '--initial-cluster')
    return { name: part.slice(0, equals).trim(), url: address.url }
  })

  mustBeDistinct(pairs, '--initial-cluster')
  const names = new Set(pairs.map(({ name }) => name))
  return [...names].map((name) => {
    const urls = pairs.filter((pair) => pair.name === name).map(({ url }) => url)
    return memberWithAddresses(name, peerAddressesIn(urls.join(), '--initial-cluster'))
  })
}

/** Checks an address to which the other members connect. */
export function checkReachable(address: Address, flag: string): void {
  if (address.port !== 0 && !isWildcard(address)) return
  throw new UsageError(`${flag}: ${address.url}: expected an address and port that the other members can connect to`)
}
