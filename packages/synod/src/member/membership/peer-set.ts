import { membersOf, type Hello, type Membership, type Milliseconds, type NodeId } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { diskIn, isContact, readContact } from './contact.ts'
import type { KnownDisks } from './known-disks.ts'

type Core = Pick<
  MemberCore,
  'ports' | 'options' | 'status' | 'faultModel' | 'effects' | 'timers' | 'state' | 'halt' | 'hooks'
>

interface PeerSetEvents {
  /** Called when the newest or the committed membership has changed. */
  membershipChanged(): void
  selfRemoved(): void
}

/**
 * Maximum number of accepted peers that are not in the local membership yet. A lagging member meets only a few of them
 * at a time.
 */
export const unknownPeersMax = 32

interface UnknownPeer {
  /** The contact from the peer's handshake. It may be empty. */
  readonly contact: string
  readonly disk: string
}

/**
 * Decides to which peers this member keeps links (connections), and at which addresses.
 *
 * The peers are the members of the newest membership in the log, even before it is committed (§4.1 of Ongaro's thesis
 * on Raft). Two other kinds of peers have temporary links:
 *
 * - A removed member keeps its link until the leader has told it of the removal, and a grace period has passed.
 * - An unknown peer is one that connects although it is not in this member's membership. This member may be lagging,
 *   and the peer may be the new leader, so its requests must be accepted (also §4.1). Responses go to the address in
 *   its handshake. A Byzantine cluster refuses such peers.
 *
 * A new member starts as a learner, which receives the log but does not vote. Until it knows a membership, it connects
 * to its _introducers_: the peers through which it finds the cluster.
 *
 * Each data directory has a random disk ID, which a peer states in its handshake, and which the membership records in
 * the peer's contact. A peer that returns with another disk has forgotten its votes. `knownDisks` detects that.
 */
export class PeerSet {
  private readonly core: Core
  private readonly knownDisks: KnownDisks
  private readonly events: PeerSetEvents
  /** The newest membership in the log, as of the last `refresh`. */
  private newest: Membership | undefined
  /** The committed membership, as of the last `refresh`. */
  private committed: Membership | undefined
  /**
   * The membership with which the next committed one is compared, to find the members that were removed. It is the same
   * as `committed`, except that it is not updated while a damaged journal is being repaired.
   *
   * A repair passes through guessed and old memberships. Suppose that the members are a, d and e, and the repair
   * replays a time when they were a, b and c. A comparison with that membership would show d and e as removed.
   */
  private removalBaseline: Membership | undefined
  /** The contacts of the peers through which a joining member finds its cluster. */
  private introducers: Readonly<Record<NodeId, string>> = {}
  private readonly unknownPeers = new Map<NodeId, UnknownPeer>()
  /** Removed members that still have a link. `until` is the end of their grace period (the option `farewell`). */
  private readonly removedPeers = new Map<NodeId, { readonly contact: string; readonly until: Milliseconds }>()
  /** Learners whose disk ID is not in the membership yet. */
  private learnersWithoutDisk: ReadonlySet<NodeId> = new Set()

  constructor(core: Core, knownDisks: KnownDisks, events: PeerSetEvents) {
    this.core = core
    this.knownDisks = knownDisks
    this.events = events
    core.timers.on('removed-peers', (now) => {
      if (this.dropRemovedPeers(now)) this.scheduleDrop()
    })
  }

  /**
   * Whether to accept protocol messages from this peer.
   *
   * A leader ignores a learner until the membership records the ID of the learner's disk. While it is ignored, the
   * learner cannot catch up, and so is not promoted. As a result, the disk of every added voter is on record, and a
   * voter that returns with an empty disk is recognized before its acknowledgements can count.
   *
   * A leader also ignores its learners while its log has entries that they must get as a snapshot.
   */
  acceptsMessagesFrom(from: NodeId): boolean {
    const { status, hooks } = this.core
    const isOwnLearner = status.leading && status.membership.learners.includes(from)
    if (isOwnLearner && hooks.withholdsLog?.() === true) return false

    // Even a learner without a recorded disk is accepted in two cases:
    // - This member is a follower. Its membership may be stale, and the "learner" may be the current leader.
    // - The cluster is Byzantine. Its learners publish their disk IDs only after they have caught up.
    return !this.learnersWithoutDisk.has(from) || !this.core.status.leading || this.core.faultModel.isByzantine
  }

