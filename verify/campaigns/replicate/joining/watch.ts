import { membersOf, present, type Membership, type NodeId } from 'synod/internal/core'
import type { MachineMember } from '../../../../packages/synod/src/replicate/base/local-member.ts'
import { nameIn } from '../../../../packages/synod/src/replicate/base/names.ts'
import { tokenIn } from '../../../../packages/synod/src/replicate/joining/removed-names.ts'
import { Cluster, isQuorum } from './cluster.ts'
import type { JoiningChecks } from './guarantees.ts'
import { electionTimeout } from './process.ts'
import { Silences } from './silences.ts'
import type { Process, Surroundings } from './surroundings.ts'

/** The manual promises this time. It is not imported, so that a change of the product's value is noticed. */
const missedMsMin = 10 * electionTimeout

/** Covers the pause between two dials, and the time to format a directory. A newcomer must listen for longer. */
const dialMarginMs = 200

/** What was last observed of a process whose engine runs. */
interface Observed {
  readonly cluster: Cluster
  membership: Membership | undefined
  isReady: boolean
}

/** Looks at each process after each of its events, and checks the guarantees that must hold at every moment. */
export class Watch {
  readonly clusters: Cluster[] = []
  /** Aborting it stops the callers. */
  readonly load: AbortController = new AbortController()
  private readonly deployment: Surroundings
  private readonly checks: JoiningChecks
  private readonly observed = new Map<Process, Observed>()
  /** By disk ID: the cluster to which the directory belongs, or whose founder it has accepted. */
  private readonly clusterOfDisk = new Map<string | undefined, Cluster>()
  /** The disk IDs of the directories whose engine has ever run. */
  private readonly usedDisks = new Set<string | undefined>()
  /** By disk ID: the disks of the peers that have accepted it. */
  private readonly acceptors = new Map<string | undefined, Set<string | undefined>>()
  /** The disk ID with which each added member has first started. */
  private readonly firstDisks = new Map<NodeId, string | undefined>()
  /** When members that it does not list have dialed each empty process. */
  private readonly dials = new Map<Process, { readonly firstAt: number; readonly lastAt: number }>()
  private readonly clusterIds = new Set<string>()
  private readonly silences = new Silences(missedMsMin)

  constructor(deployment: Surroundings) {
    this.deployment = deployment
    this.checks = deployment.parts.checks
  }

  /** Returns the cluster in which this process's directory has taken part. */
  clusterOf(process: Process | undefined): Cluster | undefined {
    return this.usedDisks.has(process?.diskId) ? this.clusterOfDisk.get(process?.diskId) : undefined
  }

  accepted({ diskId }: Process, by: Process): void {
    const acceptors = this.acceptors.get(diskId) ?? new Set()
    this.acceptors.set(diskId, acceptors.add(by.diskId))
  }

  welcomed({ computer }: Process, receiver: Process): void {
    const details = (): string => `${receiver.computer.id} accepts ${computer.id}`
    this.checks.demand('no member accepts a copy at another address', computer.isCopy !== true, details)
  }

  refusedForItsAddress({ computer }: Process, receiver: Process): void {
    const details = (): string => `${receiver.computer.id} refuses ${computer.id}`
    this.checks.demand('only a copy is refused for its address', computer.isCopy === true, details)
    this.checks.count('refusals of a copy')
  }

  dialedInVain(listener: Process, caller: Process): void {
    if (this.clusterOf(caller) === undefined || listener.list.includes(caller.computer.name)) return

    const { now } = this.deployment
    const firstAt = this.dials.get(listener)?.firstAt ?? now
    this.dials.set(listener, { firstAt, lastAt: now })
    this.checks.count('dials of old peers that reached an empty member')
  }

  received(receiver: Process, sender: Process): void {
    const cluster = this.clusterOf(receiver)
    const sendersCluster = this.clusterOf(sender)
    if (cluster === undefined || sendersCluster === undefined) return

    const details = (): string => `${receiver.computer.id} receives a message from ${sender.computer.id}`
    this.checks.demand('no member receives messages from another cluster', cluster === sendersCluster, details)
    this.silences.received(receiver.self ?? '', sender.self ?? '', this.deployment.now)
  }

