import { membersOf } from 'synod/internal/core'
import type { Logger, Membership, NodeId } from 'synod/internal/core'
import { conditions, readContact, type Condition } from 'synod/internal/member'
import { startInterval } from 'synod/internal/runtime'
import { alarmTypes } from 'synod/internal/store'
import type { Alarm } from 'synod/internal/store'
import { hexadecimal } from '../base/identity.ts'
import type { LocalMember } from '../etcd/local-member.ts'
import type { Needs } from '../etcd/parts.ts'
import { LeaderLog } from './leader-log.ts'
import type { Connections } from './reachability.ts'
import { logMembershipChanges } from './membership-log.ts'
import type { PeerWatch } from '../etcd/cluster/peer-watch.ts'
import { SideJob } from '../base/side-job.ts'
import { authChanges, authStateOf, type AuthState } from './auth-changes.ts'

/** Polling keeps this work off the write path. */
const intervalMs = 100
/**
 * A member's "condition" is its health, such as `healthy` or `disk-full`. Conditions are checked less often, so that
 * one that keeps changing does not flood the log.
 */
const conditionIntervalMs = 1000
/** Conditions that are not logged here. The transport already logs lost connections. */
const unloggedConditions: ReadonlySet<Condition> = new Set(['unreachable', 'stopping', 'unknown'])

type WatchedMember = Pick<LocalMember, 'replica' | 'store' | 'identity'>

/**
 * Logs changes of the leader, the membership, the peers' conditions, alarms, compactions and users. It polls the
 * member's state, and compares it with what it saw the last time.
 */
export class EventLog {
  private readonly member: WatchedMember
  /** The members' names from `--initial-cluster`, by ID. */
  private readonly initialNames: ReadonlyMap<NodeId, string>
  /** Logs the changes of the leader and the quorum. */
  private readonly leaders: LeaderLog
  /** Tracks how long each peer has been silent. This class only tells it which members have left. */
  private readonly peers: PeerWatch | undefined

  // These are set by `start`.
  private log: Logger | undefined
  /** Catches and logs an exception in a check, so that it does not stop the member. */
  private job: SideJob | undefined
  private timer: NodeJS.Timeout | undefined

  // The state at the last check.
  private lastAlarms: readonly Alarm[]
  private lastCompacted: number
  private lastMembership: Membership
  private lastAuth: AuthState
  private readonly loggedConditions = new Map<NodeId, Condition>()
  private conditionsCheckedAt = -Infinity

  /** Takes the current state as the baseline, so that what the member has recovered from disk is not logged again. */
  constructor(etcd: Needs<'config' | 'member' | 'leader' | 'peers'>, connections: Connections) {
    const { member, config } = etcd
    this.member = member
    this.peers = etcd.peers
    this.initialNames = new Map(config.cluster.members.map(({ node, name }) => [node, name]))
    this.lastMembership = member.replica.status.committedMembership
    this.lastAuth = authStateOf(member.store)
    this.lastAlarms = member.store.alarms.list
    this.lastCompacted = member.store.compacted

    // A leader that has just been removed is missing from the current membership, so the last one is searched too.
    const titleOf = (id: NodeId): string => this.titleOf(id, member.replica.status.membership, this.lastMembership)
    this.leaders = new LeaderLog(etcd, connections, titleOf)
  }

  start(log: Logger): void {
    this.log = log
    this.job = new SideJob('the event log', log)
    this.timer = startInterval(() => this.check(), intervalMs)
  }

  stop(): void {
    clearInterval(this.timer)
    this.check()
  }

  /** Logs what has changed since the last call. */
  check(now: number = performance.now()): void {
    const { log } = this
    if (log !== undefined) this.job?.run(() => this.logChanges(log, now))
  }

  private logChanges(log: Logger, now: number): void {
    const { committedMembership } = this.member.replica.status
    this.leaders.check(log, now)

    if (committedMembership !== this.lastMembership) {
      logMembershipChanges(log, this.lastMembership, committedMembership, this.titleOf.bind(this))
      this.forgetFormerMembers()
    }
    this.lastMembership = committedMembership

    this.logConditions(log, now)
    this.logAlarms(log)
    this.logCompaction(log)
    this.logAuth(log)
  }

  private logAuth(log: Logger): void {
    const { enabled, revision } = this.member.store.users
    if (enabled === this.lastAuth.enabled && revision === this.lastAuth.revision) return

    const before = this.lastAuth
    this.lastAuth = authStateOf(this.member.store)
    for (const change of authChanges(before, this.lastAuth)) log.info(change, { authRevision: revision })
  }

  private forgetFormerMembers(): void {
    const { membership } = this.member.replica.status
    this.peers?.keepOnly(membership)

    const members = membersOf(membership)
    for (const id of this.loggedConditions.keys()) if (!members.includes(id)) this.loggedConditions.delete(id)
  }

  /**
   * Logs changes in the other members' conditions. A member with a full or hung disk may be unable to log that itself.
   */
  private logConditions(log: Logger, now: number): void {
    if (now - this.conditionsCheckedAt < conditionIntervalMs) return
    this.conditionsCheckedAt = now

    const { members, tolerance } = this.member.replica.health.view()
    for (const { id, condition } of members) {
      if (id === this.member.identity.self || unloggedConditions.has(condition)) continue
      if (condition === (this.loggedConditions.get(id) ?? 'healthy')) continue
      this.loggedConditions.set(id, condition)

      const message = `member ${this.titleOf(id, this.lastMembership)} ${conditions[condition].text}`
      const fields = { member: id, condition, failuresTolerated: tolerance }
      if (condition === 'healthy') log.info(`${message} again`, fields)
      else log.warn(message, fields)
    }
  }

  private logAlarms(log: Logger): void {
    // The store replaces the list when it changes.
    const { list } = this.member.store.alarms
    if (list === this.lastAlarms) return

    const describe = ({ alarm, member }: Alarm): string => {
      const name = this.titleOf(hexadecimal(member), this.lastMembership)
      return `alarm ${alarm === alarmTypes.noSpace ? 'NOSPACE' : 'CORRUPT'} of member ${name}`
    }

    for (const raised of alarmsNotIn(list, this.lastAlarms)) log.warn(`${describe(raised)} was raised`)
    for (const cleared of alarmsNotIn(this.lastAlarms, list)) log.info(`${describe(cleared)} was cleared`)
    this.lastAlarms = list
  }

  private logCompaction(log: Logger): void {
    const { compacted } = this.member.store
    if (compacted > this.lastCompacted) log.info(`discarded the history before revision ${compacted} (compaction)`)
    this.lastCompacted = compacted
  }

  /**
   * How the log refers to a member: by its published name, else by its name in `--initial-cluster`, else by its peer
   * URL, else by its ID. The memberships are searched in order.
   */
  private titleOf(id: NodeId, ...memberships: readonly Membership[]): string {
    // A member's "contact" is the name and the URLs that the membership stores for it.
    const contacts = memberships.map((membership) => readContact(membership.contacts[id]))
    return (
      contacts.find(({ name }) => name !== '')?.name ??
      this.initialNames.get(id) ??
      contacts.flatMap(({ peerUrls }) => peerUrls)[0] ??
      id
    )
  }
}

/** The entries of `alarms` that `others` does not have. An alarm is identified by its type and its member. */
function alarmsNotIn(alarms: readonly Alarm[], others: readonly Alarm[]): Alarm[] {
  return alarms.filter((entry) => !others.some(({ alarm, member }) => alarm === entry.alarm && member === entry.member))
}
