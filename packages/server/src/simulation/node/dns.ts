import dns from 'node:dns'
import type { LookupAddress, LookupOptions } from 'node:dns'
import { isIP } from 'node:net'
import { machineOf } from '../os/machine.ts'
import type { Process } from '../os/process.ts'
import { refuseRealIo } from './real-io.ts'
import { redirect } from './redirect.ts'
import { systemError } from './system-error.ts'
import { setImmediateIn } from './timers.ts'

// Name resolution within a simulation. Only `localhost`, the members and the processes have names.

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

type Options = LookupOptions | number | undefined
type Callback = (error: Error | null, address?: string | LookupAddress[], family?: number) => void

/** `dns.lookup`. The option `family` is 4, 6, `IPv4` or `IPv6`, or 0 for any. */
function lookup(process: Process, host: string, options: Options, done: Callback): void {
  const { family = 0, all = false }: LookupOptions = typeof options === 'number' ? { family: options } : (options ?? {})

  setImmediateIn(process, () => {
    const found = addressesOf(process, host)
      .filter((address) => family === 0 || family === isIP(address) || family === familyOf(address))
      .map((address) => ({ address, family: isIP(address) }))

    if (found[0] === undefined) done(unknownHost(host))
    else if (all) done(null, found)
    else done(null, found[0].address, found[0].family)
  })
}

/** Simulates `dns.lookup`, and refuses the functions that would query a real name server. */
export function redirectDns(): void {
  redirect(dns, 'lookup', (process, host: string, options: Options | Callback, done: Callback) =>
    typeof options === 'function' ? lookup(process, host, {}, options) : lookup(process, host, options, done),
  )

  redirect(
    dns.promises,
    'lookup',
    async (process, host: string, options: Options) =>
      new Promise((resolve, reject) => {
        lookup(process, host, options, (error, address, family) =>
          error === null ? resolve(Array.isArray(address) ? address : { address, family }) : reject(error),
        )
      }),
  )

  const remedy = 'Use dns.lookup, which knows the simulated members and processes'
  for (const owner of [dns, dns.promises, dns.Resolver.prototype, dns.promises.Resolver.prototype]) {
    const queries = Object.getOwnPropertyNames(owner).filter((key) => /^(resolve|reverse|lookupService)/.test(key))
    for (const name of queries) redirect(owner, name, (process) => refuseRealIo(process, `dns.${name}()`, remedy))
  }
}
