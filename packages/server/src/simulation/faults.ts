import type { RandomState } from 'synod/internal/core'
import { between, pick } from 'synod/internal/simulator'
import { loseResponse } from './lost-response.ts'
import { Socket } from './node/socket.ts'
import type { Operator } from './operator.ts'
import type { Machine } from './os/machine.ts'
import { retransmissionMs } from './os/network.ts'
import type { Route } from './os/network.ts'
import type { Call } from './timeline/timeline.ts'

/**
 * A fault of a member or a process:
 *
 * - `crash`: the process is killed, and restarts when the fault ends.
 * - `power-failure`: like `crash`, but unsynced writes are lost, and connections are not closed.
 * - `shutdown`: the process gets SIGTERM. One of yours is killed after ten seconds, or at once if it has no handler.
 * - `pause`: no code runs, as in a long garbage collection pause. The clocks keep running.
 * - `clock-drift`: the clocks run up to 4% fast or slow.
 * - `partition`: packets are dropped in both directions.
 * - `drop-incoming`, `drop-outgoing`: packets are dropped in one direction.
 * - `firewall`: the connections that it opens carry nothing, but those that others open to it work.
 * - `slow-network`: packets are delayed by up to a second.
 * - `half-open`: existing connections carry nothing more, and neither end is told. An end notices only through TCP
 *   keepalive, or 15 minutes after a write. New connections work.
 * - `slow-reader`: each socket is read at 4 KiB per second.
 * - `full-disk`: no file can be created or grow.
 * - `hanging-disk`: disk operations do not complete.
 * - `lost-response`: a process's next write is applied, but the connection is reset before the response arrives.
 *
 * A correct program may assume that the following do not happen, so they are not among the default random faults:
 *
 * - `clock-jump`: the wall clock jumps ahead or back, stays skewed, and is corrected when the fault ends.
 * - `compaction`: a process, or the clients of a member, hear nothing from the cluster. When the fault ends, the
 *   history that they have missed is compacted, and their connections are reset.
 * - `replace-member`: a member is removed from the cluster. When the fault ends, a new one joins at its address.
 * - `restore`: a backup is taken from a member. When the fault ends, the whole cluster is restored from it, and the
 *   writes in between are lost.
 */
export type FaultType =
  | 'crash'
  | 'power-failure'
  | 'shutdown'
  | 'pause'
  | 'clock-drift'
  | 'partition'
  | 'drop-incoming'
  | 'drop-outgoing'
  | 'firewall'
  | 'slow-network'
  | 'half-open'
  | 'slow-reader'
  | 'full-disk'
  | 'hanging-disk'
  | 'lost-response'
  | 'clock-jump'
  | 'compaction'
  | 'replace-member'
  | 'restore'

/** One occurrence of a fault. */
export interface Fault {
  readonly type: FaultType
  readonly target: Machine
  /** Limits a network fault to the link with this machine. */
  readonly peer: Machine | undefined
  /** The size of a clock jump, in milliseconds. */
  readonly offset?: number | undefined
  /** The speed of a drifting clock, relative to a correct one. */
  readonly rate?: number
  /** The call at which a random fault is aimed. */
  readonly call?: Call
}

/**
 * Random faults are drawn from the run's seed, in three independent sequences:
 *
 * - `timed` faults begin at random times.
 * - `aimed` faults begin at some moment of a client's call.
 * - `extra` faults also begin at random times, but have the types that are off by default.
 */
export type Sequence = 'timed' | 'aimed' | 'extra'

/** What a fault gets when it begins. */
interface FaultContext {
  readonly random: RandomState
  /** Knows the members, and compacts, replaces and restores as a human operator would. */
  readonly operator: Operator
  /** Ends the fault before its duration is up. */
  readonly end: () => void
  /** Reports that the fault's effects have stopped. Only a fault whose effects outlast its end (`lingers`) calls it. */
  readonly markEffectsOver: () => void
}

