import { faultModels } from 'synod/internal/assembly/names'
import type { NodeId } from 'synod/internal/core'
import { conditions, isHealthy, type MemberHealth } from 'synod/internal/member'
import type { PeerTraffic } from 'synod/internal/runtime'
import { hexadecimal } from '../../base/identity.ts'
import { releaseIn } from '../../etcd/cluster/features.ts'
import type { Needs } from '../../etcd/parts.ts'
import { alarmName } from '../../proto/alarm-text.ts'
import { ClusterHistory, type ClusterView } from './cluster-history.ts'

export interface ClusterSources {
  readonly etcd: Needs<'config' | 'member' | 'leader'>
  /** This member's peer connections. */
  readonly peers: ReadonlyMap<NodeId, Pick<PeerTraffic, 'lastRoundTrip'>>
}

interface ListedMember {
  readonly id: NodeId
  /** The name that the member has published. Until it has, its ID stands in. */
  readonly name: string
  readonly clientUrls: readonly string[]
  readonly isLearner: boolean
}

/**
 * Builds the data of the console's cluster page. It shows the cluster as this member sees it: its own status, the
 * members with their health, and the events of the last hour.
 */
export class ClusterReport {
  readonly history: ClusterHistory = new ClusterHistory(() => this.currentView())
  private readonly sources: ClusterSources
  /** The name of every member seen so far. Removed members are kept, because the history may still refer to them. */
  private readonly names = new Map<NodeId, string>()

  constructor(sources: ClusterSources) {
    this.sources = sources
  }

  /** Whether linearizable reads would fail here, so that the page must read this member's own state. */
  get readsLocally(): boolean {
    const { leader, member } = this.sources.etcd
    // `tolerance` is the number of voters that may still fail. It is negative without a quorum.
    return !leader.isServing || member.isLearner || member.replica.health.view().tolerance < 0
  }

  /** The JSON for the page. */
  current(): object {
    const { config, member } = this.sources.etcd
    const { store, identity } = member
    const health = member.replica.health.view()
    const members = this.members().map((listed) => {
      const memberHealth = health.members.find(({ id }) => id === listed.id)
      return this.describe(listed, memberHealth)
    })

    return {
      self: this.nameOf(identity.self),
      engine: config.engine,
      // The cluster level says which features all members' releases support.
      level: store.level,
      revision: store.revision,
      authRevision: store.users.revision,
      sizeBytes: store.sizeInUseBytes,
      quotaBytes: config.quotaBytes,
      // How many more voters may fail.
      spare: health.tolerance,
      readsLocally: this.readsLocally,
      // Why this member cannot apply new log entries, if there is a reason other than a missing leader.
      problem: this.sources.etcd.leader.problem,
      alarms: store.alarms.list.map(({ alarm, member: id, quotaBytes }) => ({
        name: alarmName(alarm),
        member: this.nameOf(hexadecimal(id)),
        // When the store exceeds its quota, the alarm records that quota. An alarm that an operator raises has 0.
        isManual: quotaBytes === 0,
      })),
      members,
      history: this.namedHistory(),
    }
  }

  /** The history, with names in place of member IDs. */
  private namedHistory(): object[] {
    return this.history.list().map(({ ago, time, leader, term, members, silent, unhealthy, hasQuorum, alarms }) => ({
      ago,
      time,
      leader: leader === undefined ? undefined : this.nameOf(leader),
      members: members.map((id) => this.nameOf(id)),
      silent: silent.map((id) => this.nameOf(id)).toSorted(),
      unhealthy: Object.fromEntries(Object.entries(unhealthy).map(([id, reason]) => [this.nameOf(id), reason])),
      term,
      hasQuorum,
      alarms,
    }))
  }

  /**
   * The host names in the members' client URLs, under which the console may be opened. With PBFT, only this member's
   * own are included, because a Byzantine peer can publish any name.
   */
  hosts(): ReadonlySet<string> {
    const { config, member } = this.sources.etcd
    const { isByzantine } = faultModels[config.engine]
    const trusted = this.members().filter(({ id }) => !isByzantine || id === member.identity.self)
    return new Set(trusted.flatMap(({ clientUrls }) => clientUrls.flatMap((url) => URL.parse(url)?.hostname ?? [])))
  }

  /** One row of the page's table of members. */
  private describe({ id, name, clientUrls, isLearner }: ListedMember, health: MemberHealth | undefined): object {
    const { etcd, peers } = this.sources
    const { status } = etcd.member.replica
    const seconds = peers.get(id)?.lastRoundTrip
    return {
      id,
      name,
      clientUrls,
      isLearner,
      // Each member publishes its release in its entry of the membership.
      version: releaseIn(status.membership.contacts[id]),
      roundTripMs: seconds === undefined ? undefined : 1000 * seconds,
      condition: health?.condition,
      entriesBehind: health?.lag,
      sizeBytes: health?.sizeBytes,
    }
  }

  /** The current members, sorted by name. It also adds their names to `names`. */
  private members(): readonly ListedMember[] {
    const { member } = this.sources.etcd
    const listed = member
      .members(member.replica.status.membership)
      .map(({ id: numericId, name, clientUrls, isLearner }) => {
        const id = hexadecimal(numericId)
        if (name !== '') this.names.set(id, name)
        return { id, name: this.nameOf(id), clientUrls, isLearner }
      })
    return listed.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** A member that has not published its name yet is shown by its ID. */
  private nameOf(id: NodeId): string {
    return this.names.get(id) ?? id
  }

  /** The state that the history samples. It adds an entry whenever this differs from the previous sample. */
  private currentView(): ClusterView {
    const { leader, term } = this.sources.etcd.member.replica.status
    const { tolerance, members } = this.sources.etcd.member.replica.health.view()
    // Unreachable members are listed separately, as `silent`.
    const unhealthy = members.filter(({ condition }) => !isHealthy(condition) && condition !== 'unreachable')
    return {
      leader,
      // Without a leader, the term may rise with each failed election. Those should not each add an entry.
      term: leader === undefined ? 0 : term,
      members: this.members()
        .map(({ id }) => id)
        .toSorted(),
      silent: members.filter(({ condition }) => condition === 'unreachable').map(({ id }) => id),
      unhealthy: Object.fromEntries(unhealthy.map(({ id, condition }) => [id, conditions[condition].text])),
      hasQuorum: tolerance >= 0,
      alarms: this.sources.etcd.member.alarms(),
    }
  }
}
