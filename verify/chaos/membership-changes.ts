import { choose, random, type RandomState, seeded } from 'synod/internal/core'
import type { MemberAddress, ServerProcess } from '../../bench/src/cluster.ts'
import { CallFailed } from '../../bench/src/endpoint.ts'
import {
  type ListedMember,
  memberAddRequest,
  memberIdRequest,
  memberListRequest,
  paths,
  readMemberAdd,
  readMemberList,
} from '../../bench/src/etcd-api.ts'
import type { Network } from './proxy.ts'
import type { ClusterMembers } from './cluster-members.ts'

const callTimeoutMs = 3000
/** How long a membership change is retried. */
const attemptMs = 30_000
const pauseMs = { min: 1000, max: 6000 }

const kinds = ['add a voter', 'add a voter', 'add a learner', 'remove a member', 'replace a killed member'] as const
type Kind = (typeof kinds)[number]

const minMembers = 3
const maxMembers = 5

/** The cluster whose membership changes. */
export interface ChangedCluster {
  readonly members: ClusterMembers
  readonly network: Network
  log(line: string): void
}

/** Adds, promotes, removes and replaces members, as an operator would, while `Faults` breaks processes and network. */
export class MembershipChanges {
  /** How often each kind of change succeeded. */
  readonly counts = new Map<string, number>()
  private readonly cluster: ChangedCluster
  private readonly rng: RandomState
  private stopped = false
  private wake: () => void = () => {}
  private readonly stopping: Promise<void>
  private running: Promise<unknown> = Promise.resolve()

  constructor(cluster: ChangedCluster, seed: number) {
    this.cluster = cluster
    this.rng = seeded(seed + 2)
    this.stopping = new Promise((resolve) => (this.wake = resolve))
  }

  start(): void {
    this.running = this.changeMembers()
  }

  /** Gives up the change in progress. `settle` completes or reverts what it left behind. */
  async stop(): Promise<void> {
    this.stopped = true
    this.wake()
    await this.running
  }

