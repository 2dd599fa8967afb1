import { recognizeInAllCopies } from '../core/index.ts'
import type { Halt, Host, Logger, NodeId, Ports } from '../core/index.ts'
import { withResolvers } from '../platform/index.ts'
import { dataDirectories, type DataDirectory } from './disk/data-directory.ts'
import { GuardedHost } from './guarded-host.ts'
import { NodeClock } from './node-clock.ts'
import { type DiskCounters, MeteredDisk } from './disk/metered-disk.ts'
import { NodePorts } from './node-ports.ts'
import type { StartWaits } from './start-waits.ts'
import type { TunnelUser, AnswerInquiry, Identity } from './transport/context.ts'
import type { TransportLimits } from './transport/limits.ts'
import type { AddressBook } from './transport/peer.ts'
import type { PeerSecurity } from './transport/tls-settings.ts'
import type { PeerTraffic } from './transport/traffic.ts'
import { Transport } from './transport/transport.ts'

// Runs one cluster member in a Node.js process. The member's own code does no I/O. It uses _ports_, which are
// interfaces to the clock, the disk and the network (not TCP ports). This file creates the real ports and connects the
// member to them. A member _halts_ when it stops for good, for example after a disk error or its removal from the
// cluster.

/** A member that has been created, and is still reading its data directory. */
export interface OpeningMember {
  /** The member's event handlers, which are called when a timer fires or a message arrives. */
  readonly host: Host
  /** The IDs of the member, its cluster and its disk. Resolves once the data directory has been read. */
  readonly identity: Promise<Identity>
  /**
   * Whether a connected peer has reported that it is stopping.
   *
   * @internal
   */
  readonly isStopping?: (peer: NodeId) => boolean
}

export interface StartMemberOptions {
  /** The member's data directory. It is created if it does not exist. */
  readonly directory: string
  /** The address at which the member listens for its peers. Port 0 selects a free port, and `secure` enables TLS. */
  readonly listen: { readonly host: string; readonly port: number; readonly secure?: boolean }
  /**
   * If true, the member does not listen for peers, and its timers do not keep the process alive.
   *
   * @internal
   */
  readonly isLone?: boolean
  /** Further addresses to listen on. They use TLS if `listen` does. */
  readonly alsoListen?: readonly { readonly host: string; readonly port: number }[] | undefined
  /** The peer URLs that the operator has configured. They are tried if the URLs that the cluster has recorded fail. */
  readonly given?: AddressBook
  /**
   * This member's peer URLs according to its settings. Its peers refuse it unless they know one of them.
   *
   * @internal
   */
  readonly advertisedUrls?: readonly string[] | undefined
  /**
   * Answers the processes that ask how to join.
   *
   * @internal
   */
  readonly answerInquiry?: AnswerInquiry | undefined
  /**
   * Without this, the tunnels that peers open are refused.
   *
   * @internal
   */
  readonly tunnelUser?: TunnelUser | undefined
  /** Required if this member listens with TLS, or connects to a peer with TLS. */
  readonly tls?: PeerSecurity | undefined
  /**
   * The setting that an error names if this member lacks a certificate. Default: the library's options.
   *
   * @internal
   */
  readonly certificateSetting?: string
  readonly log: Logger
  /**
   * Makes the start wait for a directory or an address that is not available yet.
   *
   * @internal
   */
  readonly waits?: StartWaits | undefined
  /**
   * Creates the member, which then starts to read its data directory. `enter(call)` runs a function on the member's
   * behalf: if that function throws, the member halts, and the process does not crash.
   */
  open(ports: Ports, enter: RunningMember['enter']): OpeningMember | Promise<OpeningMember>
  /**
   * Called at most once, if the member halts after `startMember` has returned. The member sends nothing more, but you
   * must still close it.
   */
  onHalt(reason: Halt): void
  /**
   * Frees the caller's resources. Called when the member is closed or fails to start, before the directory is unlocked.
   */
  release?(): void
  /** Called for every message that arrives from a peer. */
  onHeard?(from: NodeId): void
  /** Return false to keep disk syncs off the main thread, where a sync that hangs would freeze the process. */
  readonly mayBlock?: () => boolean
  /** Overrides the default limits for the connections to peers. */
  readonly limits?: Partial<TransportLimits>
  /** Whether to discard the traffic statistics of a peer once it has left the cluster. Default: false. */
  readonly forgetsFormerPeers?: boolean
  /**
   * Whether every peer of 0.5.0 or later names its peer URLs when it connects. One that does not is refused as too old.
   *
   * @internal
   */
  readonly requiresPeerUrls?: boolean | undefined
}

