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

/** Leases, users or roles by name. Each has a description that is equal in two clusters exactly if they match. */
export type Described = ReadonlyMap<string, string>

const callsAtOnce = 32

/** Reads a cluster's data for `synod compare`. Its errors say which of the two clusters failed. */
export class ClusterContents {
  private readonly client: Client
  private readonly side: 'source' | 'destination'

  constructor(client: Client, side: 'source' | 'destination') {
    this.client = client
    this.side = side
  }

  /** Uses a linearizable read, so a member without a quorum fails instead of showing old data. */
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
      throw this.withSide(error)
    }
  }

  async leases(): Promise<Described> {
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
      if (!messageOf(error).includes('unknown method')) throw error
      return this.checksLogins()
    }
  }

  /**
   * Whether authentication is enabled, for etcd 3.4, which has no `AuthStatus`. A login without a name fails either
   * because authentication is off, or because the password is wrong.
   */
  private async checksLogins(): Promise<boolean> {
    try {
      await this.ask(rpc('/etcdserverpb.Auth/Authenticate'))
    } catch (error) {
      if (messageOf(error).includes(errors.authOff.message)) return false
      if (!messageOf(error).includes(errors.wrongPassword.message)) throw error
    }
    return true
  }

  async users(): Promise<Described> {
    const { users } = await this.ask(rpc('/etcdserverpb.Auth/UserList'))
    return describeEach(users, async (name) => {
      const { roles } = await this.ask(rpc('/etcdserverpb.Auth/UserGet', { name }))
      return [name, `roles ${JSON.stringify(roles.toSorted())}`]
    })
  }

  async roles(): Promise<Described> {
    const { roles } = await this.ask(rpc('/etcdserverpb.Auth/RoleList'))
    return describeEach(roles, async (role) => {
      // etcd 3.5 lists what this role was granted, and later versions list all keys. It allows everything in both.
      if (role === rootName) return [role, 'all permissions']
      const { perm } = await this.ask(rpc('/etcdserverpb.Auth/RoleGet', { role }))
      return [role, `permissions [${perm.map(permissionText).toSorted().join(', ')}]`]
    })
  }

  private async ask<Response>(call: Rpc<Response>): Promise<Response> {
    // Each call gets the whole command timeout.
    this.client.startClock()
    try {
      return await this.client.ask(...call)
    } catch (error) {
      throw this.withSide(error)
    }
  }

  private withSide(error: unknown): unknown {
    if (this.side === 'destination') return atDestination(error)
    if (error instanceof Rejected) error.message = `source: ${error.message}`
    return error
  }
}

/** Describes the items in batches, which limits the number of calls in flight. */
async function describeEach<Item>(
  items: readonly Item[],
  describe: (item: Item) => Promise<readonly [string, string]>,
): Promise<Described> {
  const entries: (readonly [string, string])[] = []
  for (let start = 0; start < items.length; start += callsAtOnce) {
    const batch = items.slice(start, start + callsAtOnce)
    entries.push(...(await Promise.all(batch.map(describe))))
  }
  return new Map(entries)
}

function permissionText({ type, key, rangeEnd }: Permission): string {
  const keys = rangeEnd.length === 0 ? quotedBytes(key) : `${quotedBytes(key)} to ${quotedBytes(rangeEnd)}`
  return `${['read', 'write', 'readwrite'][type] ?? type} ${keys}`
}