/** How a type of fault works. `faultKinds` below has one for each type, and the `FaultInjector` calls it. */
interface FaultKind {
  readonly affects: 'process' | 'links' | 'disk' | 'cluster'
  /**
   * The sequence that draws this type. Default: `timed`. The `aimed` sequence also draws many types that belong to the
   * other two, so the value `aimed` means that no other sequence draws the type.
   */
  readonly sequence?: Sequence
  /** The number of members that the cluster must have for it. */
  readonly membersMin?: number
  /** If true, the timeline gets no line for the end of the fault. */
  readonly hidesEnd?: boolean
  /** If true, its effects go on for a while after it is ended. It calls `markEffectsOver` when they have stopped. */
  readonly lingers?: boolean
  /** Returns why the target cannot have this fault now, or undefined if it can. */
  obstacle?(target: Machine, operator: Operator): string | undefined
  /** Returns the fault with its random details, such as a clock's rate, filled in, so that the timeline shows them. */
  drawDetails?(fault: Fault, random: RandomState): Fault
  /** Begins the fault, and returns the function that ends it. */
  begin(fault: Fault, context: FaultContext): () => void
}

/** The network treats an infinite delay as the loss of the packet. */
const dropped = Infinity

/**
 * A fault that delays or drops packets. A route is one direction of a connection, with three roles: the sender
 * (`from`), the receiver (`to`), and the machine that opened the connection (`opener`). The fault hits the routes on
 * which its target has one of `roles`.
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

const compaction: FaultKind = {
  affects: 'cluster',
  sequence: 'extra',
  lingers: true,
  membersMin: 1,
  begin: ({ target }, { operator, markEffectsOver }) => {
    // Make watches fall behind: drop the packets from members to clients that the target sends or should receive.
    const { network } = target.site
    const blockedRoutes = new WeakSet<Route>()
    const repairLinks = network.disturb((route) => {
      const { from, to } = route
      const involvesTarget = from === target || to === target
      const isFromMemberToClient = operator.isMember(from) && !operator.isMember(to)
      if (!involvesTarget || !isFromMemberToClient) return 0

      blockedRoutes.add(route)
      return dropped
    })

    const afterCompaction = (): void => {
      // Once the links work again, TCP would retransmit the changes that a watch has missed, and the compaction would
      // go unnoticed. So reset the blocked connections when their retransmissions arrive.
      const stopResets = network.resetOn((route) => blockedRoutes.has(route))
      network.schedule.after(retransmissionMs, stopResets)
      repairLinks()
      markEffectsOver()
    }

    // When the fault ends, compact first, and only then repair the links.
    return () => operator.run(operator.compact(), afterCompaction)
  },
}

/** Why the operator cannot replace this member or take a backup from it now, or undefined if it can. */
function obstacleToOperation(target: Machine, operator: Operator): string | undefined {
  if (!operator.isMember(target)) return 'name a member'
  if (operator.isBusy || !operator.hasData(target))
    return 'a replacement or a restore is in progress. Wait for world.heal()'
  return undefined
}

const replaceMember: FaultKind = {
  affects: 'cluster',
  sequence: 'extra',
  lingers: true,
  membersMin: 3,
  obstacle: obstacleToOperation,
  begin: ({ target }, { operator, random, markEffectsOver }) => {
    // The operator removes the member now, and waits with adding its replacement until the fault has been ended.
    let hasEnded = false
    const replacement = operator.replace(target, () => hasEnded, random)
    operator.run(replacement, markEffectsOver)
    return () => {
      hasEnded = true
    }
  },
}

const restore: FaultKind = {
  affects: 'cluster',
  sequence: 'extra',
  hidesEnd: true,
  membersMin: 1,
  obstacle: obstacleToOperation,
  // `backUp` returns the function that restores the backup, so the restore happens when the fault ends.
  begin: ({ target }, { operator }) => operator.backUp(target),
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