export interface RunningMember {
  /** The TCP port on which the member listens for its peers. */
  readonly port: number
  /** Statistics about the member's disk operations. */
  readonly disk: DiskCounters
  /** Statistics about the traffic with each peer. */
  readonly peers: ReadonlyMap<NodeId, PeerTraffic>
  /** Runs a call into the member, such as a client's request. If the call throws, the member halts. */
  enter(call: () => void): void
  /** Stops all calls into the member, sends the queued messages, waits for the disk and unlocks the directory. */
  close(): Promise<void>
}

/** The member halted while it was being started. */
export class HaltedAtStart extends Error {
  static {
    recognizeInAllCopies(this, 'HaltedAtStart')
  }

  override readonly name = 'HaltedAtStart'
  readonly halt: Halt

  constructor(halt: Halt) {
    super(halt.message, { cause: halt.cause })
    this.halt = halt
  }
}

/**
 * Locks the data directory, opens the member and connects it to its peers. Throws `HaltedAtStart` if the member halts
 * meanwhile, and `StartFailed` if, for example, the directory or the address is in use.
 */
export async function startMember(options: StartMemberOptions): Promise<RunningMember> {
  const directory = await dataDirectories.lock(options.directory, options.log, options.waits)
  try {
    return await startLocked(options, directory)
  } catch (error) {
    directory.release()
    throw error
  }
}

async function startLocked(options: StartMemberOptions, directory: DataDirectory): Promise<RunningMember> {
  const { log } = options
  let phase: 'starting' | 'running' = 'starting'
  // This promise never resolves. It is rejected if the member halts while it is starting.
  const haltAtStart = withResolvers<never>()

  // The objects below depend on each other in a cycle, so some callbacks mention objects that are created further down.
  // None of the callbacks runs before all the objects exist.
  const handleHalt = (reason: Halt): void => {
    transport.destroy()
    clock.close()

    // Halting after a removal from the cluster is intended, so it is not logged as an error.
    if (reason.code === 'removed') log.info(`halted: ${reason.message}`)
    else log.error(`halted (${reason.code}): ${reason.message}`, { cause: reason.cause })

    if (phase === 'running') options.onHalt(reason)
    else haltAtStart.reject(new HaltedAtStart(reason))
  }

  // Every call into the member goes through the guard. It turns an exception into a halt, and drops all later calls.
  const guard = new GuardedHost(handleHalt, options.onHeard?.bind(options))
  const enter = (call: () => void): void => guard.enter(call)

  const onTimerFired = (): void => guard.alarm()
  const clock = new NodeClock(onTimerFired)
  if (options.isLone === true) clock.unref()
  const disk = directory.openDisk(enter, options.mayBlock)
  // Sending the queued messages first lets the peers write their logs while this member writes its own.
  const beforeLogWrite = (): void => transport.flush()
  const meteredDisk = new MeteredDisk(disk, beforeLogWrite)
  const ports: NodePorts = new NodePorts({
    host: guard,
    clock,
    disk: meteredDisk,
    log,
    // The network port. Each method only forwards to the transport, which manages the connections to the peers.
    links: {
      send: (to, channel, parts, isPayloadConstant) => transport.send(to, channel, parts, isPayloadConstant),
      version: (to, channel) => transport.version(to, channel),
      roundTrip: (to) => transport.roundTrip(to),
      backlog: (to) => transport.backlog(to),
      arrivingBytes: (from) => transport.arrivingBytes(from),
      reconfigure: (contacts) => transport.reconfigure(contacts),
      requireHandshake: (peer) => transport.requireHandshake(peer),
    },
  })

  // The transport takes its network settings, such as `listen` and `tls`, from `options`.
  const transport = new Transport({
    ...options,
    host: guard,
    random: () => ports.random(),
  })

  const close = async (): Promise<void> => {
    guard.close()
    clock.close()
    await transport.close()
    await disk.close()
    options.release?.()
    directory.release()
  }

  try {
    // If the member halts, the step in progress may never finish, so each step is raced against the halt.
    const open = async (): Promise<OpeningMember> => options.open(ports, enter)
    const { host, identity, isStopping } = await Promise.race([haltAtStart.promise, open()])
    guard.bind(host)
    if (isStopping !== undefined) guard.watchStops(isStopping)

    // Talk to peers only after the directory has been read. An earlier response could contradict what is on the disk.
    const self = await Promise.race([haltAtStart.promise, identity])
    const port = await Promise.race([haltAtStart.promise, transport.start(self)])
    phase = 'running'
    return { port, disk: meteredDisk, peers: transport.traffic.peers, enter, close }
  } catch (error) {
    await close()
    throw error
  }
}
