import { readSwitch } from '../core/index.ts'
import { addressIn, type Address } from '../member/membership/contact.ts'
import { certificatesIn, type MemberTls, type TlsFiles } from './member-tls.ts'

/** The addresses of a group of members, and how their connections are secured. */
export interface AddressOptions {
  /** The name of this process. It must be a key of `members`. */
  readonly node: string
  /** The address of every member by name, as `host:port`. */
  readonly members: Readonly<Record<string, string>>
  /** The address to listen on, such as `0.0.0.0:7001`. Default: this member's address in `members`. */
  readonly listen?: string
  /** Enables mTLS between members. Required if any address is not a loopback address, unless `insecure` is set. */
  readonly tls?: MemberTls
  /** Like `tls`, but with the paths of the files, which are reloaded when they change. */
  readonly tlsFiles?: TlsFiles
  /**
   * Allows addresses other than loopback without `tls`. Any process that can reach a member can then change all data.
   * Default: false.
   */
  readonly insecure?: boolean
}

/** The result of `checkAddresses`. */
export interface Addresses {
  /** Each member's URL by its name: http://host:port, or https://host:port. */
  readonly urls: Readonly<Record<string, string>>
  readonly listen: Address
}

/** Whether the caller's options have a `secret`, could have one, or cannot have one. */
type SecretUse = 'given' | 'absent' | 'unsupported'

/** Checks and parses the addresses in the options. Throws a `TypeError` that says what to change. */
export function checkAddresses(options: AddressOptions, secret: SecretUse = 'unsupported'): Addresses {
  const { node, members } = options
  const insecure = readSwitch('insecure', options.insecure)
  const usesTls = certificatesIn(options) !== undefined || secret === 'given'
  if (!Object.hasOwn(members, node))
    throw new TypeError(`node: ${node} is not one of the members (${Object.keys(members).join(', ')})`)

  const scheme = usesTls ? 'https' : 'http'
  const urls = Object.fromEntries(Object.entries(members).map(([name, address]) => [name, `${scheme}://${address}`]))
  const addresses = Object.entries(urls).map(([name, url]) => addressOf(`members.${name}`, url))
  const hasDuplicate = new Set(Object.values(urls)).size < addresses.length
  if (hasDuplicate) throw new TypeError('members: two members have the same address')

  const listen = addressOf('listen', `${scheme}://${options.listen ?? members[node] ?? ''}`)
  if (!usesTls && !insecure) requireLoopback([listen, ...addresses], secret)
  return { urls, listen }
}

/** Without TLS, whoever can connect is trusted as a member. By default, that must be a process on this machine. */
function requireLoopback(addresses: readonly Address[], secret: SecretUse): void {
  const exposed = addresses.find(({ host }) => !isLoopback(host))
  if (exposed === undefined) return

  const secretAdvice = secret === 'absent' ? 'a `secret`, or ' : ''
  throw new TypeError(
    `${exposed.host}:${exposed.port} is not a loopback address: give the members ${secretAdvice}certificates with \`tls\`, ` +
      'or set `insecure: true` in a network that you trust',
  )
}

/** Parses a URL that was built from the option named `option`. The error quotes the value as the user wrote it. */
export function addressOf(option: string, url: string): Address {
  const address = addressIn(url)
  if (address === undefined || address.port === 0)
    throw new TypeError(`${option}: ${url.replace(/^https?:\/\//, '')} is not host:port`)
  return address
}

/** Whether only processes on this machine can reach the host. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || /^127\.\d{1,3}\.\d{1,3}\.\d{1,3}$/.test(host)
}