  /** Opens the links. Called once at startup. */
  begin(introducers: Readonly<Record<NodeId, string>>): void {
    this.introducers = introducers
    this.refresh()
  }

  /**
   * Called after anything that may have changed the newest or the committed membership. Updates the links, halts this
   * member if the membership records another disk for it, and reports the members that were removed.
   */
  refresh(): void {
    const { membership, committedMembership, repairing } = this.core.status
    // Return if neither membership has changed, with one exception. A member that starts with a repair has no
    // `removalBaseline`, so the first call after the repair must go on to set it.
    const hasBaselineIfPossible = repairing || this.removalBaseline !== undefined
    if (membership === this.newest && committedMembership === this.committed && hasBaselineIfPossible) return

    const previousBaseline = this.removalBaseline
    const formerContacts = { ...this.committed?.contacts, ...this.newest?.contacts }
    this.newest = membership
    this.committed = committedMembership
    this.learnersWithoutDisk = new Set(
      membership.learners.filter((id) => diskIn(membership.contacts, id) === undefined),
    )

    this.updateLinks(membership, formerContacts)

    // If the cluster knows this member with another disk, the member has lost its data, and must not take part.
    const { self } = this.core.options
    const registeredDisk = diskIn(membership.contacts, self)
    if (registeredDisk !== undefined && registeredDisk !== this.core.state.diskId) {
      const message = `member ${self} is registered with another disk: remove it and add it again`
      this.core.halt({ code: 'lost-disk', message })
      return
    }

    // If the baseline advances from a, b and c to a and b, then c was removed. During a repair, it does not advance.
    if (!repairing) this.removalBaseline = committedMembership
    if (previousBaseline !== undefined && this.removalBaseline !== previousBaseline)
      this.reportRemovals(previousBaseline, committedMembership)
    this.events.membershipChanged()
  }

  /** Adapts the links to a new membership. `formerContacts` are those of the members before the change. */
  private updateLinks(membership: Membership, formerContacts: Readonly<Record<NodeId, string>>): void {
    this.admitUnknownPeers(membersOf(membership))
    this.keepRemovedPeers(formerContacts)
    this.connect()

    // A peer may have been accepted with another disk than the new membership records. It must be checked again.
    for (const id of this.knownDisks.forgetMismatches()) this.requireHandshake(id)
  }

  /** Treats peers that were unknown as members once the newest membership names them, and checks their disks. */
  private admitUnknownPeers(members: readonly NodeId[]): void {
    for (const id of members) {
      const peer = this.unknownPeers.get(id)
      if (peer === undefined) continue
      this.unknownPeers.delete(id)
      if (!this.knownDisks.checkDisk(id, peer.disk)) this.requireHandshake(id)
    }
  }

  /** Handles the removal of the members that are in `before`, and not in the later `after`. */
  private reportRemovals(before: Membership, after: Membership): void {
    const remaining = new Set(membersOf(after))
    const gone = membersOf(before).filter((id) => !remaining.has(id))

    if (gone.includes(this.core.options.self)) {
      this.events.selfRemoved()
      return
    }

    // The removal is recorded only once it is durable. Until then, a power loss could undo it, and the engine would
    // need the votes of these members again.
    if (gone.length > 0) this.core.effects.onceDurable(() => this.knownDisks.membersRemoved(gone))
  }

  /** Starts the grace period of the peers that have just left the membership, and ends it for any that are back. */
  private keepRemovedPeers(formerContacts: Readonly<Record<NodeId, string>>): void {
    const current = this.memberContacts()
    for (const [id, contact] of Object.entries(formerContacts)) {
      if (id in current) continue
      this.removedPeers.set(id, { contact, until: this.core.ports.clock.now() + this.core.options.farewell })
      this.scheduleDrop()
    }

    for (const id of this.removedPeers.keys()) if (id in current) this.removedPeers.delete(id)
  }

  /** The contacts of all members of the newest and the committed membership. The newest may still be rolled back. */
  private memberContacts(): Record<NodeId, string> {
    const contacts: Record<NodeId, string> = {}
    for (const membership of [this.committed, this.newest]) {
      if (membership === undefined) continue
      // A member without a contact is listed too, with an empty one.
      for (const id of membersOf(membership)) contacts[id] = ''
      Object.assign(contacts, membership.contacts)
    }
    return contacts
  }

