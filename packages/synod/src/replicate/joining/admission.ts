import { isError, membersOf, type Logger, type MembershipChange, type NodeId } from '../../core/index.ts'
import { addressIn, readContact } from '../../member/index.ts'
import type { LocalMember, MachineMember } from '../base/local-member.ts'
import { isName, joiningMember, nameOf } from '../base/names.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaParts } from '../replica-parts.ts'
import { markIn } from './founding-mark.ts'
import { foundingList, type Answer, type Question } from './messages.ts'
import { MissedMembers } from './missed-members.ts'
import { removedByOperator, removedNamesIn, tokenIn, withToken } from './removed-names.ts'

/** A member is replaced only after a quorum has missed it for this many election timeouts. */
const missedTimeouts = 10

interface AdmissionParts extends Pick<ReplicaParts, 'description' | 'host' | 'isRestored' | 'joinsAutomatically'> {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'isJoining' | 'electionTimeout' | 'change'>
  readonly watched: Pick<MachineMember, 'status' | 'health' | 'options' | 'introduce' | 'peerDisks'>
  readonly signals: Signals
  readonly log: Logger
}

/**
 * A running member's side of `join: 'auto'`. It answers the questions of processes with an empty directory. As the
 * leader, it adds such a process to the cluster, in place of the former member of that name if there is one.
 *
 * It responds at once, and does not wait for a membership change. The asker repeats its question until it finds its
 * token in the membership.
 */
export class Admission {
  private readonly parts: AdmissionParts
  /** Undefined unless this member has `join: 'auto'`. */
  private readonly missed: MissedMembers | undefined
  private isChanging = false
  /** Why the last change has failed, and the token of the process for which it was made. */
  private lastFailure: { readonly token: string; readonly message: string } | undefined

  constructor(parts: AdmissionParts) {
    this.parts = parts
    if (parts.joinsAutomatically === true) this.missed = new MissedMembers({ ...parts, now: parts.host.now })
  }

  /** Returns undefined while the member is starting, and after it has stopped. Call it outside `enter`. */
  answer(question: Question): Answer | undefined {
    const { member, watched, description, isRestored = false } = this.parts
    const { name } = description
    const introduction = watched.introduce()
    if (introduction === undefined) return undefined

    const disks = watched.peerDisks
    if (member.isJoining) {
      const list = this.ownList(introduction.protocol)
      // It could not have formatted an empty directory without the consent.
      const hasConsent = !isRestored
      return { type: 'empty', name, disks, isRestored, list, mark: markIn(introduction.cluster), hasConsent }
    }

    const isRequest = question.cluster === introduction.cluster && member.status.leading
    const obstacle = isRequest ? this.admit(question) : undefined
    return { type: 'member', name, disks, self: member.self, introduction, obstacle }
  }

  /** The list with which this initial member has formatted its directory. */
  private ownList(engine: string): string {
    const { contacts } = this.parts.member.status.membership
    const urls = Object.entries(contacts).map(([name, contact]) => [name, readContact(contact).peerUrls[0] ?? ''])
    return foundingList(engine, Object.fromEntries(urls) as Record<string, string>)
  }

  /** Begins to add the asker if that is allowed now. Returns what the asker is waiting for. */
  private admit(question: Question): string {
    const { name, url, token } = question
    const { membership } = this.parts.member.status
    const beingAdded = 'the leader is adding this member'

    if (this.missed === undefined) return this.notAutomatic(name)
    if (!isName(name)) return 'its name is not valid'
    if (addressIn(url) === undefined) return 'its address is not valid'
    if (removedNamesIn(membership).includes(name)) return removedByOperator(name)

    const former = membersOf(membership).find((id) => nameOf(id, membership) === name)
    if (former !== undefined && tokenIn(membership.contacts[former]) === token) return beingAdded

    const reasonToKeep = former === undefined ? undefined : this.reasonToKeep(former, name, this.missed)
    if (reasonToKeep !== undefined) return reasonToKeep

    const failure = this.lastFailure?.token === token ? this.lastFailure.message : undefined
    if (!this.isChanging) void this.add(question, former)
    return failure === undefined ? beingAdded : `the leader cannot add this member yet: ${failure}`
  }

  private notAutomatic(name: string): string {
    return (
      `the leader, ${this.parts.description.name}, was started without \`join: 'auto'\`. Set that on all members, or ` +
      `add ${name} with \`synod replicate add\` or \`addMember\`, after removing any former member of that name`
    )
  }

  private reasonToKeep(former: NodeId, name: string, missed: MissedMembers): string | undefined {
    const required = missedTimeouts * this.parts.member.electionTimeout
    const duration = missed.durationOf(former)
    if (duration !== undefined && duration >= required) return undefined

    const rule = `this process takes its place once a quorum has missed it for ${required / 1000} s`
    return duration === undefined
      ? `the cluster already has a member ${name}, with another directory: ${rule}. If that member is running, give this process another name, or stop it`
      : `the former member ${name} does not respond: ${rule}`
  }

  /** The removal and the addition are one change. So it fails if an operator has removed `former` meanwhile. */
  private async add({ name, url, token }: Question, former: NodeId | undefined): Promise<void> {
    const { member, host, log } = this.parts
    const { learners, joining } = member.status.membership
    const wasNonVoting = former !== undefined && learners.includes(former) && !joining.includes(former)

    const { id, contact } = joiningMember(name, url, host.random())
    const addition = { type: wasNonVoting ? 'addLearner' : 'addVoter', id, contact: withToken(contact, token) } as const
    const changes: MembershipChange[] = former === undefined ? [addition] : [{ type: 'remove', id: former }, addition]

    this.isChanging = true
    const outcome = await member.change(changes)
    this.isChanging = false

    if (isError(outcome)) this.lastFailure = { token, message: outcome.message }
    else if (former === undefined) log.info('added a member at its own request', { member: name, url })
    else log.warn('replaced a member that has returned with an empty directory', { member: name, url })
  }
}
