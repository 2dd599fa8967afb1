import { faultModels } from 'synod/internal/assembly/names'
import { today } from 'synod/internal/runtime'
import { CommandError, UsageError } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import { defaultClusterToken } from '../../config/start-settings.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { rpc } from '../../proto/codec.ts'
import type { Rpc } from '../../proto/codec.ts'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { requireLeader, withLocalClient } from '../local-client.ts'
import { ApiServer } from './api-server.ts'
import { PodUrls } from './pod-urls.ts'

export interface PodOptions
  extends
    Omit<StartOptions, 'initialClusterToken' | 'initialClusterState'>,
    Pick<ClientOptions, 'cacert' | 'cert' | 'key'> {
  /** The peer URL of any pod, with `{n}` in place of its ordinal (the number at the end of the pod's name). */
  readonly podPeerUrl: string
  /** The same for the client URL. */
  readonly podClientUrl: string
  readonly apiServer: string
  readonly serviceAccountDir: string
}

/** A membership that a quorum has confirmed. */
export interface PodMembership {
  readonly cluster: string
  /** A member's `ordinal` is that of its pod. It is undefined if the member runs outside the StatefulSet. */
  readonly members: readonly { readonly id: string; readonly ordinal: number | undefined }[]
}

/** The cluster as this pod's own member sees it. */
export interface PodHealth {
  /** Whether a majority of the voters is running. They need not have a leader at the moment. */
  readonly reachesMajority: boolean
  /** As in `PodMembership`, `ordinal` is undefined for a member outside the StatefulSet. */
  readonly voters: readonly { readonly ordinal: number | undefined; readonly isHealthy: boolean }[]
}

/** Returns the ordinals of the first `count` pods. */
export function firstOrdinals(count: number): number[] {
  return Array.from({ length: count }, (_, ordinal) => ordinal)
}

/**
 * One pod of a StatefulSet, and its access to the other pods and to Kubernetes. The `synod kubernetes` commands work
 * through it. Pods are identified by their ordinals: that of `synod-2` is 2.
 */
export class Pod {
  readonly options: PodOptions
  readonly statefulSet: string
  readonly ordinal: number
  readonly api: ApiServer
  private readonly peerUrls: PodUrls
  private readonly clientUrls: PodUrls

  /** Throws a `UsageError` that names the flag. */
  constructor(options: PodOptions) {
    // A pod's name is that of its StatefulSet, a dash, and its ordinal.
    const [, statefulSet, ordinal] = /^(.+)-(0|[1-9]\d*)$/.exec(options.name) ?? []
    if (statefulSet === undefined)
      throw new UsageError(`--name ${options.name}: expected the name of a StatefulSet's pod, such as synod-0`)
    if (faultModels[options.engine].isByzantine)
      throw new UsageError(`--engine ${options.engine}: pods cannot change its membership, so use synod start`)

    this.peerUrls = new PodUrls('--pod-peer-url', options.podPeerUrl)
    this.clientUrls = new PodUrls('--pod-client-url', options.podClientUrl)
    this.options = options
    this.statefulSet = statefulSet
    this.ordinal = Number(ordinal)
    this.api = new ApiServer(options.apiServer, options.serviceAccountDir)
  }

  /** The number of pods that the StatefulSet should have. */
  async replicas(): Promise<number> {
    return this.api.replicas(this.statefulSet)
  }

  nameOf(ordinal: number): string {
    return `${this.statefulSet}-${ordinal}`
  }

  /** The ordinals of the other pods. */
  others(replicas: number): number[] {
    return firstOrdinals(replicas).filter((ordinal) => ordinal !== this.ordinal)
  }

  /**
   * The settings with which to start this pod's member. `peerOrdinals` may be empty if the member already has data,
   * because the data names its peers.
   *
   * To create a new cluster of these pods, pass a `newClusterToken`. The token goes into the cluster's ID, so that the
   * ID differs from that of any earlier cluster. Without a token, the member belongs to an existing cluster.
   */
  startOptions(peerOrdinals: readonly number[], newClusterToken?: string): StartOptions {
    const all = [...new Set([...peerOrdinals, this.ordinal])]
    return {
      ...this.options,
      advertiseClientUrls: this.clientUrls.urlOf(this.ordinal),
      initialCluster: all.map((ordinal) => `${this.nameOf(ordinal)}=${this.peerUrls.urlOf(ordinal)}`).join(','),
      initialClusterState: newClusterToken === undefined ? 'existing' : 'new',
      // The bootstrap record hands out a token only once, which takes the place of the operator's consent.
      ...(newClusterToken !== undefined && { create: today() }),
      initialClusterToken: newClusterToken ?? defaultClusterToken,
    }
  }

