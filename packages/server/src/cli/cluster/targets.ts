import { printable } from 'synod/internal/core'
import { GrpcError } from 'synod/internal/grpc'
import { rpc, type Rpc } from '../../proto/codec.ts'
import type { Member } from '../../proto/message-types.ts'
import { networkAddressIn } from '../../config/addresses.ts'
import { hexadecimal } from '../../base/identity.ts'
import { explained } from '@synod/client/internal/cluster'
import type { Endpoint } from '@synod/client/internal/cluster'
import type { Client, ClientOptions } from '../client.ts'
import { askKnownMembers } from './members/membership-requests.ts'

export interface TargetOptions extends ClientOptions {
  /** The flag `--cluster`: query all members that the first responding endpoint knows, not just `--endpoints`. */
  readonly cluster?: boolean
}

/** A member that a command such as `synod status` or `synod endpoint health` queries individually. */
export interface Target {
  /**
   * Where to reach the member. A member publishes its client URLs only after it has started and reached a quorum. This
   * is undefined until then, and also if all those URLs are Unix sockets, unless the member is one of the endpoints.
   */
  readonly address: Endpoint | undefined
  /** The entry in the member list. Undefined for an endpoint that the user has named. */
  readonly member: Member | undefined
  /** Whether this member has sent the member list. It is then running, even if its `address` cannot be reached. */
  readonly hasResponded?: boolean
}

/** Returns the endpoints, or with `--cluster` all members sorted by name. */
export async function targetsOf(client: Client, options: TargetOptions): Promise<Target[]> {
  if (options.cluster !== true) return client.endpoints.map((address) => ({ address, member: undefined }))

  const { header, members } = await askKnownMembers(client)
  const lacksAddresses = members.some(({ clientUrls }) => networkAddressIn(clientUrls) === undefined)
  const givenEndpoints = lacksAddresses ? await endpointsByMemberId(client) : undefined

  const inOrder = members.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  return inOrder.map((member) => ({
    address: networkAddressIn(member.clientUrls) ?? givenEndpoints?.get(member.id),
    member,
    hasResponded: member.id === header.memberId,
  }))
}

/** Finds out which member is behind each of `--endpoints`. Endpoints that do not respond are left out. */
async function endpointsByMemberId(client: Client): Promise<Map<bigint, Endpoint>> {
  const endpoints = new Map<bigint, Endpoint>()
  const identify = async (address: Endpoint): Promise<void> => {
    const result = await askTarget(client, { address, member: undefined }, ...rpc('/etcdserverpb.Cluster/MemberList'))
    if ('answer' in result) endpoints.set(result.answer.header.memberId, address)
  }

  await Promise.all(client.endpoints.map(identify))
  return endpoints
}

/** Explains a target without an `address`: its member has either no client URL, or only Unix sockets. */
export function whyNoAddress(member: Member | undefined): string {
  const [socket] = member?.clientUrls ?? []
  if (socket === undefined) return 'it has not published a client URL'
  return `its client URL ${printable(socket)} is a Unix socket, which this command cannot use`
}

/** Names a target in output: by its URL, or else by its member's name or ID. */
export function titleOf({ address, member }: Target): string {
  if (address !== undefined) return address.url
  if (member === undefined) return '-'
  return printable(member.name) || hexadecimal(member.id)
}

/** One member's response, or why there is none. */
export type EndpointResult<Answer> = { readonly answer: Answer; readonly ms: number } | { readonly error: string }

/** Sends one call, as built by `rpc()`, to one target, and measures how long it takes. A failed call does not throw. */
export async function askTarget<Answer>(
  client: Client,
  { address, member }: Target,
  ...call: Rpc<Answer>
): Promise<EndpointResult<Answer>> {
  if (address === undefined) return { error: whyNoAddress(member) }

  const askedAt = performance.now()
  try {
    const answer = await client.askOne(address, ...call)
    return { answer, ms: performance.now() - askedAt }
  } catch (error) {
    if (!(error instanceof GrpcError)) throw error
    return { error: explained(error) }
  }
}
