import type { RandomState } from 'synod/internal/core'
import { between, pick } from 'synod/internal/simulator'
import { compaction, replaceMember, restore } from './cluster-faults.ts'
import { dropped, type Fault, type FaultKind, type FaultType } from './fault-types.ts'
import { loseResponse } from './lost-response.ts'
import { Socket } from './node/network/socket.ts'
import type { Route } from './os/network.ts'

// How the faults of processes, links, clocks and disks are carried out. The table `faultKinds` has an implementation
// for every `FaultType`. Its `begin` starts the fault at a machine, the `target`, and returns the function that ends
// it. An implementation may also have these fields:
//
// - `sequence` says how random faults of this type are drawn. By default, they begin at random times. An `aimed` one
//   begins during a client's call, and an `extra` one is drawn only on request.
// - `drawDetails` fills in the fault's random parameters before it begins.
// - `obstacle` returns why a target cannot have the fault, or undefined if it can.
// - `hidesEnd` leaves the end of the fault out of the timeline.

/**
 * A fault that delays or drops packets. A route is one direction of a connection, with three roles: the sender
 * (`from`), the receiver (`to`), and the machine that opened the connection (`opener`). The fault hits the routes on
 * which its target has one of `roles`. By default, the delay is infinite (`dropped`), which loses the packet.
 */
function networkFault(
  roles: readonly (keyof Route)[],
  drawDelay: (random: RandomState) => number = () => dropped,
): FaultKind {
  return {
    affects: 'links',
    begin: ({ target, peer }, { random }) => {
      const delay = drawDelay(random)
      // The network asks this function for the extra delay of each packet.
      return target.site.network.disturb((route) => {
        const isOnAffectedLink = peer === undefined || route.from === peer || route.to === peer
        return isOnAffectedLink && roles.some((role) => route[role] === target) ? delay : 0
      })
    },
  }
}

/** The `half-open` fault. The connections stay dead, so ending it does nothing. */
function severConnections({ target, peer }: Fault): () => void {
  for (const handle of target.process.handles) {
    if (!(handle instanceof Socket)) continue
    if (peer === undefined || handle.remoteAddress === peer.address) handle.sever()
  }
  return () => undefined
}

/** The `slow-reader` fault. Such faults may overlap, so the machine counts them, and is slow while there are any. */
function readSlowly({ target }: Fault): () => void {
  target.slowReads++
  return () => {
    target.slowReads--
  }
}

const lostResponse: FaultKind = {
  affects: 'process',
  sequence: 'aimed',
  hidesEnd: true,
  obstacle: (target, operator) => (operator.isMember(target) ? 'name the process that makes the write' : undefined),
  begin: ({ target, call }, { operator, end }) => loseResponse(target, operator, call, end),
}

const clockDrift: FaultKind = {
  affects: 'process',
  // A client relies on its lease under the assumption that the speeds of two clocks differ by less than 10%. A clock
  // that is 4% slow and one that is 4% fast are still within that limit.
  drawDetails: (fault, random) => ({ ...fault, rate: between(random, 0.96, 1.04) }),
  begin: ({ target, rate = 1 }) => target.drift(rate),
}

/** A jump in milliseconds, ahead or back. It first picks a scale (a second, a minute or an hour), and then the size. */
function drawClockOffset(random: RandomState): number {
  const sign = pick(random, [-1, 1])
  const longest = pick(random, [1000, 60_000, 3_600_000])
  return sign * Math.round(between(random, 50, longest))
}

const clockJump: FaultKind = {
  affects: 'process',
  sequence: 'extra',
  drawDetails: (fault, random) => ({ ...fault, offset: fault.offset ?? drawClockOffset(random) }),
  begin: ({ target, offset = 0 }) => {
    target.wallOffset += offset
    return () => {
      target.wallOffset -= offset
    }
  },
}

export const faultKinds: Readonly<Record<FaultType, FaultKind>> = {
  crash: { affects: 'process', begin: ({ target }) => target.crash() },
  'power-failure': { affects: 'process', begin: ({ target }) => target.losePower() },
  shutdown: { affects: 'process', begin: ({ target }) => target.terminate() },
  pause: { affects: 'process', begin: ({ target }) => target.process.pause() },
  'clock-drift': clockDrift,
  partition: networkFault(['from', 'to']),
  'drop-incoming': networkFault(['to']),
  'drop-outgoing': networkFault(['from']),
  firewall: networkFault(['opener']),
  // The network varies each packet's delay by ±50%, so 660 ms can become almost a second.
  'slow-network': networkFault(['from', 'to'], (random) => between(random, 20, 660)),
  'half-open': { affects: 'links', hidesEnd: true, begin: severConnections },
  'slow-reader': { affects: 'process', begin: readSlowly },
  'full-disk': { affects: 'disk', begin: ({ target }) => target.storage.fill() },
  'hanging-disk': { affects: 'disk', begin: ({ target }) => target.storage.hang() },
  'lost-response': lostResponse,
  'clock-jump': clockJump,
  compaction,
  'replace-member': replaceMember,
  restore,
}

const faultTypes = Object.keys(faultKinds) as readonly FaultType[]

/** The faults that every correct program survives. */
export const defaultFaultTypes: readonly FaultType[] = faultTypes.filter(
  (type) => faultKinds[type].sequence !== 'extra',
)

/** Throws if the type is unknown, as it may be for a JavaScript caller, or if the cluster is too small for it. */
export function checkFaultType(type: FaultType, members: number): void {
  if (!faultTypes.includes(type))
    throw new TypeError(`unknown fault type "${type}": expected one of ${faultTypes.join(', ')}`)

  const { membersMin = 0 } = faultKinds[type]
  if (members < membersMin)
    throw new TypeError(`the fault ${type} needs \`members\` to be at least ${membersMin}, not ${members}`)
}

/** For example, "crash at m1" or "clock-drift at m2, 3.10% fast". */
export function faultText({ type, target, peer, offset, rate }: Fault): string {
  const name = `${type} at ${target.name}`

  if (rate !== undefined) {
    const percent = (100 * Math.abs(rate - 1)).toFixed(2)
    return `${name}, ${percent}% ${rate < 1 ? 'slow' : 'fast'}`
  }
  if (offset !== undefined) return `${name}, ${Math.abs(offset) / 1000} s ${offset < 0 ? 'back' : 'ahead'}`
  return peer === undefined ? name : `${name}, on its link to ${peer.name}`
}