  /** Asks these pods for the membership. Rejects with a `CommandError` unless one of them has a quorum. */
  async membership(ordinalsToAsk: readonly number[]): Promise<PodMembership> {
    // `rpc` returns a call's path, encoder and decoder, which the client's methods take as three arguments.
    const call = rpc('/etcdserverpb.Cluster/MemberList', { linearizable: true })
    const defaultTimeout = undefined
    // `withLocalClient` makes a client that can log in at any pod, even if that pod's member has no quorum.
    // `firstResponse` tries the pods in turn, and `askOne` sends the call to one of them. With `requireLeader`, a
    // member without a leader fails at once, so that the next pod is asked.
    const { header, members: listed } = await withLocalClient(this.clientOptions(ordinalsToAsk), async (client) =>
      client.firstResponse(async (endpoint) => client.askOne(endpoint, ...call, defaultTimeout, requireLeader)),
    )

    const cluster = hexadecimal(header.clusterId)
    const members = listed.map(({ id, peerUrls }) => ({
      id: hexadecimal(id),
      ordinal: this.peerUrls.ordinalOf(peerUrls),
    }))
    // A stale DNS record may lead to a pod of another cluster that has taken over the IP address.
    if (members.every(({ ordinal }) => ordinal === undefined))
      throw new CommandError(`cluster ${cluster} responded, but none of its members is at ${this.options.podPeerUrl}`)
    return { cluster, members }
  }

  /** Asks this pod's own member how it sees the voters. This works without a quorum. */
  async health(): Promise<PodHealth> {
    return withLocalClient(this.clientOptions([this.ordinal]), async (client) => {
      // `conditions` has one word for each member, such as `healthy` or `unreachable`.
      const { conditions, isLearner } = await client.ask(...rpc('/etcdserverpb.Maintenance/Status'))
      // A learner does not list the members.
      if (isLearner) return { reachesMajority: false, voters: [] }

      const { members } = await client.ask(...rpc('/etcdserverpb.Cluster/MemberList'))
      const voters = members
        .filter((member) => !member.isLearner)
        .map(({ id, peerUrls }) => {
          const condition = conditions.find((reported) => reported.id === id)?.condition
          return {
            ordinal: this.peerUrls.ordinalOf(peerUrls),
            condition,
            isHealthy: condition === 'healthy',
          }
        })

      const reachable = voters.filter(({ condition }) => condition !== 'unreachable')
      return { reachesMajority: 2 * reachable.length > voters.length, voters }
    })
  }

  /** Adds a member with a new ID at this pod's address. It votes once it has caught up. */
  async addSelf(ordinalsToAsk: readonly number[]): Promise<void> {
    await this.changeMembership(
      ordinalsToAsk,
      rpc('/etcdserverpb.Cluster/MemberAdd', { peerUrls: [this.peerUrls.urlOf(this.ordinal)] }),
    )
  }

  /** Removes a member. The leader refuses if the running members would then not be a quorum. */
  async remove(ordinalsToAsk: readonly number[], id: string): Promise<void> {
    await this.changeMembership(ordinalsToAsk, rpc('/etcdserverpb.Cluster/MemberRemove', { id: BigInt(`0x${id}`) }))
  }

  private async changeMembership(ordinalsToAsk: readonly number[], call: Rpc<unknown>): Promise<void> {
    const options = {
      // Ask for the response as soon as the change commits. By default it would come only once an added member votes,
      // but that member is not started until the response has arrived.
      metadata: { 'synod-answer': 'decided' },
      // The end of the error message if the outcome is unknown, because no response arrived.
      unknown: 'the membership may have changed.',
    }
    await withClient(this.clientOptions(ordinalsToAsk), async (client) => client.change(...call, options))
  }

  private clientOptions(ordinalsToAsk: readonly number[]): ClientOptions {
    if (ordinalsToAsk.length === 0) throw new CommandError('there is no other pod')
    const endpoints = ordinalsToAsk.map((ordinal) => this.clientUrls.urlOf(ordinal)).join(',')
    return { ...this.options, endpoints, commandTimeout: '5s' }
  }
}
