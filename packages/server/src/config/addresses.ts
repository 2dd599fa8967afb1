import { addressIn } from 'synod/internal/member'
import { UsageError } from '../base/exit.ts'

/** Where a server listens or is reached: the scheme, host and port of a URL. */
export interface Address {
  readonly host: string
  readonly port: number
  /** The connection uses TLS. */
  readonly secure: boolean
  /** The normalized form, `http://host:port`. */
  readonly url: string
  /** Whether the operator wrote the scheme. If false, the text was only `host:port`, and the scheme was assumed. */
  readonly explicit: boolean
  /** The file of a Unix domain socket. `host` is then `localhost`, and `port` is 0. */
  readonly path?: string
}

type Scheme = 'http' | 'https'

const expected = 'expected http://host:port or https://host:port, such as http://127.0.0.1:2379'

/** Reads `http://host:port`, `https://host:port`, or `host:port`. Error messages name `flag`. */
export function parseAddress(text: string, flag: string, assumed: Scheme = 'http'): Address {
  if (text === '') throw new UsageError(`${flag}: an entry is empty: ${expected}`)
  const explicit = /^https?:\/\//.test(text)
  if (!explicit && text.includes('://')) {
    throw new UsageError(`${flag}: ${text}: only http:// and https:// URLs are supported`)
  }

  const assumedScheme = explicit ? '' : `${assumed}://`
  const address = addressIn(`${assumedScheme}${text.replace(/\/$/, '')}`)
  if (address === undefined) {
    throw new UsageError(`${flag}: ${text}: ${expected}`)
  }

  const host = address.host.toLowerCase()
  const { port, secure } = address
  const hostInUrl = host.includes(':') ? `[${host}]` : host
  const url = `${secure ? 'https' : 'http'}://${hostInUrl}:${port}`
  return { host, port, secure, url, explicit }
}

/** Parses a comma-separated list of at least one address. */
export function parseAddresses(text: string, flag: string, assumed: Scheme = 'http'): readonly Address[] {
  return text.split(',').map((entry) => parseAddress(entry.trim(), flag, assumed))
}

/**
 * The longest path of a Unix domain socket on macOS. Linux allows four bytes more. Node.js 20 truncates longer ones.
 */
const socketPathBytesMax = 103

/** Whether the URL is that of a Unix domain socket. */
export function isSocketUrl(url: string): boolean {
  return /^unixs?:/.test(url)
}

/** The first of a member's client URLs that is not a Unix domain socket. Synod's commands cannot connect to those. */
export function networkAddressIn(clientUrls: readonly string[]): Address | undefined {
  const url = clientUrls.find((entry) => !isSocketUrl(entry))
  return url === undefined ? undefined : parseAddress(url, 'member list')
}

/**
 * Like `parseAddresses`, but also reads `unix://path` and, for TLS, `unixs://path`. As in etcd, `unix://name:2379` is
 * the file `name:2379` in the working directory.
 */
export function parseClientAddresses(text: string, flag: string): readonly Address[] {
  return text.split(',').map((entry) => {
    const url = entry.trim()
    if (!isSocketUrl(url)) return parseAddress(url, flag)

    const path = url.replace(/^unixs?:(\/\/)?/, '')
    if (path === '' || Buffer.byteLength(path) > socketPathBytesMax)
      throw new UsageError(
        `${flag}: ${url}: expected a path of 1 to ${socketPathBytesMax} bytes, as in unix:///run/synod.sock`,
      )
    return { host: 'localhost', port: 0, secure: url.startsWith('unixs'), url, explicit: true, path }
  })
}

/** Why an address cannot be listened on, by system error code. In a message, the text follows the address. */
export const whyUnusable: Readonly<Record<string, string>> = {
  EADDRNOTAVAIL: 'is not an address of this machine',
  EACCES: 'may not be used by this user',
  ENOTFOUND: 'has a host name that cannot be resolved',
}

/** Only processes of this machine can reach it. */
export function isLoopback({ host }: Address): boolean {
  return host === 'localhost' || host === '::1' || /^127\.\d{1,3}\.\d{1,3}\.\d{1,3}$/.test(host)
}

/** All addresses of this machine: valid for listening, not for connecting. */
export function isWildcard({ host }: Address): boolean {
  return host === '0.0.0.0' || host === '::'
}
