import { Rejected } from '@synod/client/internal/cluster'
import { readRangeResponse, writeRange } from 'synod/internal/wire'
import type { ResponseHeader } from 'synod/internal/wire'
import { errors, rangeOf, rootName } from 'synod/internal/store'
import type { KeyValue, Permission } from 'synod/internal/store'
import { messageOf } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import { rpc } from '../../proto/codec.ts'
import type { Rpc } from '../../proto/codec.ts'
import type { Client } from '../client.ts'
import { atDestination } from './destination.ts'
import { keyPages } from './key-pages.ts'
import { quotedBytes } from '../../terminal/key-text.ts'

/**
 * A cluster's leases, users or roles, as a map from each one's name to a description, such as `TTL 60 s` for a lease.
 * `synod compare` only has to compare these texts: two items match exactly if their descriptions are equal.
 */
export type Descriptions = ReadonlyMap<string, string>

const callsInFlightMax = 32

/** Reads one of the two clusters of `synod compare`. Its errors say which side has failed. */
export class ClusterContents {
  private readonly client: Client
  private readonly side: 'source' | 'destination'

  constructor(client: Client, side: 'source' | 'destination') {
    this.client = client
    this.side = side
  }

  /**
   * Returns a response header, which has the cluster's ID and current revision. It comes from a linearizable read, so a
   * member without a quorum fails instead of reporting an old revision.
   */
  async header(): Promise<ResponseHeader> {
    // Any key will do, because only the header is used.
    const request = rangeOf(Uint8Array.of(0))
    const { header } = await this.ask(['/etcdserverpb.KV/Range', (out) => writeRange(out, request), readRangeResponse])
    return header
  }

  /** All keys, in order. */
  async *keys(): AsyncGenerator<KeyValue, undefined> {
    try {
      const emptyPrefix = new Uint8Array(0)
      for await (const { kvs } of keyPages(this.client, emptyPrefix)) yield* kvs
    } catch (error) {
      throw this.labelWithSide(error)
    }
  }

  async leases(): Promise<Descriptions> {
    const { leases } = await this.ask(rpc('/etcdserverpb.Lease/LeaseLeases'))
    return describeEach(leases, async ({ id }) => {
      const { grantedTTL } = await this.ask(rpc('/etcdserverpb.Lease/LeaseTimeToLive', { id }))
      return [hexadecimal(id), `TTL ${grantedTTL} s`]
    })
  }

  async isAuthEnabled(): Promise<boolean> {
    try {
      return (await this.ask(rpc('/etcdserverpb.Auth/AuthStatus'))).enabled
    } catch (error) {
      // etcd 3.4 does not have the method `AuthStatus`.
      if (!messageOf(error).includes('unknown method')) throw error
      return this.isAuthEnabledByTrialLogin()
    }
  }

  /** Logs in without a name or a password. The reason for the refusal reveals whether authentication is enabled. */
  private async isAuthEnabledByTrialLogin(): Promise<boolean> {
    try {
      await this.ask(rpc('/etcdserverpb.Auth/Authenticate'))
      return true
    } catch (error) {
      if (messageOf(error).includes(errors.authOff.message)) return false
      if (messageOf(error).includes(errors.wrongPassword.message)) return true
      throw error
    }
  }

  async users(): Promise<Descriptions> {
    const { users } = await this.ask(rpc('/etcdserverpb.Auth/UserList'))
    return describeEach(users, async (name) => {
      const { roles } = await this.ask(rpc('/etcdserverpb.Auth/UserGet', { name }))
      return [name, `roles ${JSON.stringify(roles.toSorted())}`]
    })
  }

  async roles(): Promise<Descriptions> {
    const { roles } = await this.ask(rpc('/etcdserverpb.Auth/RoleList'))
    return describeEach(roles, async (role) => {
      // The root role may do everything, but versions list its permissions differently: etcd 3.5 lists what was granted
      // to it, and later versions list all keys. A fixed description keeps that from showing up as a difference.
      if (role === rootName) return [role, 'all permissions']

      const { perm } = await this.ask(rpc('/etcdserverpb.Auth/RoleGet', { role }))
      return [role, `permissions [${perm.map(permissionText).toSorted().join(', ')}]`]
    })
  }

  private async ask<Response>(call: Rpc<Response>): Promise<Response> {
    // Restart the command's timeout, so that it limits each call and not the whole comparison.
    this.client.startClock()
    try {
      return await this.client.ask(...call)
    } catch (error) {
      throw this.labelWithSide(error)
    }
  }

  /** Puts "source:" or "destination:" before the message of a failed call. Returns the same error. */
  private labelWithSide(error: unknown): unknown {
    if (this.side === 'destination') return atDestination(error)
    if (error instanceof Rejected) error.message = `source: ${error.message}`
    return error
  }
}

/** Calls `describe` for each item, in batches, to limit the number of calls in flight. */
async function describeEach<Item>(
  items: readonly Item[],
  describe: (item: Item) => Promise<readonly [name: string, description: string]>,
): Promise<Descriptions> {
  const entries: (readonly [string, string])[] = []
  for (let start = 0; start < items.length; start += callsInFlightMax) {
    const batch = items.slice(start, start + callsInFlightMax)
    entries.push(...(await Promise.all(batch.map(describe))))
  }
  return new Map(entries)
}

/** The names of etcd's permission types, indexed by their enum values. */
const permissionTypeNames = ['read', 'write', 'readwrite']

/** For example, `read "a" to "b"`. A permission without a range end covers a single key. */
function permissionText({ type, key, rangeEnd }: Permission): string {
  const keys = rangeEnd.length === 0 ? quotedBytes(key) : `${quotedBytes(key)} to ${quotedBytes(rangeEnd)}`
  return `${permissionTypeNames[type] ?? type} ${keys}`
}
