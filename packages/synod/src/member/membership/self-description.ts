import { Malformed, membersOf, Rejected, type Membership, type MembershipChange } from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'
import { mergeContact, writeContact, type Contact } from './contact.ts'
import type { ChangeAnswer } from './membership-changes.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'state' | 'status' | 'timers'>

type Change = (changes: readonly MembershipChange[], answer: ChangeAnswer) => void

/** Permanent refusals, for which retrying the same description does not help. */
const permanentRefusals: ReadonlySet<string> = new Set(['malformed', 'lost-disk'])

/** The metadata that a member publishes about itself. Set `peerUrls` only if its peer address has changed. */
export type MemberDescription = Pick<Contact, 'name' | 'clientUrls'> & Partial<Pick<Contact, 'peerUrls' | 'features'>>

/**
 * Publishes this member's disk ID, name and client URLs in the membership, through the log. It does so whenever the
 * membership has different values: on the first start, and after an operator has changed the settings.
 */
export class SelfDescription {
  private readonly core: Core
  private readonly change: Change
  private description: MemberDescription | undefined
  private isInFlight = false
  /** The last refusal that was logged, so that it is not logged again. */
  private loggedProblem: string | undefined

  constructor(core: Core, change: Change) {
    this.core = core
    this.change = change
    core.timers.on('publish', () => this.retry())
  }

  set(description: MemberDescription): void {
    this.description = description
    this.publishIfNew()
  }

  /**
   * Called when the engine starts, and after each membership change, which may have overwritten the description. A
   * learner publishes even before it appears in its own log, because the leader ignores it until its disk is known
   * (see `PeerSet`).
   */
  publishIfNew(): void {
    const hasWaited = false
    this.publishIfDifferent(hasWaited)
  }

  private scheduleRetry(): void {
    this.core.timers.ensure('publish', this.core.options.retry)
  }

  retry(): void {
    const hasWaited = true
    this.publishIfDifferent(hasWaited)
  }

  /**
   * Publishes the description if the membership has a different one. `hasWaited` is true after the retry interval.
   *
   * An uncommitted entry in a learner's log may be lost. The new leader ignores the learner until the membership
   * records its disk, so it would never send the entry that replaces the lost one. A learner therefore publishes again
   * if its entry stays uncommitted.
   */
  private publishIfDifferent(hasWaited: boolean): void {
    const { state, status } = this.core
    const { diskId } = state
    const { self } = this.core.options
    const { membership, committedMembership, leader } = status

    if (!state.runsEngine || this.isInFlight || diskId === undefined) return
    // This member is being removed, and the latest membership no longer has its contact.
    if (membersOf(committedMembership).includes(self) && !membersOf(membership).includes(self)) return

    const contact = writeContact({ ...this.description, disk: diskId })
    // The description is published if merging it into this member's contact changes nothing.
    const isPublishedIn = ({ contacts }: Membership): boolean =>
      mergeContact(contacts[self], contact) === contacts[self]
    try {
      if (isPublishedIn(membership)) {
        if (isPublishedIn(committedMembership) || !membership.learners.includes(self)) return
        if (!hasWaited || leader === undefined) return this.scheduleRetry()
      }
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      this.logProblem(error.message)
      return
    }

    this.isInFlight = true
    this.change([{ type: 'update', id: self, contact }], (outcome) => {
      this.isInFlight = false
      // The update has succeeded, but the description may have changed meanwhile.
      if ('membership' in outcome) return this.publishIfNew()

      if (outcome instanceof Rejected && permanentRefusals.has(outcome.detail.code)) this.logProblem(outcome.message)
      // Retry indefinitely.
      this.scheduleRetry()
    })
  }

  private logProblem(why: string): void {
    if (why === this.loggedProblem) return
    this.loggedProblem = why
    this.core.ports.log.error(`cannot publish this member's name and client URLs: ${why}`)
  }
}