  /** Tells the links which peers to connect to. */
  private connect(): void {
    // A peer with an empty contact has given no address.
    const temporary = [...this.unknownPeers, ...this.reachableRemovedPeers()].filter(
      ([, { contact }]) => contact !== '',
    )
    const temporaryContacts = Object.fromEntries(temporary.map(([id, { contact }]) => [id, contact]))
    this.core.ports.links.reconfigure({ ...this.introducersInUse(), ...temporaryContacts, ...this.memberContacts() })
  }

  /** A removed peer whose address belongs to its replacement would only be refused there. */
  private reachableRemovedPeers(): [NodeId, { readonly contact: string }][] {
    if (this.removedPeers.size === 0) return []

    const urlsIn = (contact: string): readonly string[] => (isContact(contact) ? readContact(contact).peerUrls : [])
    const takenUrls = new Set(Object.values(this.memberContacts()).flatMap(urlsIn))
    return [...this.removedPeers].filter(([, { contact }]) => !urlsIn(contact).some((url) => takenUrls.has(url)))
  }

  /** The introducers are used only until this member has learned a membership. */
  private introducersInUse(): Readonly<Record<NodeId, string>> {
    return hasMembers(this.newest) || hasMembers(this.committed) ? {} : this.introducers
  }

  /**
   * Whether to believe what this peer reports about this member, such as its removal or a lost disk. An unknown peer is
   * never believed, since it could be any process.
   */
  trusts(id: NodeId): boolean {
    return this.isMember(id) || this.removedPeers.has(id) || Object.hasOwn(this.introducersInUse(), id)
  }

  /** Whether the node is in the newest or the committed membership. */
  isMember(id: NodeId): boolean {
    return isMemberOf(this.newest, id) || isMemberOf(this.committed, id)
  }

  /** Called after a peer's handshake was accepted. */
  peerWelcomed({ from, contact, diskId: disk }: Hello): void {
    if (this.isMember(from)) {
      // If the peer was not yet a member during its handshake, its disk was not checked then.
      if (!this.knownDisks.checkDisk(from, disk)) this.requireHandshake(from)
      return
    }

    const previous = this.unknownPeers.get(from)
    if (previous?.contact === contact && previous.disk === disk) return

    // At the limit, the peer that has been here longest makes room.
    const [oldest] = this.unknownPeers.keys()
    if (previous === undefined && this.unknownPeers.size >= unknownPeersMax && oldest !== undefined) {
      this.unknownPeers.delete(oldest)
      this.requireHandshake(oldest)
    }

    this.unknownPeers.set(from, { contact, disk })
    this.connect()
  }

  /**
   * Closes the link to each removed peer whose grace period is over, unless the engine has yet to tell that peer of its
   * removal. Returns true if any removed peers are left.
   */
  dropRemovedPeers(now: Milliseconds): boolean {
    // The engine's list, unlike this class's own, has only the removed peers that it still has to notify.
    const notYetNotified = this.core.status.removedPeers
    const expired = [...this.removedPeers].filter(([id, { until }]) => until <= now && !notYetNotified.includes(id))
    for (const [id] of expired) {
      this.removedPeers.delete(id)
      this.requireHandshake(id)
    }

    if (expired.length > 0) this.connect()
    return this.removedPeers.size > 0
  }

  private scheduleDrop(): void {
    this.core.timers.ensure('removed-peers', this.core.options.farewell)
  }

  /** Makes the peer repeat its handshake, in which it is checked again and may be refused. */
  private requireHandshake(peer: NodeId): void {
    this.core.ports.links.requireHandshake(peer)
  }
}

function hasMembers(membership: Membership | undefined): boolean {
  if (membership === undefined) return false
  return membership.voters.length + membership.outgoing.length + membership.learners.length > 0
}

/** Whether the node is a voter, an outgoing voter or a learner of this membership. */
function isMemberOf(membership: Membership | undefined, id: NodeId): boolean {
  if (membership === undefined) return false
  const { voters, outgoing, learners } = membership
  return voters.includes(id) || outgoing.includes(id) || learners.includes(id)
}
