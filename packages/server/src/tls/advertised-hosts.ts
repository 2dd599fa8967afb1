import { isSocketUrl, parseAddress } from '../config/addresses.ts'
import { peerUrlsOf } from '../base/identity.ts'
import type { ServerConfig } from '../config/server-config.ts'

// The hosts at which others reach this member, and which its certificates must therefore name. Each comes with the flag
// that advertises it, for error messages.

/** The hosts of the advertised https:// URLs for clients. */
export function clientHosts({ advertisedClientUrls, clientAddresses }: ServerConfig): { host: string; flag: string }[] {
  const flag = advertisedClientUrls === undefined ? '--listen-client-urls' : '--advertise-client-urls'
  const urls = advertisedClientUrls ?? clientAddresses.map(({ url }) => url)
  return urls.flatMap((url) => {
    if (isSocketUrl(url)) return []
    const { secure, host } = parseAddress(url, flag)
    return secure ? [{ host, flag }] : []
  })
}

/** The hosts of the advertised URLs for other members. */
export function peerHosts({ self }: ServerConfig): { host: string; flag: string }[] {
  const flag = '--initial-advertise-peer-urls'
  return peerUrlsOf(self).map((url) => ({ host: parseAddress(url, flag).host, flag }))
}
