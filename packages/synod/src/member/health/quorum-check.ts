import {
  planChanges,
  type ChangeRefused,
  type MembershipChange,
  type Milliseconds,
  type NodeId,
} from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { readContact } from '../membership/contact.ts'
import { conditions, isHealthy } from './condition.ts'
import type { Health } from './health.ts'

type Core = Pick<MemberCore, 'ports' | 'options' | 'status' | 'engine' | 'timers' | 'sequences' | 'syncTimes'>

/** A round of health queries, for which each voter must sync its disk before it responds. */
interface Survey {
  readonly id: number
  /** When the survey times out if all disks are fast. */
  readonly baseDeadline: Milliseconds
  /** When to send the query again to the voters that have not responded. */
  nextQueryAt: Milliseconds
}

/**
 * Checks that a membership change would leave a healthy quorum. The leader creates one check for each change, and calls
 * `advance` until it has a result.
 *
 * The voters' last health reports are not enough. A member may have died, or its disk may have begun to hang, just
 * before the change was requested. A voter therefore counts only once it has responded to a new survey.
 *
 * For example, if c is to be removed from the voters a, b and c, then both a and b are needed for the new quorum. The
 * check passes as soon as both have responded in good health. If both have responded, but b's disk is full, the change
 * is refused at once. If b is connected but does not respond, the change is refused when the survey times out.
 */
export class QuorumCheck {
  private readonly core: Core
  private readonly health: Health
  private readonly changes: readonly MembershipChange[]
  /** Undefined until the first call of `advance` that needs it. */
  private survey: Survey | undefined

  constructor(core: Core, health: Health, changes: readonly MembershipChange[]) {
    this.core = core
    this.health = health
    this.changes = changes
  }

  /** Call this again for as long as it returns `waiting`. The result holds only for the current membership. */
  advance(): 'passed' | 'waiting' | ChangeRefused {
    const { status } = this.core
    // Work out the membership after the change. Only its voters matter here, not whether a learner is ready to be one.
    const neverRefusePromotion = (): undefined => undefined
    const plan = planChanges(status.membership, this.changes, neverRefusePromotion)

    // Nothing can be checked if the members exchange no health reports. And a change that is invalid anyway, which the
    // plan shows by an error code, is left to the consensus engine to refuse.
    if (!this.health.isShared || 'code' in plan) return 'passed'

    // There is a new quorum to check only if the change leaves voters, and different ones. Adding a member does not
    // change the voters, because the member begins as a learner.
    const newVoters = plan.result.voters
    if (newVoters.length === 0 || newVoters.join() === status.membership.voters.join()) return 'passed'

    return this.surveyVoters(newVoters)
  }

  /** Starts or continues the survey. Here and below, `voters` are the voters after the change. */
  private surveyVoters(voters: readonly NodeId[]): 'passed' | 'waiting' | ChangeRefused {
    const { ports, options, timers, sequences } = this.core
    const now = ports.clock.now()
    const timeout = this.surveyTimeout()
    this.survey ??= { id: sequences.take(), baseDeadline: now + timeout, nextQueryAt: now }
    const { survey } = this

    // The sync time counts twice, because a voter may have to finish one sync before it begins the one for the survey.
    const timeForDisks = 2 * this.core.syncTimes.ofQuorum
    const deadline = survey.baseDeadline + timeForDisks

    // If the change is safe even without the awaited voters, there is no need to wait for them.
    const awaited = voters.filter((id) => this.health.awaits(id, survey.id))
    const refusal = this.findRefusal(voters, awaited)
    if (refusal === undefined) return 'passed'

    // Keep waiting while a response could still change the result. Besides the awaited voters, one that is disconnected
    // may yet respond, unless it is _silent_: it has already missed several routine health queries.
    const mayReconnect = (id: NodeId): boolean =>
      this.health.conditionOf(id) === 'unreachable' && !this.health.peers.isSilent(id)
    const isResultFinal = awaited.length === 0 && !voters.some(mayReconnect)
    if (isResultFinal || now >= deadline) return refusal

    if (now >= survey.nextQueryAt) {
      // A query may be lost, so it is sent at least four times before the timeout.
      survey.nextQueryAt = now + Math.min(options.retry, timeout / 4)
      for (const id of awaited) this.health.ask(id, survey.id)
    }

    // The timer makes the leader call `advance` again.
    timers.ensureWithin('repeat', Math.min(survey.nextQueryAt, deadline) - now)
    return 'waiting'
  }

  /**
   * The survey may take two election timeouts, plus the time for a query to be lost, resent after `retry` ms, and
   * answered. It gets at most half of the whole change's timeout (`patience`).
   */
  private surveyTimeout(): Milliseconds {
    const { options } = this.core
    const responseTime = options.retry + 2 * this.health.longestRoundTrip
    return Math.min(2 * options.electionTimeout + responseTime, options.changes.patience / 2)
  }

  /** Returns a refusal if the change is unsafe, assuming that the `awaited` voters never respond. */
  private findRefusal(voters: readonly NodeId[], awaited: readonly NodeId[]): ChangeRefused | undefined {
    const { health } = this
    const oldVoters = this.core.status.membership.voters
    const failing = this.failingVoters(voters, awaited)

    // A learner is promoted only if it is healthy, however many other voters there are.
    const failingNewVoter = failing.find((id) => !oldVoters.includes(id))
    if (failingNewVoter !== undefined) return { code: 'not-caught-up', message: this.describeFailure(failingNewVoter) }

    // Some working voter must be able to lead, so it must reach a quorum of working voters. Counting them is not
    // enough, because the change may remove the only member that reaches all the others.
    const needed = this.core.engine.faultModel.quorum(voters.length)
    const working = voters.filter((id) => !failing.includes(id))
    if (working.some((id) => health.peers.reachableFrom(id, working).length >= needed)) return undefined

    const cause =
      working.length < needed
        ? failing.map((id) => this.describeFailure(id)).join(', and ')
        : `${working.map((id) => this.nameOf(id)).join(' and ')} cannot all reach each other`
    const message = `after this change, ${needed} of ${voters.length} voters would be needed for a quorum, but ${cause}: fix or remove the unhealthy members first`
    return { code: 'loses-quorum', message }
  }

  /**
   * Returns those of `voters` that cannot be counted on. Normally a voter must be healthy. But a change that removes no
   * healthy voter makes nothing worse, so for an existing voter it is then enough that it can still vote. A lagging
   * voter, for example, counts if an unreachable voter is being removed, but not if a healthy one is.
   */
  private failingVoters(voters: readonly NodeId[], awaited: readonly NodeId[]): NodeId[] {
    const { health } = this
    const oldVoters = this.core.status.membership.voters
    const leaving = oldVoters.filter((id) => !voters.includes(id))
    const removesOnlyUnhealthy = !leaving.some((id) => isHealthy(health.conditionOf(id)))

    return voters.filter((id) => {
      const condition = health.conditionOf(id)
      if (awaited.includes(id)) return true

      const needsOnlyToVote = removesOnlyUnhealthy && oldVoters.includes(id)
      return needsOnlyToVote ? !conditions[condition].votes : !isHealthy(condition)
    })
  }

  private describeFailure(id: NodeId): string {
    const condition = this.health.conditionOf(id)
    const text = isHealthy(condition) ? 'did not respond in time' : conditions[condition].text
    return `${this.nameOf(id)} ${text}`
  }

  /** Returns the name that the member has published, or its ID if it has none. */
  private nameOf(id: NodeId): string {
    return readContact(this.core.status.membership.contacts[id]).name || id
  }
}
