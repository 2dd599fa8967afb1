import dns from 'node:dns'
import type { LookupAddress, LookupOptions } from 'node:dns'
import { isIP } from 'node:net'
import { machineOf } from '../../os/machine.ts'
import type { Process } from '../../os/process.ts'
import { refuseRealIo } from '../real-io.ts'
import { redirect } from '../redirect.ts'
import { systemError } from '../system-error.ts'
import { setImmediateIn } from '../timers.ts'

// Host names and addresses in a simulation. There is no name server. The only names are `localhost` and the names of
// the simulated machines, each of which runs one cluster member or one process of the test.

/** Resolves a host name to its addresses. An IP address resolves to itself, and an unknown name to an empty list. */
export function addressesOf(process: Process, host: string): string[] {
  const name = host.toLowerCase().replace(/\.$/, '')
  if (name === 'localhost') return ['127.0.0.1', '::1']

  const machine = machineOf(process).site.machines.get(name)
  if (machine !== undefined) return [machine.address]

  const isIpAddress = isIP(host) !== 0
  return isIpAddress ? [host] : []
}

export function isLoopback(address: string): boolean {
  return address.startsWith('127.') || address === '::1'
}

export function isWildcard(address: string): boolean {
  return address === '0.0.0.0' || address === '::'
}

export function familyOf(address: string): 'IPv4' | 'IPv6' {
  return address.includes(':') ? 'IPv6' : 'IPv4'
}

export function unknownHost(hostname: string): Error {
  return systemError('getaddrinfo', 'ENOTFOUND', ` ${hostname}`, { hostname })
}

/** The options of `dns.lookup`. A plain number is short for `{ family }`. */
type Options = LookupOptions | number | undefined
type Callback = (error: Error | null, address?: string | LookupAddress[], family?: number) => void

/** The caller may ask for a family by its number (4 or 6) or its name (`IPv4` or `IPv6`). 0 accepts both families. */
function hasFamily(address: string, family: LookupOptions['family']): boolean {
  return family === 0 || family === isIP(address) || family === familyOf(address)
}

/** What `dns.lookup` does in a simulated process. As in Node.js, the callback is always called later. */
function lookup(process: Process, host: string, options: Options, done: Callback): void {
  const { family = 0, all = false }: LookupOptions = typeof options === 'number' ? { family: options } : (options ?? {})

  setImmediateIn(process, () => {
    const matches = addressesOf(process, host)
      .filter((address) => hasFamily(address, family))
      .map((address) => ({ address, family: isIP(address) }))
    const [first] = matches

    if (first === undefined) done(unknownHost(host))
    else if (all) done(null, matches)
    else done(null, first.address, first.family)
  })
}

/** The promise form of `lookup`. */
async function lookupAsPromise(process: Process, host: string, options: Options): Promise<unknown> {
  return new Promise((resolve, reject) => {
    lookup(process, host, options, (error, addressOrList, family) => {
      if (error !== null) reject(error)
      else if (Array.isArray(addressOrList)) resolve(addressOrList)
      else resolve({ address: addressOrList, family })
    })
  })
}

/**
 * Makes `node:dns` use the simulated names. `redirect` affects only calls from a simulated process, and passes that
 * process before the call's own arguments.
 */
export function redirectDns(): void {
  redirect(dns, 'lookup', (process, host: string, optionsOrCallback: Options | Callback, done: Callback) => {
    if (typeof optionsOrCallback === 'function') lookup(process, host, {}, optionsOrCallback)
    else lookup(process, host, optionsOrCallback, done)
  })
  redirect(dns.promises, 'lookup', lookupAsPromise)

  refuseNameServerQueries()
}

/** `resolve4`, `reverse` and the like would ask a real name server, so calling one of them fails the simulation. */
function refuseNameServerQueries(): void {
  const remedy = 'Use dns.lookup, which knows the simulated members and processes'
  for (const owner of [dns, dns.promises, dns.Resolver.prototype, dns.promises.Resolver.prototype]) {
    const queries = Object.getOwnPropertyNames(owner).filter((key) => /^(resolve|reverse|lookupService)/.test(key))
    for (const name of queries) redirect(owner, name, (process) => refuseRealIo(process, `dns.${name}()`, remedy))
  }
}