  observe(process: Process): void {
    const { replica } = process
    if (replica?.member.phase !== 'running') return

    const { member, events } = replica
    const observed = this.observed.get(process) ?? this.begin(process)
    const { cluster } = observed
    const { membership, committedMembership, decided } = member.status

    if (membership !== observed.membership) this.checkMembership(process, member, observed)
    observed.membership = membership

    if (decided > cluster.decided && membersOf(committedMembership).length > 0) {
      cluster.decided = decided
      if (committedMembership !== cluster.membership) this.committed(cluster, committedMembership)
    }

    if (events.isReady && !observed.isReady) this.checkReady(member, cluster)
    observed.isReady = events.isReady
  }

  /** Called when the engine of a process has started. */
  private begin(process: Process): Observed {
    const { diskId, self = '', computer } = process
    const isFounder = self === computer.name
    const cluster =
      this.clusterOf(process) ?? (isFounder ? this.clusterOfFounder(process) : this.clusterOfAdded(process))
    this.clusterOfDisk.set(diskId, cluster)
    this.usedDisks.add(diskId)

    const observed = { cluster, membership: undefined, isReady: false }
    this.observed.set(process, observed)
    cluster.callOn(process, this.load.signal)
    return observed
  }

  private clusterOfAdded({ self = '', diskId }: Process): Cluster {
    if (this.firstDisks.has(self)) this.checks.count('IDs that two directories took')
    this.firstDisks.set(self, diskId)

    const cluster = this.clusters.find(({ ids }) => ids.has(self))
    return present(cluster, 'a cluster has added each member that joins')
  }

  /** A founder is in one cluster with the peers that have accepted its disk. */
  private clusterOfFounder(founder: Process): Cluster {
    const disks = [founder.diskId, ...(this.acceptors.get(founder.diskId) ?? [])]
    const known = disks.map((disk) => this.clusterOfDisk.get(disk)).find((cluster) => cluster !== undefined)
    const cluster = known ?? this.founded(founder)

    for (const disk of disks) if (!this.clusterOfDisk.has(disk)) this.clusterOfDisk.set(disk, cluster)
    return cluster
  }

  private founded(founder: Process): Cluster {
    const { list, computer, replica } = founder
    // A founder cannot know of a directory that was not at its listed address.
    const holder = list.find((name) => {
      const address = this.deployment.addressOf(name)
      const wasThere = name !== computer.name && address !== undefined && address.since <= computer.createdAt
      return wasThere && this.clusterOf(address.holder.process) !== undefined
    })
    const details = (): string => `${computer.id} founds a cluster, although ${holder} has data`
    this.checks.demand('no cluster forms beside one that a listed member holds', holder === undefined, details)

    const hidden = this.clusters.findIndex(({ history }) => history.floor > 0)
    this.checks.demand(
      'no empty cluster hides acknowledged commands without consent',
      hidden === -1 || this.deployment.hasConsent,
      () => `${computer.id} founds a cluster, although cluster ${hidden + 1} has acknowledged commands`,
    )

    // A longer list does not wait for dials, so its decision may come before the first one.
    const wasDialed = list.length === 1 && this.wasDialedAllAlong(founder)
    this.checks.demand('no cluster forms while old peers dial its founder', !wasDialed, () => computer.id)

    const id = replica?.member.options.cluster ?? ''
    const isIdNew = !this.clusterIds.has(id)
    this.checks.demand('each founding has its own cluster ID', isIdNew, () => `${computer.id} founds ${id} again`)
    this.clusterIds.add(id)

    if (this.clusters.length > 0) this.checks.count('clusters that formed after all listed members had lost their data')
    this.deployment.note(computer.id, `founds cluster ${this.clusters.length + 1}`)

    const cluster = new Cluster(this.deployment, list)
    this.clusters.push(cluster)
    return cluster
  }

