import { machineOf } from '../../os/machine.ts'
import type { Machine } from '../../os/machine.ts'
import { addressesOf, isLoopback, isWildcard, unknownHost } from './dns.ts'
import { covers, listenersAt } from './listener.ts'
import type { Socket } from './socket.ts'
import { systemError } from '../system-error.ts'

// A client opens a TCP connection by sending a SYN packet. If there is no response, Linux sends it again after 1 s,
// then after 2 s, 4 s and so on. It gives up after the pause of 64 s.
const firstSynPauseMs = 1000
const lastSynPauseMs = 64_000

/** How long Linux looks for an address on its local network before it reports the host as unreachable. */
const arpMs = 3000
/** If a failed lookup of a host took no time, a program that retries at once would stop the clock for good. */
const failedLookupMs = 1

/** Where a socket connects to. */
interface Destination {
  /** As the program has given it. */
  readonly host: string
  readonly port: number
  /** All addresses of the host. `localhost` has one for IPv4 and one for IPv6, and a server may listen on either. */
  readonly addresses: readonly string[]
  /** The first of them. */
  readonly address: string
}

/** Resolves the host, and performs the TCP handshake. The socket then emits `connect` or `error`. */
export function dial(socket: Socket, host: string, port: number): void {
  const { process } = socket

  // As on Linux, connecting to a wildcard address such as 0.0.0.0 reaches the caller's own machine.
  const addresses = addressesOf(process, isWildcard(host) ? 'localhost' : host)
  const [address] = addresses
  if (address === undefined) {
    process.post(() => socket.destroy(unknownHost(host)), failedLookupMs)
    return
  }

  const destination = { host, port, addresses, address }
  const from = machineOf(process)
  const to = isLoopback(address)
    ? from
    : [...from.site.machines.values()].find((machine) => machine.address === address)
  if (to === undefined) fail(socket, destination, 'EHOSTUNREACH', 'only members and processes can be reached', arpMs)
  else sendSyns(socket, destination, to)
}

/** Sends SYNs to the machine `to`, until one and its response get through, or the connection times out. */
function sendSyns(socket: Socket, destination: Destination, to: Machine): void {
  const from = machineOf(socket.process)
  const { network } = from.site
  const outbound = { from, to, opener: from }
  const inbound = { from: to, to: from, opener: from }

  // One SYN and its response. If the network drops either, the next attempt follows after `pauseMs`.
  const attempt = (pauseMs: number): void => {
    if (!socket.isOpen) return

    const isDropped = network.drops(outbound) || network.drops(inbound)
    if (!isDropped) acceptOrRefuse(socket, destination, to)
    else if (pauseMs > lastSynPauseMs) fail(socket, destination, 'ETIMEDOUT')
    else network.schedule.after(pauseMs, () => attempt(2 * pauseMs))
  }

  // `attempt` takes no simulated time, so the handshake's round trip is spent before the first one.
  const roundTrip = network.delay(outbound) + network.delay(inbound)
  network.schedule.after(roundTrip, () => attempt(firstSynPauseMs))
}

/** A SYN has reached the machine `to`, which accepts or refuses the connection. */
function acceptOrRefuse(socket: Socket, destination: Destination, to: Machine): void {
  const { process } = socket
  const listeners = listenersAt(to.process, destination.port)

  for (const address of destination.addresses) {
    const listener = listeners.find((candidate) => covers(candidate.address, address))
    if (listener === undefined) continue

    listener.accept(socket, address)
    process.post(() => socket.connected())
    return
  }

  // Nothing listens there. The hints explain two likely mistakes: the server listens on another address, or the
  // program expects `localhost` to be shared, whereas each simulated process has a machine of its own.
  const [onOtherAddress] = listeners
  let hint = ''
  if (onOtherAddress !== undefined) hint = `"${to.name}" listens only on ${onOtherAddress.address}`
  else if (isLoopback(destination.address)) hint = `${destination.host} is the simulated machine "${process.host.name}"`
  fail(socket, destination, 'ECONNREFUSED', hint)
}

/** Fails the connection after `delayMs`. The error has Node.js's usual message, and then the hint if there is one. */
function fail(socket: Socket, { host, port, address }: Destination, code: string, hint = '', delayMs = 0): void {
  const explanation = hint === '' ? '' : ` (in a simulation, ${hint})`
  const detail = ` ${host}:${port}${explanation}`
  socket.process.post(() => socket.destroy(systemError('connect', code, detail, { address, port })), delayMs)
}
