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

interface SeenMember {
  readonly id: NodeId
  /** The member's ID, until it has published a name. */
  readonly name: string
  readonly clientUrls: readonly string[]
  readonly isLearner: boolean
}

/**
 * Builds the data of the console's cluster page. It shows the cluster as this member sees it: `Status`, `MemberList`,
 * its peer connections and the last hour's events.
 */
export class ClusterReport {
  readonly history: ClusterHistory = new ClusterHistory(() => this.currentView())
  private readonly sources: ClusterSources
  /** Member names, including those of removed members. */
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
    const members = this.members().map((seen) => {
      const memberHealth = health.members.find(({ id }) => id === seen.id)
      return this.describe(seen, memberHealth)
    })

    return {
      self: this.nameOf(identity.self),
      engine: config.engine,
      level: store.level,
      revision: store.revision,
      sizeBytes: store.sizeInUseBytes,
      quotaBytes: config.quotaBytes,
      spare: health.tolerance,
      readsLocally: this.readsLocally,
      problem: this.sources.etcd.leader.problem,
      alarms: store.alarms.list.map(({ alarm, member: id, quotaBytes }) => ({
        name: alarmName(alarm),
        member: this.nameOf(hexadecimal(id)),
        // An alarm that a full store has raised records the quota. One that an operator has raised has 0.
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

  private describe({ id, name, clientUrls, isLearner }: SeenMember, health: MemberHealth | undefined): object {
    const { etcd, peers } = this.sources
    const { status } = etcd.member.replica
    const seconds = peers.get(id)?.lastRoundTrip
    return {
      id,
      name,
      clientUrls,
      isLearner,
      version: releaseIn(status.membership.contacts[id]),
      roundTripMs: seconds === undefined ? undefined : 1000 * seconds,
      condition: health?.condition,
      entriesBehind: health?.lag,
      sizeBytes: health?.sizeBytes,
    }
  }

  /** The current members, sorted by name. Also remembers their names. */
  private members(): readonly SeenMember[] {
    const { etcd } = this.sources
    return etcd.member
      .members(etcd.member.replica.status.membership)
      .map(({ id: numericId, name, clientUrls, isLearner }) => {
        const id = hexadecimal(numericId)
        if (name !== '') this.names.set(id, name)
        return { id, name: this.nameOf(id), clientUrls, isLearner }
      })
      .toSorted((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** A member that has not published its name yet is shown by its ID. */
  private nameOf(id: NodeId): string {
    return this.names.get(id) ?? id
  }

  private currentView(): ClusterView {
    const { leader, term } = this.sources.etcd.member.replica.status
    const { tolerance, members } = this.sources.etcd.member.replica.health.view()
    const unhealthy = members.filter(({ condition }) => !isHealthy(condition) && condition !== 'unreachable')
    return {
      leader,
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
