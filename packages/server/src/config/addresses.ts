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

const expectedForm = 'expected http://host:port or https://host:port, such as http://127.0.0.1:2379'

/**
 * Parses `http://host:port`, `https://host:port`, or a bare `host:port`, which gets `defaultScheme`. `flag` is the flag
 * that the text came from, for error messages.
 */
export function parseAddress(text: string, flag: string, defaultScheme: Scheme = 'http'): Address {
  if (text === '') throw new UsageError(`${flag}: an entry is empty: ${expectedForm}`)

  const explicit = /^https?:\/\//.test(text)
  if (!explicit && text.includes('://')) {
    throw new UsageError(`${flag}: ${text}: only http:// and https:// URLs are supported`)
  }

  const addedScheme = explicit ? '' : `${defaultScheme}://`
  const withoutTrailingSlash = text.replace(/\/$/, '')
  const address = addressIn(`${addedScheme}${withoutTrailingSlash}`)
  if (address === undefined) throw new UsageError(`${flag}: ${text}: ${expectedForm}`)

  const host = address.host.toLowerCase()
  const { port, secure } = address
  // A host with a colon is an IPv6 address, which a URL puts in brackets.
  const hostInUrl = host.includes(':') ? `[${host}]` : host
  const url = `${secure ? 'https' : 'http'}://${hostInUrl}:${port}`
  return { host, port, secure, url, explicit }
}

/** Parses a comma-separated list of at least one address. */
export function parseAddresses(text: string, flag: string, defaultScheme: Scheme = 'http'): readonly Address[] {
  return text.split(',').map((entry) => parseAddress(entry.trim(), flag, defaultScheme))
}

/**
 * The longest allowed path of a Unix domain socket. This is the limit of macOS; Linux allows four bytes more. We check
 * the length ourselves, because Node.js 20 silently truncates a path that is too long.
 */
const socketPathBytesMax = 103

/** Whether the URL is that of a Unix domain socket. */
export function isSocketUrl(url: string): boolean {
  return /^unixs?:/.test(url)
}

/**
 * Picks the address at which a command can reach a member, from the client URLs that the cluster's member list has for
 * it. Unix domain sockets are skipped, because Synod's commands cannot connect to them.
 */
export function networkAddressIn(clientUrls: readonly string[]): Address | undefined {
  const url = clientUrls.find((entry) => !isSocketUrl(entry))
  // The URL came from no flag, so an error message names the member list as its source.
  return url === undefined ? undefined : parseAddress(url, 'member list')
}

/**
 * Like `parseAddresses`, but also reads `unix://path` and, for TLS, `unixs://path`. As in etcd, `unix://name:2379` is
 * the file `name:2379` in the working directory.
 */
export function parseClientAddresses(text: string, flag: string): readonly Address[] {
  return text.split(',').map((entry) => {
    const url = entry.trim()
    return isSocketUrl(url) ? parseSocketAddress(url, flag) : parseAddress(url, flag)
  })
}

function parseSocketAddress(url: string, flag: string): Address {
  const path = url.replace(/^unixs?:(\/\/)?/, '')
  if (path === '' || Buffer.byteLength(path) > socketPathBytesMax) {
    throw new UsageError(
      `${flag}: ${url}: expected a path of 1 to ${socketPathBytesMax} bytes, as in unix:///run/synod.sock`,
    )
  }
  return { host: 'localhost', port: 0, secure: url.startsWith('unixs'), url, explicit: true, path }
}

/** Why an address cannot be listened on, by system error code. In a message, the text follows the address. */
export const whyUnusable: Readonly<Record<string, string>> = {
  EADDRNOTAVAIL: 'is not an address of this machine',
  EACCES: 'may not be used by this user',
  ENOTFOUND: 'has a host name that cannot be resolved',
}

/** Whether only processes on this machine can reach the address. */
export function isLoopback({ host }: Address): boolean {
  return host === 'localhost' || host === '::1' || /^127\.\d{1,3}\.\d{1,3}\.\d{1,3}$/.test(host)
}

/** Whether the host stands for all addresses of this machine. One can listen on such a host, but not connect to it. */
export function isWildcard({ host }: Address): boolean {
  return host === '0.0.0.0' || host === '::'
}
