import {
  Malformed,
  membersOf,
  Rejected,
  type Membership,
  type MembershipChange,
  type NodeId,
} from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { addressProblem } from './change-validation.ts'
import { mergeContact, readContact, withRestore, writeContact, type Contact } from './contact.ts'
import type { ChangeAnswer } from './membership-changes.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'state' | 'status' | 'timers'>

/** Requests membership changes, and calls `answer` with the outcome. */
type Change = (changes: readonly MembershipChange[], answer: ChangeAnswer) => void

/**
 * The errors that an operator must fix: the metadata is invalid, or the cluster knows this member with another disk.
 */
const operatorErrorCodes: ReadonlySet<string> = new Set(['malformed', 'lost-disk'])

/**
 * The metadata that a member publishes about itself. Set `peerUrls` only if the member's peer address has changed.
 * `features` lists the data formats that the member supports and earlier releases do not.
 */
export type MemberDescription = Pick<Contact, 'name' | 'clientUrls'> & Partial<Pick<Contact, 'peerUrls' | 'features'>>

/**
 * Keeps this member's _contact_ up to date. A contact is the metadata that the cluster's membership holds about one
 * member: its name, its URLs, and the ID of its disk, by which the cluster notices if the disk has been replaced.
 *
 * The contact is out of date on the first start, and after an operator has changed the member's settings. This class
 * then _publishes_ the current values, by requesting a membership change that is replicated through the log.
 */
export class SelfDescription {
  private readonly core: Core
  private readonly requestChange: Change
  private description: MemberDescription | undefined
  /** The name of the restore that the contact must record, if any. */
  private restoreName: string | undefined
  private isUpdateInFlight = false
  /** Whether the leader has refused this member's peer URLs, because one of them was recorded for another member. */
  private wasAddressTaken = false
  /** The last problem that was logged, so that retries do not log it again. */
  private loggedProblem: string | undefined

  constructor(core: Core, change: Change) {
    this.core = core
    this.requestChange = change
    core.timers.on('publish', () => this.retry())
  }

  /** Sets the metadata to publish. Until this is called, only the disk ID is published. */
  set(description: MemberDescription): void {
    this.description = description
    this.publishIfNew()
  }

  /** Records in the contact that the cluster has recovered from the restore with this name. */
  recordRestore(name: string): void {
    this.restoreName = name
    this.publishIfNew()
  }

  /** Called when the member starts, and after each membership change, which may have overwritten the contact. */
  publishIfNew(): void {
    this.publishIfNeeded('possible-change')
  }

  /** Called when the timer that `scheduleRetry` has set fires. */
  retry(): void {
    this.publishIfNeeded('retry-timer')
  }

  /** Sets the timer, unless it is already running. */
  private scheduleRetry(): void {
    const retryInterval = this.core.options.retry
    this.core.timers.ensure('publish', retryInterval)
  }

  /**
   * What happens depends on how far the current values have got:
   *
   * - If they are not in the latest membership, they are published.
   * - If they are in the committed membership too, nothing is left to do.
   * - In between, a new leader may still discard them. A voter waits, and a learner publishes again after a while.
   */
  private publishIfNeeded(trigger: 'possible-change' | 'retry-timer'): void {
    const { state, status } = this.core
    const { diskId } = state
    const { self } = this.core.options
    const { membership, committedMembership, leader } = status

    // Nothing can be published until the member has read its disk and started its consensus engine.
    if (!state.runsEngine || diskId === undefined) return
    if (this.isUpdateInFlight) return
    const isBeingRemoved = membersOf(committedMembership).includes(self) && !membersOf(membership).includes(self)
    if (isBeingRemoved) return

    // Contacts are JSON strings. Our values are published if merging them into the recorded contact changes nothing.
    let contact: string
    const isPublishedIn = ({ contacts }: Membership): boolean =>
      mergeContact(contacts[self], contact) === contacts[self]
    try {
      contact = writeContact({ ...this.publishableDescription(membership), disk: diskId })
      if (this.restoreName !== undefined) contact = withRestore(contact, membership.contacts[self], this.restoreName)

      if (isPublishedIn(membership)) {
        if (isPublishedIn(committedMembership)) return this.releasePeerUrls()

        // If the update is discarded, a voter learns of that from the new leader, and then publishes again.
        if (!membership.learners.includes(self)) return

        // A learner might never learn of it: a leader ignores a learner until the membership has the learner's disk ID,
        // and that ID would be discarded with the update. So a learner publishes again after one retry interval,
        // provided that it knows a leader.
        const shouldWait = trigger !== 'retry-timer' || leader === undefined
        if (shouldWait) return this.scheduleRetry()
      }
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.logProblem(error.message)
      return
    }

    this.publish(self, contact)
  }

  /**
   * The description, without its peer URLs while another member has one of them. Members that have exchanged addresses
   * would otherwise block each other's client URLs and features too, because the leader refuses an update as a whole.
   */
  private publishableDescription(membership: Membership): MemberDescription | undefined {
    if (!this.wasAddressTaken || this.description === undefined) return this.description

    const { peerUrls = [], ...otherFields } = this.description
    const isStillTaken = addressProblem(this.core.options.self, peerUrls, { membership }) !== undefined
    return isStillTaken ? otherFields : this.description
  }

  /** Once the peer URLs are recorded, an operator may change them, before the member restarts at the new ones. */
  private releasePeerUrls(): void {
    if (this.description?.peerUrls === undefined) return

    const { peerUrls, ...otherFields } = this.description
    const recorded = readContact(this.core.status.committedMembership.contacts[this.core.options.self]).peerUrls
    if (peerUrls.every((url) => recorded.includes(url))) this.description = otherFields
  }

  private publish(self: NodeId, contact: string): void {
    this.isUpdateInFlight = true
    this.requestChange([{ type: 'update', id: self, contact }], (outcome) => {
      this.isUpdateInFlight = false
      const hasSucceeded = 'membership' in outcome
      // Check again after a success, because `set` may have been called while the update was in flight.
      if (hasSucceeded) return this.publishIfNew()

      // Every failure is retried, without a limit. Only those that need the operator's attention are logged.
      if (outcome instanceof Rejected && operatorErrorCodes.has(outcome.detail.code)) this.logProblem(outcome.message)
      if (outcome instanceof Rejected && outcome.detail.code === 'exists') this.handleTakenAddress(outcome.message)
      this.scheduleRetry()
    })
  }

  private handleTakenAddress(why: string): void {
    if (this.wasAddressTaken) return
    this.wasAddressTaken = true

    this.core.ports.log.warn(
      `cannot record this member's new peer address yet: ${why}. It will be recorded once that member has another ` +
        'address. If members have exchanged addresses, give one of them an unused address for a moment',
    )
  }

  private logProblem(why: string): void {
    if (why === this.loggedProblem) return
    this.loggedProblem = why
    this.core.ports.log.error(`cannot publish this member's name and client URLs: ${why}`)
  }
}
