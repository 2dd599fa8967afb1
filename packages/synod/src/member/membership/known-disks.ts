import {
  isNodeId,
  membersOf,
  noWatermark,
  type Clock,
  type DiskError,
  type Hello,
  type Logger,
  type Membership,
  type Milliseconds,
  type NodeId,
  type Refusal,
} from '../../core/index.ts'
import { diskIn } from './contact.ts'
import { noPeers, type Directory, type Peers } from '../disk/directory.ts'

export interface KnownDisksDependencies {
  readonly self: NodeId
  readonly cluster: string
  /** The engine that runs here. */
  readonly protocol: string
  /** The setting with the peers' addresses, which a refusal names. */
  readonly peersSetting?: string
  readonly log: Logger
  readonly clock: Pick<Clock, 'now'>
  /** This member's own disk ID. Undefined for a participant of a chain, whose peers keep no watermarks. */
  readonly ownDisk?: string | undefined
  /** The newest membership. */
  readonly membership: Membership
  /** Whether the node is in the newest membership or the committed one. The newest may still be rolled back. */
  isMember(id: NodeId): boolean
  /** Whether a node that is not a member may connect. */
  admitsStranger(id: NodeId): boolean
  /**
   * Called once all other initial members have accepted this disk and that fact is durable. The member may now vote.
   */
  confirmed(): void
  /** Called after this member has accepted a peer's handshake (`Hello`). */
  peerWelcomed(hello: Hello): void
  failed(error: DiskError): void
}

/**
 * Maximum number of removed members to remember. A forgotten one is not told of its removal, but still cannot disturb
 * the cluster.
 */
const removedMax = 256

/** A write that takes this long marks the disk as slow: a few such writes in a row outlast a handshake's timeout. */
const slowWrite: Milliseconds = 500

/**
 * Keeps a member that has lost its disk out of the cluster. Such a member has forgotten its votes and acknowledgements,
 * and if it came back under its old ID, committed entries could be lost (openraft's FAQ, etcd#21271).
 *
 * Every data directory gets a random disk ID when it is formatted, and a member presents that ID in each handshake.
 * This class handles both directions of the handshake, and keeps what it learns in the file `peers`:
 *
 * - A peer's disk is checked in `greeted`. The first disk ID that the peer presents is saved, and the peer is refused
 *   if it ever presents another. If the membership records a disk ID for the peer, that ID overrides the saved one.
 * - This member's own disk is checked by its peers, who each cause a call of `handshakeAccepted`. An initial member
 *   with a new disk cannot tell whether it has had another disk before. So it takes part only once all other members
 *   have accepted the disk, which is then called _confirmed_. A member that was added later starts with an empty
 *   membership, so it has nobody to wait for.
 *
 * "Disk identity" in README.md has all the rules.
 */
export class KnownDisks {
  private readonly directory: Directory
  private readonly dependencies: KnownDisksDependencies
  /** The contents of the file `peers`, including any changes that are not written yet. */
  private peers: Peers = noPeers
  /** The peers that have accepted this member's disk. */
  private readonly acceptedBy = new Set<NodeId>()
  /** Whether the file has been read. */
  private isRestored = false
  /** The callbacks that wait for the write in progress, or undefined if there is none. */
  private waitingForCurrentWrite: (() => void)[] | undefined
  /** The callbacks that wait for the next write. */
  private waitingForNextWrite: (() => void)[] = []
  /** Whether `peers` has changed since the last write began. */
  private hasUnwrittenChanges = false
  /** Whether any write of the file has taken `slowWrite` or longer. */
  private isDiskSlow = false

  constructor(directory: Directory, dependencies: KnownDisksDependencies) {
    this.directory = directory
    this.dependencies = dependencies
  }

  /** Called at startup with the contents of the file, or undefined if there is no file. */
  restore(peers: Peers | undefined): void {
    if (peers !== undefined) this.peers = peers
    this.isRestored = true
    this.confirmIfAcceptedByAll()
  }

  get isConfirmed(): boolean {
    return this.peers.confirmed
  }

  /** Handles a peer's handshake. The peer's disk ID is made durable before the peer is accepted. */
  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    const refusal = this.check(hello)
    if (refusal !== undefined) {
      answer(refusal)
      return
    }

