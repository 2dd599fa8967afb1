import {
  majority,
  simpleMembership,
  type DiskError,
  type Halt,
  type Hello,
  type NodeId,
  type Ports,
  type Refusal,
} from '../core/index.ts'
import type { Admission } from './admission.ts'
import { JoinerHandshakes } from './joiner-handshakes.ts'
import type { Joiners } from './joiners.ts'
import { withAdvice, type Role } from './lost-directory.ts'
import { Directory, runOpening, writeIdentityFiles, type Identity, type Peers } from '../member/disk/directory.ts'
import { waitOrThrow, type Task } from '../member/base/task.ts'
import { KnownDisks } from '../member/membership/known-disks.ts'

/** The dependencies of `DirectoryAdmission`. */
export interface DirectoryAdmissionParts {
  readonly ports: Ports
  /** Whom the directory must belong to. Its `diskId` is used only if the directory is new. */
  readonly identity: Identity
  /** The contacts of the founding members. A contact is the text in which a node publishes its name and address. */
  readonly contacts: Readonly<Record<NodeId, string>>
  /** `member` for a founding member. A joiner is a `signer`, or an `observer` if it signs nothing. */
  readonly role: Role
  /** Whether the protocol admits joiners. */
  isOpen(): boolean
  /** The joiners that are connected to this participant. Undefined if it accepts none, whatever its protocol. */
  readonly joiners?: Joiners | undefined
  /** Called if the `peers` file cannot be written. The participant must then stop. */
  failed(error: DiskError): void
}

/**
 * Keeps a participant whose disk was wiped from rejoining under its old name, because it has forgotten its promises.
 *
 * The _participants_ of a protocol are its founding _members_, and any _joiners_ that connect to them later.
 *
 * Every new data directory gets a random disk ID, which the participant presents in each handshake. Participants record
 * each other's disk IDs in their file `peers`, which `KnownDisks` manages, and refuse a known name with a different ID.
 * A participant with a new disk may start only once enough others have accepted that disk. It is then _admitted_:
 *
 * - A founding member needs all other members. See "Disk identity" in member/membership/README.md, rules 1 and 2.
 * - A signer (a joiner that signs blocks or votes) needs a majority of the members. Any two majorities share a member,
 *   so a second disk under the same name meets a member that remembers the first.
 * - An observer (a joiner that signs nothing) has no promises to forget, so one member is enough.
 */
export class DirectoryAdmission implements Admission {
  private readonly parts: DirectoryAdmissionParts
  private readonly directory: Directory
  private readonly knownDisks: KnownDisks
  /** Undefined if this participant accepts no joiners. */
  private readonly joinerHandshakes: JoinerHandshakes | undefined
  /** The contents of the file `identity`, once it has been read or created. It has the actual disk ID. */
  private identity: Identity | undefined
  private isAdmitted = false
  /** For a joiner: the members that have accepted it since its start. */
  private readonly welcomedBy = new Set<NodeId>()
  /** For a joiner: the members that refuse it for a lasting reason. */
  private readonly refusedBy = new Set<NodeId>()
  /** The callback of `onceAdmitted`. */
  private start: (() => void) | undefined

  constructor(parts: DirectoryAdmissionParts) {
    this.parts = parts
    const { ports, contacts, identity } = parts
    this.directory = new Directory(ports.disk, ports.checksum)
    this.knownDisks = new KnownDisks(this.directory, {
      ...identity,
      peersSetting: '`members`',
      log: ports.log,
      clock: ports.clock,
      membership: simpleMembership(Object.keys(contacts), contacts),
      isMember: (id) => this.isMember(id),
      // A "stranger" is a peer that is not a member, so here it is a joiner. `greetedByJoiner` decides about those.
      admitsStranger: () => true,
      // Called once all members have accepted this participant's disk, and the `peers` file says so.
      confirmed: () => this.admit(),
      // This participant has nothing to do when it has accepted a peer.
      peerWelcomed: () => undefined,
      failed: (error) => parts.failed(error),
    })
    if (parts.joiners !== undefined) this.joinerHandshakes = new JoinerHandshakes(this.knownDisks, parts.joiners)
  }

  get diskId(): string | undefined {
    return this.identity?.diskId
  }

  open(hasJournal: boolean, done: (refused: Halt | undefined) => void): void {
    runOpening(this.readDirectory(hasJournal), done)
  }

  /**
   * Reads the files `identity` and `peers`, or creates them in a new directory. `yield*` waits for a disk operation,
   * like `await`.
   *
   * A directory is set up in three steps: it gets the file `identity`, then the protocol's journal, and finally
   * `confirmed` is set in `peers`, which records the admission. If a later step has happened but the result of an
   * earlier one is missing, the directory is damaged.
   */
  private *readDirectory(hasJournal: boolean): Task<Halt | undefined> {
    const { directory } = this
    const { identity: wanted, ports } = this.parts

    const found = yield* waitOrThrow<Identity | undefined>((done) => directory.readIdentity(done))
    if (found === undefined) {
      if (hasJournal) return corrupt('the directory has a journal but no "identity" file')
      yield* writeIdentityFiles(directory, wanted)
      ports.log.info('formatted an empty directory', wanted)
    } else {
      const mismatch = mismatchOf(found, wanted)
      if (mismatch !== undefined) return mismatch
    }
    this.identity = found ?? wanted

    const peers = yield* waitOrThrow<Peers | undefined>((done) => directory.readPeers(done))
    if (peers === undefined) return corrupt('the directory has no "peers" file')
    if (peers.confirmed && !hasJournal) return corrupt('the directory has lost its journal')

    this.isAdmitted = peers.confirmed
    this.knownDisks.restore(peers)
    // Apart from those of the members, only the disks of signers are saved.
    for (const id of Object.keys(peers.disks)) {
      if (!this.isMember(id)) this.joinerHandshakes?.restoreSigner(id)
    }

    // An earlier process may have crashed after renaming one of these files into place, but before syncing the
    // directory. Sync it now, so that a power loss cannot undo what was just read.
    return yield* waitOrThrow((done) => ports.disk.syncDirectory(done))
  }