  private async changeMembers(): Promise<void> {
    while (!this.stopped) {
      await this.sleep(pauseMs.min + (pauseMs.max - pauseMs.min) * random(this.rng) ** 2)
      const kind = kinds[choose(this.rng, kinds.length)] ?? 'add a voter'
      if (!this.stopped && (await this.make(kind))) this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1)
    }
  }

  private async make(kind: Kind): Promise<boolean> {
    const { current } = this.cluster.members
    const chosen = current[choose(this.rng, current.length)]
    switch (kind) {
      case 'add a voter':
      case 'add a learner':
        if (current.length >= maxMembers) return false
        return this.add(kind === 'add a learner')
      case 'remove a member':
        if (current.length <= minMembers || chosen === undefined) return false
        return this.remove(chosen)
      case 'replace a killed member':
        // While a new member is still a learner, killing a voter could cost the quorum that is needed to remove it.
        if (chosen === undefined || !(await this.areAllVoters())) return false
        await chosen.kill()
        return (await this.remove(chosen)) && this.add(false)
    }
  }

  /** Adds a member and starts it. Promotes a learner once it has caught up. */
  private async add(isLearner: boolean): Promise<boolean> {
    const { members, network } = this.cluster
    const place = await members.newPlace()
    const id = await this.requestAdd(place, isLearner)
    if (id === undefined) return false

    this.cluster.log(`${place.name} ${isLearner ? 'was added as a learner' : 'was added'}`)
    network.introduce(hexadecimal(id), place.name)
    members.startAdded(place)
    if (!isLearner) return true

    const promoted = await this.retryUntil(async () => this.accepted(paths.memberPromote, memberIdRequest(id)))
    if (promoted) this.cluster.log(`${place.name} was promoted`)
    return promoted
  }

  /**
   * Adds a member to the cluster and returns its id. If the response is lost, the id comes from the list of members.
   */
  private async requestAdd(place: MemberAddress, isLearner: boolean): Promise<bigint | undefined> {
    const request = memberAddRequest(urlOf(place), isLearner)
    let id: bigint | undefined
    await this.retryUntil(async () => {
      const response = await this.call(paths.memberAdd, request)
      id = response === undefined ? idAt(await this.list(), place) : readMemberAdd(response)
      return id !== undefined
    })
    return id
  }

  private async remove(member: ServerProcess): Promise<boolean> {
    const { members } = this.cluster
    members.expectExit(member)

    const gone = await this.retryUntil(async () => {
      const list = await this.list()
      const id = list === undefined ? undefined : idAt(list, member.place)
      if (list !== undefined && id === undefined) return true
      return id !== undefined && this.accepted(paths.memberRemove, memberIdRequest(id))
    })
    if (!gone) return false

    this.cluster.log(`${member.name} was removed`)
    members.remove(member)
    return true
  }

  /**
   * Call this after all faults have ended. Drops the processes of members that were removed, removes members without a
   * process, and promotes learners.
   */
  async settle(): Promise<void> {
    const { members } = this.cluster
    this.stopped = false

    const isHealthy = await this.retryUntil(async () => {
      const list = await this.list()
      if (list === undefined) return false

      for (const member of members.current.filter(({ place }) => idAt(list, place) === undefined)) {
        this.cluster.log(`${member.name} had been removed`)
        members.expectExit(member)
        members.remove(member)
      }

      const hasProcess = (listed: ListedMember): boolean =>
        members.current.some(({ place }) => listed.peerUrls.includes(urlOf(place)))
      for (const { id } of list.filter((listed) => !hasProcess(listed)))
        await this.call(paths.memberRemove, memberIdRequest(id))
      for (const { id } of list.filter((listed) => hasProcess(listed) && listed.isLearner)) {
        await this.call(paths.memberPromote, memberIdRequest(id))
      }
      return list.every((listed) => hasProcess(listed) && !listed.isLearner)
    })

    this.stopped = true
    if (!isHealthy) throw new Error('the membership did not stabilize after the faults ended')
  }

  private async areAllVoters(): Promise<boolean> {
    const list = await this.list()
    return list !== undefined && list.every(({ isLearner }) => !isLearner)
  }

  private async list(): Promise<readonly ListedMember[] | undefined> {
    const response = await this.call(paths.memberList, memberListRequest())
    return response === undefined ? undefined : readMemberList(response)
  }

  private async accepted(path: string, request: Uint8Array): Promise<boolean> {
    return (await this.call(path, request)) !== undefined
  }

  /** Calls a random running member. Returns undefined if the call fails. */
  private async call(path: string, request: Uint8Array): Promise<Uint8Array | undefined> {
    const running = this.cluster.members.current.filter((member) => member.running)
    const member = running[choose(this.rng, Math.max(1, running.length))]
    try {
      return await member?.endpoint.call(path, request, callTimeoutMs)
    } catch (error) {
      // Calls are expected to fail while members are down, partitioned or leaderless.
      if (error instanceof CallFailed) return undefined
      throw error
    }
  }

  private async retryUntil(holds: () => Promise<boolean>): Promise<boolean> {
    const deadline = performance.now() + attemptMs
    while (!this.stopped && performance.now() < deadline) {
      if (await holds()) return true
      await this.sleep(300)
    }
    return false
  }

  private async sleep(ms: number): Promise<void> {
    let timer: NodeJS.Timeout | undefined
    const rest = new Promise((resolve) => (timer = setTimeout(resolve, ms)))
    await (this.stopped ? rest : Promise.race([this.stopping, rest]))
    clearTimeout(timer)
  }
}

function urlOf({ advertisedPeerPort }: MemberAddress): string {
  return `http://127.0.0.1:${advertisedPeerPort}`
}

function idAt(list: readonly ListedMember[] | undefined, place: MemberAddress): bigint | undefined {
  return list?.find(({ peerUrls }) => peerUrls.includes(urlOf(place)))?.id
}

function hexadecimal(id: bigint): string {
  return id.toString(16).padStart(16, '0')
}
