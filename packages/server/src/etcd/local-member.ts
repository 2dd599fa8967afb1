import { faultModels } from 'synod/internal/assembly/names'
import type { EngineName } from 'synod/internal/assembly/names'
import type { FaultModel } from 'synod/internal/core'
import { generationOf, membersOf, Writer } from 'synod/internal/core'
import type { Failure, Membership } from 'synod/internal/core'
import { readContact } from 'synod/internal/member'
import { encodeOperation } from 'synod/internal/store'
import type { Operation, Store, StoreContext } from 'synod/internal/store'
import type { OpenedMember } from './opened-member.ts'
import type { Member } from '../proto/message-types.ts'
import type { Origin } from '../snapshots/origin.ts'
import { checkAndRaiseLevel } from './proposal-checks.ts'

/** The parts of a running member from which a `LocalMember` is made. */
export type Replicated = Pick<OpenedMember, 'identity' | 'replica' | 'machine' | 'applied' | 'mayLackUsersChange'>

/** Keeps writes from being proposed for a while. */
export interface WriteGate {
  holds(operation: Operation): boolean
  /** Takes over an encoded operation, and later submits it to the replica, or fails it. It must copy `bytes`. */
  hold(bytes: Uint8Array, context: StoreContext): void
}

/**
 * The member that this process runs, as the handlers of etcd's API see it. Gives access to its replicated state, and
 * proposes operations.
 */
export class LocalMember {
  readonly startedAt: number = performance.now()
  readonly identity: Replicated['identity']
  /** The consensus side of the member, which orders operations and confirms reads. */
  readonly replica: Replicated['replica']
  /**
   * The state machine, which applies the ordered operations to the store. Its `hasCaughtUp` is false after a start,
   * until it has served a linearizable read or one of this member's own operations.
   */
  readonly machine: Replicated['machine']
  /** Returns the index up to which the store has applied the log. */
  readonly applied: Replicated['applied']
  /**
   * True if this member may have acknowledged a change to users or roles before its restart, which is missing from the
   * state that it has restored from its disk.
   */
  readonly mayLackUsersChange: boolean
  readonly faultModel: FaultModel
  /** Holds the writes of a new cluster until it has its level. The server sets it before it listens for clients. */
  gate: WriteGate | undefined
  /** One buffer for all operations: the replica copies what it is given. */
  private readonly writer = new Writer()

  constructor({ identity, replica, machine, applied, mayLackUsersChange = false }: Replicated, engine: EngineName) {
    this.identity = identity
    this.replica = replica
    this.machine = machine
    this.applied = applied
    this.mayLackUsersChange = mayLackUsersChange
    this.faultModel = faultModels[engine]
  }

  /** The current store. Do not keep it: installing a snapshot replaces it. */
  get store(): Store {
    return this.machine.store
  }

  /**
   * Whether the store has been set back to an older state, so that no decision may depend on it. A member that has lost
   * data is _repaired_ by its peers. In Byzantine mode, that repair begins by discarding the store.
   */
  get isRolledBack(): boolean {
    return !this.machine.hasCaughtUp && this.faultModel.isByzantine && this.replica.status.repairing
  }

  /** What a snapshot file of this member's store says about where it comes from. */
  get snapshotOrigin(): Origin {
    // PBFT has no recoveries from a reverted majority, and uses that part of its term to count changes of its members.
    const generation = this.faultModel.isByzantine ? 0 : generationOf(this.replica.status.term)
    return { cluster: this.identity.cluster, generation: String(generation) }
  }

  /**
   * Whether the store has every change to the permissions that this member has ever acknowledged. A restart or a repair
   * can lose such a change. The member must then not check permissions until it has caught up with the cluster.
   */
  get knowsPermissions(): boolean {
    if (this.machine.hasCaughtUp) return true
    return !this.mayLackUsersChange && !this.replica.status.repairing
  }

  /**
   * Whether this member has no vote, or does not know its membership yet.
   *
   * A vote in the newest membership in the log is enough, even if that membership is not known to be committed. After a
   * restart, the member does not know which part of its log is committed.
   */
  get isLearner(): boolean {
    const { committedMembership, membership } = this.replica.status
    const { self } = this.identity
    // During a membership change, `outgoing` holds the previous voters, who still vote.
    const votesIn = ({ voters, outgoing }: Membership): boolean => voters.includes(self) || outgoing.includes(self)
    return !votesIn(committedMembership) && !votesIn(membership)
  }

  /**
   * Proposes an operation that has been validated. The outcome goes to `context`, never before this method returns.
   * `context.applied` gets the store's result or error, and `context.failed` gets any other failure.
   */
  submit(operation: Operation, context: StoreContext): void {
    // A newer kind of operation may first need a higher "cluster level", which says what all members can apply. If that
    // is impossible, or the operation exceeds a limit, it is refused with an error as if the store had produced it.
    const refused = checkAndRaiseLevel(this, operation)
    if (refused !== undefined) {
      setImmediate(() => context.applied(refused))
      return
    }

    const out = this.writer
    out.reset()
    encodeOperation(out, operation)

    if (this.gate?.holds(operation) === true) this.gate.hold(out.written, context)
    else this.replica.submit(out.written, context)
  }

  /** Calls `readable` when the store is recent enough for a linearizable read. */
  read(readable: () => void, failed: (failure: Failure) => void): void {
    this.replica.read({ readable, failed, applied: () => {} })
  }

  /** The active alarms, by their names in the API. */
  alarms(): readonly string[] {
    const { noSpace, corrupt } = this.store.alarms
    const names: string[] = []
    if (noSpace) names.push('NOSPACE')
    if (corrupt) names.push('CORRUPT')
    return names
  }

  /** The members, ordered by id. A member has an empty name until it has published one. */
  members(membership: Membership = this.replica.status.committedMembership): Member[] {
    // The engine has a member's ID as a hexadecimal string, and its name and URLs as an encoded "contact".
    return membersOf(membership).map((node) => {
      const { name, peerUrls, clientUrls } = readContact(membership.contacts[node])
      const isLearner = membership.learners.includes(node)
      return { id: BigInt(`0x${node}`), name, peerUrls, clientUrls, isLearner }
    })
  }
}