  private isMember(id: NodeId): boolean {
    return Object.hasOwn(this.parts.contacts, id)
  }

  // Admitting others

  /** Handles a peer's handshake. Calls `answer` with a refusal, or with undefined to accept the peer. */
  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    if (this.isMember(hello.from)) this.knownDisks.greeted(hello, answer)
    else this.greetedByJoiner(hello, answer)
  }

  private greetedByJoiner(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    const { joinerHandshakes } = this
    const { identity } = this.parts
    if (joinerHandshakes === undefined || !this.parts.isOpen()) {
      const message = `${JSON.stringify(hello.from)} is not one of the participants, and ${identity.self} admits no joiners`
      answer({ code: 'unknown-member', message })
      return
    }

    // Until this member is admitted, its own disk may be a replacement that has forgotten the disks of earlier joiners.
    if (!this.isAdmitted) return answer({ code: 'busy', message: `${identity.self} has not met all members yet` })

    joinerHandshakes.greeted(hello, answer)
  }

  disconnected(from: NodeId): void {
    this.parts.joiners?.remove(from)
  }

  // Being admitted

  /** Called when the member `by` has accepted this participant's handshake. */
  welcomed(by: NodeId): void {
    const { role, contacts } = this.parts
    if (role === 'member') {
      this.knownDisks.handshakeAccepted(by)
      return
    }

    this.welcomedBy.add(by)
    if (role === 'observer') {
      this.admit()
      return
    }

    // A signer needs only a majority. `KnownDisks` records an admission only once every member has accepted the disk,
    // so it is told that all of them have.
    const members = Object.keys(contacts)
    if (this.welcomedBy.size < majority(members.length)) return
    for (const member of members) this.knownDisks.handshakeAccepted(member)
  }

  /** Called when `by` has refused this participant's handshake. Returns a `Halt` if this participant must stop. */
  refused(by: NodeId, { code, message }: Refusal): Halt | undefined {
    // A joiner must not be able to stop a member.
    if (!this.isMember(by)) return undefined

    const { identity, role } = this.parts
    if (code === 'lost-disk')
      return { code, message: `${by} reports that ${identity.self} has lost its disk, and with it its promises` }
    if (code === 'running-elsewhere') return { code, message: `${message} (reported by ${by}): stop one of them` }

    // Other refusals never stop a member.
    return role === 'member' ? undefined : this.refusedAsJoiner(by, { code, message })
  }

  /** A joiner gives up if every member refuses it for a lasting reason, and none has ever accepted it. */
  private refusedAsJoiner(by: NodeId, { code, message }: Refusal): Halt | undefined {
    const { identity, contacts } = this.parts
    const isTemporary = code === 'busy'
    const wasEverAccepted = this.welcomedBy.size > 0
    if (isTemporary || wasEverAccepted) return undefined

    this.refusedBy.add(by)
    if (this.refusedBy.size < Object.keys(contacts).length) return undefined

    // This refusal is about the protocol or its rules, and says itself what to change.
    if (code === 'engine-mismatch')
      return { code: 'incompatible', message: `every member refuses the joiner ${identity.self}: ${message}` }
    return {
      code: 'incompatible',
      message:
        `every member refuses the joiner ${identity.self} (${by}: ${message}). Check that \`group\` and \`members\` ` +
        'are the same as on the members',
    }
  }

  advise(halt: Halt): Halt {
    return withAdvice(halt, this.parts.role, this.parts.isOpen())
  }

  private admit(): void {
    this.isAdmitted = true
    this.start?.()
  }

  onceAdmitted(start: () => void): void {
    this.start = start
    if (this.isAdmitted) start()
  }
}

/** The fields of an identity that must match, and how a message describes each. */
const identityFields = [
  { field: 'protocol', description: 'was written by the protocol' },
  { field: 'self', description: 'belongs to the participant' },
  { field: 'cluster', description: 'belongs to the group' },
] as const

/** Returns a `Halt` if the identity that was `found` on disk is not the one that the settings describe. */
function mismatchOf(found: Identity, wanted: Identity): Halt | undefined {
  for (const { field, description } of identityFields) {
    if (found[field] === wanted[field]) continue

    const message = `this directory ${description} ${found[field]}, not ${wanted[field]}: use another directory, or the original settings`
    return { code: 'incompatible', message }
  }
  return undefined
}

function corrupt(message: string): Halt {
  return { code: 'corrupt', message }
}