  /** Whether old peers have dialed the process both at its start and just before it became a member. */
  private wasDialedAllAlong(process: Process): boolean {
    const { firstAt = Infinity, lastAt = -Infinity } = this.dials.get(process) ?? {}
    return firstAt <= process.startedAt + dialMarginMs && lastAt >= this.deployment.now - dialMarginMs
  }

  /** Called when a member's newest membership has changed. */
  private checkMembership(process: Process, member: MachineMember, observed: Observed): void {
    const { cluster, membership: before } = observed
    const { membership } = member.status
    const { voters, outgoing, learners } = membership
    const { self = '', computer } = process

    const names = [...voters, ...learners].map(nameIn)
    this.checks.demand('names are unique', new Set(names).size === names.length, () => textOf(membership))

    if (voters.includes(self) || outgoing.includes(self)) {
      const isSameDisk = (cluster.voterDisks.get(self) ?? computer.id) === computer.id
      this.checks.demand('no ID votes with two disks', isSameDisk, () => `${computer.id} is the second voter ${self}`)
      cluster.voterDisks.set(self, computer.id)
    }

    // The first process to have an ID is the leader that has added it.
    for (const id of membersOf(membership)) {
      const isAutomatic = !cluster.ids.has(id) && tokenIn(membership.contacts[id]) !== undefined
      if (isAutomatic && before !== undefined) this.checkAdmission(id, before, cluster)
      cluster.ids.add(id)
    }
  }

  private checkAdmission(id: NodeId, before: Membership, cluster: Cluster): void {
    const name = nameIn(id)
    const former = membersOf(before).find((other) => nameIn(other) === name)
    if (former === undefined) return this.checks.count('members that a longer list added')

    // The change may have waited for its turn.
    const { now, inService } = this.deployment
    const { callTimeout } = this.deployment.parts.plan
    const hasMissed = (voter: NodeId): boolean =>
      voter !== former && this.silences.lastSilentAt(voter, former, now) >= now - callTimeout
    const details = (): string => `${id} replaces ${former} in ${textOf(before)}`
    this.checks.demand('a member is replaced only after a quorum has missed it', isQuorum(before, hasMissed), details)

    this.checks.count('members that were replaced')
    if (cluster.nonVoting.has(name)) this.checks.count('non-voters that were replaced')
    if (inService.some(({ process }) => process?.isAlive === true && process.self === former))
      this.checks.count('members that were replaced while their process ran')
  }

  private committed(cluster: Cluster, membership: Membership): void {
    const added = membersOf(membership).filter((id) => !cluster.has(id))
    if (textOf(membership) !== textOf(cluster.membership)) this.deployment.note('*', `commits ${textOf(membership)}`)
    cluster.membership = membership

    for (const id of added) {
      const isByOperator = tokenIn(membership.contacts[id]) === undefined
      if (!isByOperator) continue

      const isNonVoting = membership.learners.includes(id) && !membership.joining.includes(id)
      if (isNonVoting) cluster.nonVoting.add(nameIn(id))
      else cluster.nonVoting.delete(nameIn(id))
    }

    for (const name of cluster.removed) {
      const id = cluster.idOf(name)
      const hasReturned = id !== undefined && added.includes(id)
      this.checks.demand('a removed name stays out', !hasReturned, () => `${name} has returned as ${id}`)
    }
  }

  private checkReady({ options: { self }, status }: MachineMember, cluster: Cluster): void {
    const { voters } = status.committedMembership
    // A member that has been removed may not know that yet.
    const mayBeReady = voters.includes(self) || cluster.nonVoting.has(nameIn(self)) || !cluster.has(self)
    const details = (): string => `${self} is ready in ${textOf(status.committedMembership)}`
    this.checks.demand('a member is ready only as a voter, unless it was added as a non-voter', mayBeReady, details)
  }
}

export function textOf({ voters, outgoing, learners }: Membership): string {
  const groups = Object.entries({ voters, outgoing, learners }).filter(([, ids]) => ids.length > 0)
  return groups.map(([role, ids]) => `${role} ${ids.join(' ')}`).join(', ')
}
