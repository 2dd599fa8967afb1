import {
  planChanges,
  type ChangeRefused,
  type MembershipChange,
  type Milliseconds,
  type NodeId,
} from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'
import { readContact } from '../membership/contact.ts'
import { conditions, isHealthy } from './condition.ts'
import type { Health } from './health.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'status' | 'engine' | 'timers' | 'sequences' | 'syncTimes'>

/**
 * Checks that one membership change leaves a healthy quorum. A member may have died, or its disk may have begun to
 * hang, just before the request. A voter therefore counts only after it has responded to a survey that began
 * afterwards. A survey is a health query for which the voter must first sync its disk.
 *
 * The leader's `MembershipChanges` creates one check for each change, and polls it before it appends the change.
 */
export class QuorumCheck {
  private readonly core: Core
  private readonly health: Health
  private readonly changes: readonly MembershipChange[]
  /** It begins with the first call of `advance`. `askAt` is when the query is sent again. */
  private survey: { readonly id: number; readonly deadline: Milliseconds; askAt: Milliseconds } | undefined

  constructor(core: Core, health: Health, changes: readonly MembershipChange[]) {
    this.core = core
    this.health = health
    this.changes = changes
  }

  /** Called in each tick while it returns `waiting`. The result holds only for the current membership. */
  advance(): 'passed' | 'waiting' | ChangeRefused {
    const { ports, options, status, timers, sequences } = this.core
    const plan = planChanges(status.membership, this.changes, () => undefined)
    // There is nothing to check if the members exchange no health reports, or if the change is impossible anyway. The
    // engine then explains why.
    if (!this.health.isShared || 'code' in plan) return 'passed'

    // Nor is there if the voters stay the same. A new member begins as a learner, which affects no quorum.
    const { voters } = plan.result
    if (voters.length === 0 || voters.join() === status.membership.voters.join()) return 'passed'

    const now = ports.clock.now()
    const responseTime = options.retry + 2 * this.health.longestRoundTrip
    // The survey may use at most half of the change's own timeout (`patience`).
    const timeout = Math.min(2 * options.electionTimeout + responseTime, options.changes.patience / 2)

    // A voter may have to finish a sync before it begins the survey's.
    const timeForDisks = 2 * this.core.syncTimes.ofQuorum
    this.survey ??= { id: sequences.take(), deadline: now + timeout, askAt: now }
    const { survey } = this
    const deadline = survey.deadline + timeForDisks

    // A release without health reports cannot respond, and is `unknown`. By the deadline, its connection or the engine
    // shows whether it has failed.
    const isUnproven = (id: NodeId): boolean => now < survey.deadline && this.health.conditionOf(id) === 'unknown'
    const awaited = voters.filter((id) => this.health.awaits(id, survey.id) || isUnproven(id))
    const refusal = this.refusal(voters, awaited)
    if (refusal === undefined) return 'passed'

    // The refusal is final only once no further response can change it.
    const mayReconnect = (id: NodeId): boolean =>
      this.health.conditionOf(id) === 'unreachable' && !this.health.peers.isSilent(id)
    if ((awaited.length === 0 && !voters.some(mayReconnect)) || now >= deadline) return refusal

    if (now >= survey.askAt) {
      survey.askAt = now + Math.min(options.retry, timeout / 4)
      for (const id of awaited) this.health.ask(id, survey.id)
    }
    timers.ensureWithin('repeat', Math.min(survey.askAt, deadline) - now)
    return 'waiting'
  }

  /** Returns why `voters`, the voters after the change, would lack a quorum. Those in `awaited` count as failing. */
  private refusal(voters: readonly NodeId[], awaited: readonly NodeId[]): ChangeRefused | undefined {
    const { health } = this
    const { voters: oldVoters, contacts } = this.core.status.membership
    const leaving = oldVoters.filter((id) => !voters.includes(id))
    // A change that removes no healthy voter makes nothing worse, so it is enough that the remaining ones can commit.
    const removesOnlyUnhealthy = !leaving.some((id) => isHealthy(health.conditionOf(id)))
    const failing = voters.filter((id) => {
      const condition = health.conditionOf(id)
      if (awaited.includes(id)) return true

      const needsOnlyToVote = removesOnlyUnhealthy && oldVoters.includes(id)
      return needsOnlyToVote ? !conditions[condition].votes : !isHealthy(condition)
    })

    const nameOf = (id: NodeId): string => readContact(contacts[id]).name || id
    const describeFailure = (id: NodeId): string => {
      const condition = health.conditionOf(id)
      const text = isHealthy(condition) ? 'did not respond in time' : conditions[condition].text
      return `${nameOf(id)} ${text}`
    }

    const promoted = failing.find((id) => !oldVoters.includes(id))
    if (promoted !== undefined) return { code: 'not-caught-up', message: describeFailure(promoted) }

    const needed = this.core.engine.faultModel.quorum(voters.length)
    const working = voters.filter((id) => !failing.includes(id))
    // The change may remove the only member that reaches all the others.
    if (working.some((id) => health.peers.reachableFrom(id, working).length >= needed)) return undefined

    const cause =
      working.length < needed
        ? failing.map(describeFailure).join(', and ')
        : `${working.map(nameOf).join(' and ')} cannot all reach each other`
    const message = `after this change, ${needed} of ${voters.length} voters would be needed for a quorum, but ${cause}: fix or remove the unhealthy members first`
    return { code: 'loses-quorum', message }
  }
}
