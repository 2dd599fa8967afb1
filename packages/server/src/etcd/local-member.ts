import { faultModels } from 'synod/internal/assembly/names'
import type { EngineName } from 'synod/internal/assembly/names'
import type { FaultModel } from 'synod/internal/core'
import { membersOf, Rejected, Writer } from 'synod/internal/core'
import type { Failure, Membership } from 'synod/internal/core'
import { defaultOperationBytes, readContact } from 'synod/internal/member'
import { Budget, encodeOperation, rowOf, withoutCaller } from 'synod/internal/store'
import type { BareOperation, Operation, Store, StoreContext, StoreError } from 'synod/internal/store'
import type { OpenedMember } from '../open-member.ts'
import type { Member } from '../proto/message-types.ts'
import { features, membersWithout } from './cluster/features.ts'

export type Replicated = Pick<OpenedMember, 'identity' | 'replica' | 'machine' | 'applied' | 'mayLackUsersChange'>

/** The member that this process runs. Gives access to its replicated state, and proposes operations. */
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

  /** Whether the store has every change to the permissions that this member has acknowledged, in any of its runs. */
  get knowsPermissions(): boolean {
    return this.machine.hasCaughtUp || !(this.mayLackUsersChange || this.replica.status.repairing)
  }

  /**
   * Whether this member has no vote, or does not know its membership yet. It counts as a voter as soon as the newest
   * membership in its log says so, because after a restart it does not know which part of the log is committed.
   */
  get isLearner(): boolean {
    const { committedMembership, membership } = this.replica.status
    return ![committedMembership, membership].some(
      ({ voters, outgoing }) => voters.includes(this.identity.self) || outgoing.includes(this.identity.self),
    )
  }

  /** Proposes an operation that has been validated. */
  submit(operation: Operation, context: StoreContext): void {
    const refused = this.refusalOf(withoutCaller(operation))
    if (refused !== undefined) return void setImmediate(() => context.applied(refused))
    const out = this.operation
    out.reset()
    encodeOperation(out, operation)
    const tooLarge = out.length > defaultOperationBytes ? this.refuseLarge() : undefined
    if (tooLarge !== undefined) return void setImmediate(() => context.failed(tooLarge))
    this.replica.submit(out.control.subarray(0, out.length), context)
  }

  /** Makes the proposer's checks from the operation's row. */
  private refusalOf(operation: BareOperation): StoreError | undefined {
    const { feature, budget } = rowOf(operation)
    if (feature !== undefined && feature.isImplied?.(this.store, this.faultModel.isByzantine) !== true) {
      const lacking = membersWithout(this, feature.name)
      if (lacking.length > 0) return unsupported(feature.title, lacking)
    }
    return budget.isOutsideQuota === true ? new Budget().refuse(this.store, operation) : undefined
  }

  /** A member of an earlier release could not receive the entry, nor any entry after it. */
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
    return [...(noSpace ? ['NOSPACE'] : []), ...(corrupt ? ['CORRUPT'] : [])]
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
  const reason = `${members.join(', ')} was not started yet, or runs an older release`
  return { type: 'error', code: 9, message: `synod: ${title} needs the support of all members: ${reason}` }
}
