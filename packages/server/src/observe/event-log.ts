import { membersOf } from 'synod/internal/core'
import type { Logger, Membership, NodeId } from 'synod/internal/core'
import { conditions, readContact, type Condition } from 'synod/internal/member'
import { startInterval } from 'synod/internal/runtime'
import { alarmTypes } from 'synod/internal/store'
import type { Alarm, Role, User } from 'synod/internal/store'
import { hexadecimal } from '../base/identity.ts'
import type { LocalMember } from '../etcd/local-member.ts'
import type { Needs } from '../etcd/parts.ts'
import { LeaderLog } from './leader-log.ts'
import type { Connections } from './leader-log.ts'
import type { PeerWatch } from '../etcd/cluster/peer-watch.ts'
import { SideJob } from '../base/side-job.ts'

/** Polling keeps this work off the write path. */
const intervalMs = 100
/** Conditions, such as a full disk, are checked only this often, to limit the lines about one that keeps changing. */
const conditionIntervalMs = 1000
/** Conditions that are not logged here. The transport already logs lost connections. */
const unlogged: ReadonlySet<Condition> = new Set(['unreachable', 'stopping', 'unknown'])

type Context = Pick<LocalMember, 'replica' | 'store' | 'identity'>

/**
 * Logs changes of the leader, the membership, the peers' conditions, alarms, compactions and users. It polls the
 * member's state, and compares it with what it saw the last time. A member's "title" is how the log refers to it.
 */
export class EventLog {
  private readonly member: Context
  private readonly initialNames: ReadonlyMap<NodeId, string>
  private log: Logger | undefined
  private job: SideJob | undefined
  private timer: NodeJS.Timeout | undefined
  private readonly leaders: LeaderLog
  private readonly peers: PeerWatch | undefined
  // The state at the last check.
  private alarms: readonly Alarm[]
  private compacted: number
  private membership: Membership
  private auth: AuthState
  private readonly loggedConditions = new Map<NodeId, Condition>()
  private conditionsChecked = -Infinity

  /** State that the member recovered from disk is not logged again. */
  constructor(etcd: Needs<'config' | 'member' | 'leader' | 'peers'>, connections: Connections) {
    const { member, config } = etcd
    this.member = member
    this.peers = etcd.peers
    this.initialNames = new Map(config.cluster.members.map(({ node, name }) => [node, name]))
    this.membership = member.replica.status.committedMembership
    this.auth = authStateOf(member)
    this.alarms = member.store.alarms.list
    this.compacted = member.store.compacted
    const title = (id: NodeId): string => this.titleOf(id, member.replica.status.membership, this.membership)
    this.leaders = new LeaderLog(etcd, connections, title)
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

    if (committedMembership !== this.membership) {
      this.logMembership(log, this.membership, committedMembership)
      this.forgetFormerMembers()
    }
    this.membership = committedMembership

    this.logConditions(log, now)
    this.logAlarms(log)
    this.logCompaction(log)
    this.logAuth(log)
  }

  private logAuth(log: Logger): void {
    const { enabled, revision } = this.member.store.users
    if (enabled === this.auth.enabled && revision === this.auth.revision) return

    const before = this.auth
    this.auth = authStateOf(this.member)
    for (const change of authChanges(before, this.auth)) log.info(change, { authRevision: revision })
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
    if (now - this.conditionsChecked < conditionIntervalMs) return
    this.conditionsChecked = now

    const { members, tolerance } = this.member.replica.health.view()
    for (const { id, condition } of members) {
      if (id === this.member.identity.self || unlogged.has(condition)) continue
      if (condition === (this.loggedConditions.get(id) ?? 'healthy')) continue
      this.loggedConditions.set(id, condition)

      const message = `member ${this.titleOf(id, this.membership)} ${conditions[condition].text}`
      const fields = { member: id, condition, failuresTolerated: tolerance }
      if (condition === 'healthy') log.info(`${message} again`, fields)
      else log.warn(message, fields)
    }
  }

  private logAlarms(log: Logger): void {
    const { list } = this.member.store.alarms
    if (list === this.alarms) return

    const without = (some: readonly Alarm[], others: readonly Alarm[]): Alarm[] =>
      some.filter((entry) => !others.some(({ alarm, member }) => alarm === entry.alarm && member === entry.member))
    const title = ({ alarm, member }: Alarm): string => {
      const name = this.titleOf(hexadecimal(member), this.membership)
      return `alarm ${alarm === alarmTypes.noSpace ? 'NOSPACE' : 'CORRUPT'} of member ${name}`
    }

    for (const entry of without(list, this.alarms)) log.warn(`${title(entry)} was raised`)
    for (const entry of without(this.alarms, list)) log.info(`${title(entry)} was cleared`)
    this.alarms = list
  }

