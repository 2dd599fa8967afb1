import { faultModels } from 'synod/internal/assembly/names'
import type { EngineName } from 'synod/internal/assembly/names'
import type { FaultModel } from 'synod/internal/core'
import { membersOf, present, Rejected, Writer } from 'synod/internal/core'
import type { Failure, Membership } from 'synod/internal/core'
import { defaultOperationBytes, readContact } from 'synod/internal/member'
import { Budget, encodeOperation, levels, levelTooLow, raiseTo, rowOf, withoutCaller } from 'synod/internal/store'
import type { Operation, Store, StoreContext, StoreError } from 'synod/internal/store'
import type { OpenedMember } from './opened-member.ts'
import type { Member } from '../proto/message-types.ts'
import { features, membersWithout } from './cluster/features.ts'
import { membersLacking, nextAutomaticLevel } from './cluster/raise-conditions.ts'

export type Replicated = Pick<OpenedMember, 'identity' | 'replica' | 'machine' | 'applied' | 'mayLackUsersChange'>

/** Ignores the outcome of a raise of the cluster level. If the raise fails, so does the operation that needs it. */
const withoutResponse: StoreContext = { applied: () => {}, readable: () => {}, failed: () => {} }

/**
 * The member that this process runs, as the handlers of etcd's API see it. Gives access to its replicated state, and
 * proposes operations.
 *
 * Some operations need a minimum cluster level, which ensures that every member can apply them. `submit` raises the
 * level first if necessary. The store's README describes the levels.
 */
export class LocalMember {
  readonly startedAt: number = performance.now()
  readonly identity: Replicated['identity']
  readonly replica: Replicated['replica']
  readonly machine: Replicated['machine']
  readonly applied: Replicated['applied']
  readonly mayLackUsersChange: boolean
  readonly faultModel: FaultModel
  /** One buffer for all operations: the replica copies what it is given. */
  private readonly operation = new Writer()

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

  /** Whether a repair has discarded the store and it has not caught up yet. No decision may depend on it then. */
  get isRolledBack(): boolean {
    return !this.machine.hasCaughtUp && this.faultModel.isByzantine && this.replica.status.repairing
  }

  /**
   * Whether the store has every change to the permissions that this member has acknowledged, also before a restart. If
   * not, it must not check permissions until it has caught up.
   */
  get knowsPermissions(): boolean {
    return this.machine.hasCaughtUp || !(this.mayLackUsersChange || this.replica.status.repairing)
  }

  /**
   * Whether this member has no vote, or does not know its membership yet. It counts as a voter as soon as the newest
   * membership in its log says so, because after a restart it does not know which part of the log is committed.
   */
  get isLearner(): boolean {
    const { committedMembership, membership } = this.replica.status
    const { self } = this.identity
    const votesIn = ({ voters, outgoing }: Membership): boolean => voters.includes(self) || outgoing.includes(self)
    return !votesIn(committedMembership) && !votesIn(membership)
  }

  /** Proposes an operation that has been validated. The context learns of a refusal in a later tick. */
  submit(operation: Operation, context: StoreContext): void {
    const refused = this.prepare(operation)
    if (refused !== undefined) return void setImmediate(() => context.applied(refused))

    const out = this.operation
    out.reset()
    encodeOperation(out, operation)

    const tooLarge = out.length > defaultOperationBytes ? this.refuseLarge() : undefined
    if (tooLarge !== undefined) return void setImmediate(() => context.failed(tooLarge))

    // `control` is the writer's buffer.
    this.replica.submit(out.control.subarray(0, out.length), context)
  }

  /**
   * Checks an operation before it is proposed, and raises the cluster level if it needs that. Returns why the operation
   * is refused, or undefined if it may be proposed. `rowOf` gives the requirements of each type of operation.
   */
  private prepare(operation: Operation): StoreError | undefined {
    const bare = withoutCaller(operation)
    const { level, budget } = rowOf(bare)

    // What the storage quota does not count has a limit of its own.
    const overBudget = budget.isOutsideQuota === true ? new Budget().refuse(this.store, bare) : undefined
    if (overBudget !== undefined) return overBudget

    return level > 0 && level > this.store.level ? this.raiseFor(operation, level) : undefined
  }

  /**
   * Proposes the raise that an operation needs, or returns why the cluster cannot have that level. The operation follows
   * without waiting: if the raise is lost or overtaken, every member rejects the operation.
   */
  private raiseFor(operation: Operation, level: number): StoreError | undefined {
    const { store } = this
    // `adds` names the level's feature. `raise` says how the level is reached: an `implicit` one needs no entry in the
    // log, only the support of all members, and an `automatic` one is raised by the leader.
    const { adds, raise } = present(levels[level], 'every operation has a level from the table')

    // Every release that has PBFT supports the implicit levels. Do not ask the members, since a faulty one could lie.
    if (raise === 'implicit' && this.faultModel.isByzantine) return undefined

    const lacking = membersLacking(this, level)
    if (lacking.length > 0) return unsupported(adds, lacking)
    if (raise === 'implicit') return undefined

    // Only the leader may bring an automatic level into force, and it is about to.
    const automatic = nextAutomaticLevel(store.level)
    if (automatic !== undefined && automatic <= level) return levelTooLow(level, store.level)

    // A raise cannot be undone, so a request that is going to be rejected must not cause one.
    const forbidden = store.checkPermission(operation) ?? store.checkAlarms(operation)
    if (forbidden !== undefined) return forbidden

    this.submit(raiseTo(level), withoutResponse)
    return undefined
  }

  /**
   * Refuses a very large operation while any member lacks support for large frames. That member could not receive the
   * entry, nor any entry after it.
   */
  private refuseLarge(): Rejected | undefined {
    const older = membersWithout(this, features.largeFrames)
    if (older.length === 0) return undefined

    const message = `a write of more than 14 MiB needs this release on all members: upgrade or start ${older.join(', ')}`
    return new Rejected(message, { code: 'too-large' })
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
    return membersOf(membership).map((node) => {
      const { name, peerUrls, clientUrls } = readContact(membership.contacts[node])
      const isLearner = membership.learners.includes(node)
      return { id: BigInt(`0x${node}`), name, peerUrls, clientUrls, isLearner }
    })
  }
}

function unsupported(title: string, members: readonly string[]): StoreError {
  const failedPrecondition = 9
  const reason = `${members.join(', ')} was not started yet, or runs an older release`
  return {
    type: 'error',
    code: failedPrecondition,
    message: `synod: ${title} needs the support of all members: ${reason}`,
  }
}
