import { ADDRCONFIG, lookup as askSystem, type LookupAddress } from 'node:dns'
import type { LookupFunction } from 'node:net'

/** Resolves a host name. Calls `done` asynchronously with an error or with at least one address. */
export type LookupAddresses = (
  name: string,
  done: (error: NodeJS.ErrnoException | null, addresses: readonly LookupAddress[]) => void,
) => void

/** How long a connection waits for a fresh lookup before it uses the last known addresses. */
const freshLookupWaitMs = 250

/** Maximum number of cached names. Evicting a name loses only its last known addresses. */
const namesMax = 1000

type Waiter = (error: NodeJS.ErrnoException | null) => void

interface KnownName {
  /** The result of the last successful lookup. */
  addresses: readonly LookupAddress[]
  /** Connections that wait for the lookup in flight. Undefined if there is none. */
  waiting: Set<Waiter> | undefined
}

/**
 * Resolves host names for connections, with at most one lookup in flight per name.
 *
 * The limit matters when a name server does not respond. The system's lookup (`getaddrinfo`) cannot be cancelled, so it
 * runs for 10 s or more, long after its connection was abandoned. Node.js runs only two lookups at a time. A member
 * that kept dialing a dead peer would thus fill the queue, and starve the lookups of healthy peers.
 *
 * Every connection asks for fresh addresses. A name's last known addresses are used only if the lookup is slow or
 * fails.
 */
export class NameLookup {
  private readonly ask: LookupAddresses
  private readonly names = new Map<string, KnownName>()

  constructor(ask: LookupAddresses) {
    this.ask = ask
  }

  /** Pass this as the option `lookup` of `net.connect` or `tls.connect`. */
  readonly lookup: LookupFunction = (name, options, callback) => {
    this.find(name, (error, found) => {
      const family = familyNumberOf(options.family)
      // Family 0 means either IPv4 or IPv6.
      const fitting = family === 0 ? found : found.filter((address) => address.family === family)

      const [first] = fitting
      // If the lookup has failed but earlier addresses are known, they are used and the error is ignored.
      if (first === undefined) callback(error ?? noAddress(name, family), '')
      else if (options.all === true) callback(null, [...fitting])
      else callback(null, first.address, first.family)
    })
  }

  /** Calls `done` when the lookup ends, or sooner with the last known addresses if it takes too long. */
  private find(
    name: string,
    done: (error: NodeJS.ErrnoException | null, addresses: readonly LookupAddress[]) => void,
  ): void {
    const known = this.findOrAddEntry(name)
    // Join the lookup that is in flight, or start one.
    known.waiting ??= this.startLookup(name, known)
    const { waiting } = known

    // `waiter` runs once: whichever of the lookup and the timer calls it first cancels the other.
    const waiter: Waiter = (error) => {
      clearTimeout(timer)
      waiting.delete(waiter)
      done(error, known.addresses)
    }
    const hasFallback = known.addresses.length > 0
    const timer = hasFallback ? setTimeout(() => waiter(null), freshLookupWaitMs) : undefined
    waiting.add(waiter)
  }

  /** Returns the name's entry. A missing one is created, which may evict the oldest. */
  private findOrAddEntry(name: string): KnownName {
    const known = this.names.get(name)
    if (known !== undefined) return known

    const [oldest] = this.names.keys()
    if (this.names.size >= namesMax && oldest !== undefined) this.names.delete(oldest)
    const entry: KnownName = { addresses: [], waiting: undefined }
    this.names.set(name, entry)
    return entry
  }

  /** Starts a lookup, and returns a new set for its waiters. When the lookup ends, it calls those in the set. */
  private startLookup(name: string, known: KnownName): Set<Waiter> {
    const waiting = new Set<Waiter>()
    this.ask(name, (error, addresses) => {
      known.waiting = undefined
      if (!error) known.addresses = addresses
      for (const waiter of waiting) waiter(error)
    })
    return waiting
  }
}

/** Returns 4 or 6, or 0 if either will do. */
function familyNumberOf(family: number | 'IPv4' | 'IPv6' | undefined): number {
  if (family === 'IPv4') return 4
  if (family === 'IPv6') return 6
  return family ?? 0
}

function noAddress(name: string, family: number): NodeJS.ErrnoException {
  return Object.assign(new Error(`${name} has no IPv${family} address`), { code: 'ENOTFOUND' })
}

/**
 * The same `getaddrinfo` flags as `net.connect` uses. ADDRCONFIG omits the address families that this machine has not
 * configured. On Windows, it would also omit an address that only this machine can reach.
 */
const hints = process.platform === 'win32' ? 0 : ADDRCONFIG

const shared = new NameLookup((name, done) => askSystem(name, { all: true, hints }, done))

/** The resolver that all connections of this process share. */
export const lookupName: LookupFunction = shared.lookup