    // Nothing is written for a peer that is not a member, because any process can connect as often as it likes.
    if (this.dependencies.isMember(hello.from)) this.rememberDisk(hello.from, hello.diskId)
    this.onceWritten(() => {
      answer(undefined)
      this.dependencies.peerWelcomed(hello)
    })
  }

  /** Returns why `greeted` would refuse this handshake. */
  check(hello: Hello): Refusal | undefined {
    return this.checkCluster(hello) ?? this.checkFounding(hello) ?? this.checkSender(hello)
  }

  /** Returns a refusal unless this member is ready, and the handshake is meant for it, its cluster and its engine. */
  private checkCluster(hello: Hello): Refusal | undefined {
    const { self, cluster, protocol, peersSetting = 'the settings' } = this.dependencies
    if (!this.isRestored) return { code: 'busy', message: `member ${self} is still starting` }

    const engineProblem =
      hello.protocol === protocol
        ? undefined
        : `member ${self} runs the engine ${protocol}, but the connecting member runs ${hello.protocol}`
    if (hello.cluster !== cluster) {
      const message = `cluster ID mismatch: member ${self} is in cluster ${cluster}, but the connecting member is in ${hello.cluster}`
      return {
        code: 'cluster-mismatch',
        message: engineProblem === undefined ? message : `${message}; ${engineProblem}`,
      }
    }
    if (engineProblem !== undefined) return { code: 'engine-mismatch', message: engineProblem }

    if (hello.to !== self) {
      return {
        code: 'wrong-address',
        message:
          `a connection for member ${hello.to} reached member ${self}: ` +
          `check the peer addresses in ${peersSetting}`,
      }
    }
    return undefined
  }

  /** Returns a refusal unless the sender may connect under its ID and with its disk. */
  private checkSender(hello: Hello): Refusal | undefined {
    const { self, membership } = this.dependencies
    if (hello.from === self)
      return { code: 'unknown-member', message: `the connecting process has the same ID as member ${self}` }
    if (!isNodeId(hello.from)) {
      return { code: 'unknown-member', message: `${JSON.stringify(hello.from)} is not a valid member ID` }
    }
    if (this.peers.removed.includes(hello.from)) {
      return { code: 'removed', message: `member ${hello.from} was removed from the cluster` }
    }
    if (!this.dependencies.isMember(hello.from) && !this.dependencies.admitsStranger(hello.from)) {
      return { code: 'busy', message: `member ${self} does not know member ${hello.from} yet` }
    }

    const known = diskIn(membership.contacts, hello.from) ?? this.diskOf(hello.from)
    if (known !== undefined && known !== hello.diskId) {
      return { code: 'lost-disk', message: `member ${hello.from} is registered with another disk` }
    }
    return undefined
  }

  /**
   * Two clusters that were founded with the same settings may have the same ID. What gives a member of the other one
   * away is that it has seen this member's ID with another disk. It must not be accepted as an unknown peer, because its
   * leader would append to this member's log. Nor must it be told that it was removed or has lost its disk.
   */
  private checkFounding(hello: Hello): Refusal | undefined {
    const { from, lastSeen } = hello
    const { self, ownDisk } = this.dependencies
    const seenDisk = lastSeen?.diskId ?? noWatermark.diskId
    if (seenDisk === noWatermark.diskId || seenDisk === ownDisk) return undefined

    const isUnknownPeer = this.dependencies.isMember(self) && !this.dependencies.isMember(from)
    const senderProblem = this.checkSender(hello)?.code
    const wouldHaltSender = senderProblem === 'lost-disk' || senderProblem === 'removed'
    if (!isUnknownPeer && !wouldHaltSender) return undefined

    const message =
      `member ${self} has another data directory than the connecting member knows, and belongs to another cluster ` +
      'with the same ID: either its address leads to another deployment, or its cluster was founded again'
    return { code: 'cluster-mismatch', message }
  }

  /** The saved disk IDs of all peers. */
  get disks(): ReadonlyMap<NodeId, string> {
    return new Map(Object.entries(this.peers.disks))
  }

  /** The disk ID that is saved for this peer. */
  diskOf(id: NodeId): string | undefined {
    return Object.hasOwn(this.peers.disks, id) ? this.peers.disks[id] : undefined
  }

  /**
   * Checks the disk of a peer that was accepted as a non-member, and has since turned out to be a member. Returns false
   * if the peer is known with another disk.
   *
   * If no disk is known, this one is accepted at once. Unlike `greeted`, this does not wait until the ID is saved, so a
   * crash may lose it. That is safe: the peer cannot vote before a membership makes it a voter, and that membership
   * records its disk too.
   */
  checkDisk(id: NodeId, disk: string): boolean {
    const known = diskIn(this.dependencies.membership.contacts, id) ?? this.diskOf(id)
    if (known !== undefined) return known === disk

    this.rememberDisk(id, disk)
    this.writeInBackground()
    return true
  }

  private rememberDisk(id: NodeId, disk: string): void {
    if (this.diskOf(id) !== disk) this.update({ disks: { ...this.peers.disks, [id]: disk } })
  }

  /**
   * Forgets and returns the members that were accepted with a different disk than the membership records. They must
   * repeat the handshake.
   */
  forgetMismatches(): NodeId[] {
    const { contacts } = this.dependencies.membership
    // A saved ID counts as a mismatch only if the membership records a disk for that peer.
    const differs = (id: NodeId, disk: string): boolean => {
      const recorded = id in contacts ? diskIn(contacts, id) : undefined
      return recorded !== undefined && recorded !== disk
    }
    const mismatched = Object.entries(this.peers.disks)
      .filter(([id, disk]) => differs(id, disk))
      .map(([id]) => id)

    if (mismatched.length > 0) this.forget(mismatched)
    return mismatched
  }

  /** Records that these members were removed. Their IDs are never reused. */
  membersRemoved(ids: readonly NodeId[]): void {
    this.update({ removed: [...this.peers.removed, ...ids].slice(-removedMax) })
    this.forget(ids)
  }

  private forget(ids: readonly NodeId[]): void {
    const disks = Object.fromEntries(Object.entries(this.peers.disks).filter(([id]) => !ids.includes(id)))
    this.update({ disks })
    this.writeInBackground()
  }

  private update(changes: Partial<Peers>): void {
    this.peers = { ...this.peers, ...changes }
    this.hasUnwrittenChanges = true
  }

  /** Called when a peer has accepted this member's disk. */
  handshakeAccepted(by: NodeId): void {
    this.acceptedBy.add(by)
    this.confirmIfAcceptedByAll()
  }

  private confirmIfAcceptedByAll(): void {
    if (!this.isRestored || this.peers.confirmed) return

    const others = membersOf(this.dependencies.membership).filter((member) => member !== this.dependencies.self)
    if (!others.every((member) => this.acceptedBy.has(member))) return

    this.update({ confirmed: true })
    this.onceWritten(() => this.dependencies.confirmed())
  }

  // Writing the file
  //
  // `update` changes only the memory. One write runs at a time, and covers the changes that were made before it began.
  // Changes that are made during a write are covered by the next one, which begins as soon as that write has ended.

  private writeInBackground(): void {
    this.onceWritten(() => {})
  }

  /** Calls `callback` once all changes so far are durable, and starts a write if that is necessary. */
  private onceWritten(callback: () => void): void {
    if (!this.hasUnwrittenChanges && this.waitingForCurrentWrite === undefined) {
      callback()
      return
    }

    // Without unwritten changes, a write is in progress, and it covers everything. What happens depends on the disk:
    //
    // - On a slow disk, the callback waits only for that write. Handshakes time out and are repeated there, and none
    //   would succeed if each needed a new write.
    // - On a fast disk, it waits for the next write, like any other callback. That extra write is unnecessary, but the
    //   simulator's saved runs include it, and would no longer replay without it.
    if (!this.hasUnwrittenChanges && this.isDiskSlow) {
      this.waitingForCurrentWrite?.push(callback)
      return
    }

    this.waitingForNextWrite.push(callback)
    this.write()
  }

  private write(): void {
    if (this.waitingForCurrentWrite !== undefined) return

    const callbacks = this.waitingForNextWrite
    this.waitingForCurrentWrite = callbacks
    this.waitingForNextWrite = []
    this.hasUnwrittenChanges = false

    const { clock } = this.dependencies
    const began = clock.now()
    this.directory.writePeers(this.peers, (error) => {
      this.isDiskSlow ||= clock.now() - began >= slowWrite
      this.waitingForCurrentWrite = undefined
      if (error !== undefined) return this.dependencies.failed(error)

      for (const callback of callbacks) callback()
      if (this.hasUnwrittenChanges || this.waitingForNextWrite.length > 0) this.write()
    })
  }
}
