import { faultModels } from 'synod/internal/assembly/names'
import { parseAddress } from '../../config/addresses.ts'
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

export interface PodOptions
  extends
    Omit<StartOptions, 'initialClusterToken' | 'initialClusterState'>,
    Pick<ClientOptions, 'cacert' | 'cert' | 'key'> {
  /** The URLs of any pod, with `{n}` in place of its ordinal. */
  readonly podPeerUrl: string
  readonly podClientUrl: string
  readonly apiServer: string
  readonly serviceAccountDir: string
}

/** A membership that a quorum has confirmed. */
export interface PodMembership {
  readonly cluster: string
  /** `ordinal` is undefined for a member outside the StatefulSet. */
  readonly members: readonly { readonly id: string; readonly ordinal: number | undefined }[]
}

/** The cluster as this pod's own member sees it. */
export interface PodHealth {
  /** Whether a majority of the voters is running. They need not have a leader at the moment. */
  readonly reachesMajority: boolean
  readonly voters: readonly { readonly ordinal: number | undefined; readonly isHealthy: boolean }[]
}

const placeholder = '{n}'

/** Returns the ordinals of the first `count` pods. */
export function firstOrdinals(count: number): number[] {
  return Array.from({ length: count }, (_, ordinal) => ordinal)
}

function checkUrlTemplate(flag: string, url: string): void {
  if (url.split(placeholder).length !== 2)
    throw new UsageError(`${flag} ${url}: expected a URL with ${placeholder} in place of the pod's ordinal`)

  // Members are recognized by comparing their URLs as text, so the URL must be in its normal form.
  const first = url.replace(placeholder, '0')
  if (parseAddress(first, flag).url !== first)
    throw new UsageError(`${flag} ${url}: expected http://host:port or https://host:port`)
}

/**
 * One pod of a StatefulSet, and its access to the other pods and to Kubernetes. The `synod kubernetes` commands work
 * through it. Pods are identified by their ordinals: that of `synod-2` is 2. Methods that ask the cluster take the
 * ordinals of the pods to ask.
 */
export class Pod {
  readonly options: PodOptions
  readonly statefulSet: string
  readonly ordinal: number
  readonly api: ApiServer

  /** Throws a `UsageError` that names the flag. */
  constructor(options: PodOptions) {
    const [, statefulSet, ordinal] = /^(.+)-(0|[1-9]\d*)$/.exec(options.name) ?? []
    if (statefulSet === undefined)
      throw new UsageError(`--name ${options.name}: expected the name of a StatefulSet's pod, such as synod-0`)
    if (faultModels[options.engine].isByzantine)
      throw new UsageError(`--engine ${options.engine}: pods cannot change its membership, so use synod start`)
    checkUrlTemplate('--pod-peer-url', options.podPeerUrl)
    checkUrlTemplate('--pod-client-url', options.podClientUrl)

    this.options = options
    this.statefulSet = statefulSet
    this.ordinal = Number(ordinal)
    this.api = new ApiServer(options.apiServer, options.serviceAccountDir)
  }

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
   * The settings for this pod's member. `ordinals` names its peers, and may be empty if the member has data. With a
   * `token`, it is an initial member of a new cluster of these pods. Without one, it belongs to an existing cluster.
   */
  startOptions(ordinals: readonly number[], token?: string): StartOptions {
    const all = [...new Set([...ordinals, this.ordinal])]
    return {
      ...this.options,
      advertiseClientUrls: this.clientUrl(this.ordinal),
      initialCluster: all.map((ordinal) => `${this.nameOf(ordinal)}=${this.peerUrl(ordinal)}`).join(','),
      initialClusterState: token === undefined ? 'existing' : 'new',
      initialClusterToken: token ?? defaultClusterToken,
    }
  }

  /** Asks these pods for the membership. Rejects with a `CommandError` unless one of them has a quorum. */
  async membership(asked: readonly number[]): Promise<PodMembership> {
    const list = rpc('/etcdserverpb.Cluster/MemberList', { linearizable: true })
    const defaultTimeout = undefined
    const { header, members: listed } = await withLocalClient(this.clientOptions(asked), async (client) =>
      client.firstResponse(async (endpoint) => client.askOne(endpoint, ...list, defaultTimeout, requireLeader)),
    )

    const cluster = hexadecimal(header.clusterId)
    const members = listed.map(({ id, peerUrls }) => ({ id: hexadecimal(id), ordinal: this.ordinalAt(peerUrls) }))
    // A stale DNS record may lead to a pod of another cluster that has taken over the IP address.
    if (members.every(({ ordinal }) => ordinal === undefined))
      throw new CommandError(`cluster ${cluster} responded, but none of its members is at ${this.options.podPeerUrl}`)
    return { cluster, members }
  }

  async health(): Promise<PodHealth> {
    return withLocalClient(this.clientOptions([this.ordinal]), async (client) => {
      const { conditions, isLearner } = await client.ask(...rpc('/etcdserverpb.Maintenance/Status'))
      // A learner does not list the members.
      if (isLearner) return { reachesMajority: false, voters: [] }

      const { members } = await client.ask(...rpc('/etcdserverpb.Cluster/MemberList'))
      const voters = members
        .filter((member) => !member.isLearner)
        .map(({ id, peerUrls }) => {
          const condition = conditions.find((reported) => reported.id === id)?.condition
          return {
            ordinal: this.ordinalAt(peerUrls),
            condition,
            // A member of a release that reports no condition is assumed to be healthy.
            isHealthy: condition === 'healthy' || condition === 'unknown',
          }
        })

      const reached = voters.filter(({ condition }) => condition !== 'unreachable')
      return { reachesMajority: 2 * reached.length > voters.length, voters }
    })
  }

  /** Adds a member with a new ID at this pod's address. It votes once it has caught up. */
  async addSelf(asked: readonly number[]): Promise<void> {
    await this.change(asked, rpc('/etcdserverpb.Cluster/MemberAdd', { peerUrls: [this.peerUrl(this.ordinal)] }))
  }

  /** Removes a member. The leader refuses if the running members would then not be a quorum. */
  async remove(asked: readonly number[], id: string): Promise<void> {
    await this.change(asked, rpc('/etcdserverpb.Cluster/MemberRemove', { id: BigInt(`0x${id}`) }))
  }

  private async change(asked: readonly number[], call: Rpc<unknown>): Promise<void> {
    // Get the response as soon as the change commits, because an added member is started only afterwards.
    const options = { metadata: { 'synod-answer': 'decided' }, unknown: 'the membership may have changed.' }
    await withClient(this.clientOptions(asked), async (client) => client.change(...call, options))
  }

  private clientOptions(asked: readonly number[]): ClientOptions {
    if (asked.length === 0) throw new CommandError('there is no other pod')
    const endpoints = asked.map((ordinal) => this.clientUrl(ordinal)).join(',')
    return { ...this.options, endpoints, commandTimeout: '5s' }
  }

  /** The ordinal of the pod that has the first of these peer URLs, if it belongs to this StatefulSet. */
  private ordinalAt([url = '']: readonly string[]): number | undefined {
    const [before = '', after = ''] = this.options.podPeerUrl.split(placeholder)
    const digits = url.slice(before.length, url.length - after.length)
    return /^\d+$/.test(digits) && url === before + digits + after ? Number(digits) : undefined
  }

  private peerUrl(ordinal: number): string {
    return this.options.podPeerUrl.replace(placeholder, String(ordinal))
  }

  private clientUrl(ordinal: number): string {
    return this.options.podClientUrl.replace(placeholder, String(ordinal))
  }
}