  private logCompaction(log: Logger): void {
    const { compacted } = this.member.store
    if (compacted > this.compacted) log.info(`discarded the history before revision ${compacted} (compaction)`)
    this.compacted = compacted
  }

  /**
   * How the log refers to a member: by its published name, else by its name in `--initial-cluster`, else by its peer
   * URL, else by its ID. The memberships are searched in order.
   */
  private titleOf(id: NodeId, ...memberships: readonly Membership[]): string {
    const contacts = memberships.map((membership) => readContact(membership.contacts[id]))
    return (
      contacts.find(({ name }) => name !== '')?.name ??
      this.initialNames.get(id) ??
      contacts.flatMap(({ peerUrls }) => peerUrls)[0] ??
      id
    )
  }

  private logMembership(log: Logger, before: Membership, after: Membership): void {
    const oldIds = membersOf(before)
    const newIds = membersOf(after)
    for (const id of new Set([...oldIds, ...newIds])) {
      const title = this.titleOf(id, after, before)
      const oldContact = readContact(before.contacts[id])
      const newContact = readContact(after.contacts[id])
      const oldUrls = oldContact.peerUrls.join()
      const newUrls = newContact.peerUrls.join()
      const fields = { member: id, peerUrls: newUrls || oldUrls }
      const isLearner = after.learners.includes(id)

      if (!newIds.includes(id)) {
        log.info(`removed member ${title}`, fields)
      } else if (!oldIds.includes(id)) {
        // A new voter is listed as a learner until it has caught up, and is marked as `joining` meanwhile.
        const role = isLearner && !after.joining.includes(id) ? 'learner' : 'voter'
        log.info(`added member ${title} as a ${role}`, fields)
      } else {
        const oldTitle = this.titleOf(id, before)
        const isRenamed = oldContact.name !== newContact.name && oldTitle !== title
        if (isRenamed) log.info(`member ${oldTitle} is now named ${title}`, fields)
        if (before.learners.includes(id) && !isLearner) log.info(`promoted member ${title} to voter`, fields)
        if (oldUrls !== newUrls) log.info(`changed the peer URLs of member ${title}`, fields)
      }
    }
  }
}

interface AuthState {
  readonly enabled: boolean
  readonly revision: number
  readonly users: ReadonlyMap<string, User>
  readonly roles: ReadonlyMap<string, Role>
}

function authStateOf({ store }: Context): AuthState {
  const { enabled, revision, users, roles } = store.users
  return { enabled, revision, users: new Map(users), roles: new Map(roles) }
}

/** Reports only names, never passwords or keys. */
function authChanges(before: AuthState, after: AuthState): string[] {
  const changes = [
    ...differences('role', before.roles, after.roles, changedRoleParts),
    ...differences('user', before.users, after.users, changedUserParts),
  ]
  if (before.enabled !== after.enabled) changes.push(`${after.enabled ? 'enabled' : 'disabled'} authentication`)

  // A change may have been undone within one interval.
  return changes.length > 0 ? changes : ['users or roles were changed, with no net effect']
}

function changedRoleParts(old: Role, current: Role): string[] {
  return old === current || JSON.stringify(old) === JSON.stringify(current) ? [] : ['permissions']
}

function changedUserParts(old: User, current: User): string[] {
  const parts: string[] = []
  // `since` is the auth revision at which the password was set.
  if (old.since !== current.since) parts.push('password')
  if (old.roles.join() !== current.roles.join()) parts.push('roles')
  return parts
}

/** Describes which users or roles were added, deleted or changed. */
function differences<Item>(
  kind: string,
  before: ReadonlyMap<string, Item>,
  after: ReadonlyMap<string, Item>,
  changedParts: (old: Item, current: Item) => string[],
): string[] {
  const names = new Set([...before.keys(), ...after.keys()])
  return [...names].flatMap((name) => {
    const old = before.get(name)
    const current = after.get(name)
    const title = `${kind} ${JSON.stringify(name)}`
    if (old === undefined) return `added ${title}`
    if (current === undefined) return `deleted ${title}`
    return changedParts(old, current).map((part) => `changed the ${part} of ${title}`)
  })
}
