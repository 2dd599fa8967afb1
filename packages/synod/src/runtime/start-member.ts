import type { Halt, Host, Logger, NodeId, Ports } from '../core/index.ts'
import { withResolvers } from '../platform/index.ts'
import { dataDirectories, type DataDirectory } from './disk/data-directory.ts'
import { GuardedHost } from './guarded-host.ts'
import { NodeClock } from './node-clock.ts'
import { type DiskCounters, MeteredDisk } from './disk/metered-disk.ts'
import { NodePorts } from './node-ports.ts'
import type { AddressBook, Identity, TransportLimits } from './transport/peer.ts'
import type { PeerTls } from './transport/authentication.ts'
import type { PeerTraffic } from './transport/traffic.ts'
import { Transport } from './transport/transport.ts'

/** A member that has been created, and is still reading its directory. */
export interface OpeningMember {
  /** The member, as the receiver of calls from the clock, the disk and the transport. */
  readonly host: Host
  /** Resolves once the directory has been read. */
  readonly identity: Promise<Identity>
}

/** What a member needs from its process. */
export interface StartMemberOptions {
  /** The member's own directory; created if it does not exist. */
  readonly directory: string
  /** Where its peers reach it. Port 0 selects a free one. */
  readonly listen: { readonly host: string; readonly port: number; readonly secure?: boolean }
  /** Further addresses to listen on, with TLS if `listen` has it. */
  readonly alsoListen?: readonly { readonly host: string; readonly port: number }[] | undefined
  /** Peer URLs by the names of members, as the operator has set them: used if the addresses in the membership fail. */
  readonly given?: AddressBook
  /** Needed if this member listens, or reaches a peer, with TLS. */
  readonly tls?: PeerTls | undefined
  readonly log: Logger
  /**
   * Creates the member and starts its recovery. The transport listens and connects only once `identity` resolves, after
   * the disk was read, because an earlier response could contradict the disk. The member configures its peers itself,
   * through its links.
   */
  open(ports: Ports, enter: RunningMember['enter']): OpeningMember | Promise<OpeningMember>
  /**
   * Called at most once, after the start, if the member halts. Nothing more is sent, but `close` must still be called.
   */
  onHalt(reason: Halt): void
  /** Called once no more calls reach the member, before the directory is unlocked. Also after a failed start. */
  release?(): void
  /** Called for every frame of a peer. */
  onHeard?(from: NodeId): void
  /** While this returns false, no sync runs on the main thread, so a sync that hangs does not freeze the process. */
  readonly mayBlock?: () => boolean
  readonly limits?: Partial<TransportLimits>
  /** Whether `peers` omits those that are no longer among the member's contacts. Default: false. */
  readonly forgetsFormerPeers?: boolean
  /**
   * Returns why a peer that runs Synod's first release (0.1.0, build 78bc5fe) must be refused now, or undefined to
   * accept it. That release lacks features that the cluster may have begun to use.
   */
  refuseFirstRelease?(): string | undefined
}

/** A member that runs. */
export interface RunningMember {
  /** Where its peers reach it. */
  readonly port: number
  readonly disk: DiskCounters
  /** The traffic with each peer. See `forgetsFormerPeers`. */
  readonly peers: ReadonlyMap<NodeId, PeerTraffic>
  /**
   * Calls into the member from outside its ports, such as with a client's request. An error that the call throws halts
   * the member.
   */
  enter(call: () => void): void
  /** Stops all calls into the member, sends what is queued, waits for the disk and releases the directory. */
  close(): Promise<void>
}

/** The member halted while it was being started. */
export class HaltedAtStart extends Error {
  override readonly name = 'HaltedAtStart'
  readonly halt: Halt

  constructor(halt: Halt) {
    super(halt.message, { cause: halt.cause })
    this.halt = halt
  }
}

/** Locks the directory, opens the member and connects it to its peers. Throws `StartFailed` or `HaltedAtStart`. */
export async function startMember(options: StartMemberOptions): Promise<RunningMember> {
  const directory = await dataDirectories.lock(options.directory, options.log)
  try {
    return await startLocked(options, directory)
  } catch (error) {
    directory.release()
    throw error
  }
}

/** Creates the clock, the disk and the transport, which all call into the member through one `GuardedHost`. */
async function startLocked(options: StartMemberOptions, directory: DataDirectory): Promise<RunningMember> {
  const { log } = options
  let started = false
  // Rejects if the member halts before it has started. It never resolves.
  const halted = withResolvers<never>()

  // The callback for a halt uses `transport` and `clock`, which are created below, because they need the guard.
  const guard = new GuardedHost((reason) => {
    transport.destroy()
    clock.close()

    // A member that was removed has ended as intended: that is no error.
    if (reason.code === 'removed') log.info(`halted: ${reason.message}`)
    else log.error(`halted (${reason.code}): ${reason.message}`, { cause: reason.cause })
    if (started) options.onHalt(reason)
    else halted.reject(new HaltedAtStart(reason))
  }, options.onHeard?.bind(options))
  const enter = (call: () => void): void => guard.enter(call)

  const clock = new NodeClock(() => guard.alarm())
  const disk = directory.openDisk(enter, options.mayBlock)
  // Before each write to the journal, send the queued messages, so that the peers write to theirs at the same time.
  const metered = new MeteredDisk(disk, () => transport.flush())
  const ports: NodePorts = new NodePorts({
    host: guard,
    clock,
    disk: metered,
    log,
    links: {
      send: (to, channel, parts, isPayloadConstant) => transport.send(to, channel, parts, isPayloadConstant),
      version: (to, channel) => transport.version(to, channel),
      roundTrip: (to) => transport.roundTrip(to),
      backlog: (to) => transport.backlog(to),
      reconfigure: (contacts) => transport.reconfigure(contacts),
      requireHandshake: (peer) => transport.requireHandshake(peer),
      // The deprecated name of `requireHandshake`.
      estrange: (peer) => transport.requireHandshake(peer),
    },
  })

  const refuseFirstRelease = (): string | undefined => options.refuseFirstRelease?.()
  const transport = new Transport({ ...options, refuseFirstRelease, host: guard, random: () => ports.random() })

  const close = async (): Promise<void> => {
    guard.close()
    clock.close()
    await transport.close()
    await disk.close()
    options.release?.()
    directory.release()
  }

  try {
    // A halted member gets no more callbacks, so a step that waits for one would never finish.
    const open = async (): Promise<OpeningMember> => options.open(ports, enter)
    const { host, identity } = await Promise.race([halted.promise, open()])
    guard.bind(host)
    const self = await Promise.race([halted.promise, identity])
    const port = await Promise.race([halted.promise, transport.start(self)])
    started = true
    return { port, disk: metered, peers: transport.traffic.peers, enter, close }
  } catch (error) {
    await close()
    throw error
  }
}
