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

/** Names, each with a description that is equal in two clusters exactly if the things are. */
export type Described = ReadonlyMap<string, string>

const callsAtOnce = 32

/** Reads a cluster's data for a comparison. Its errors say which cluster failed. */
export class ClusterContents {
  private readonly client: Client
  private readonly side: 'source' | 'destination'

  constructor(client: Client, side: 'source' | 'destination') {
    this.client = client
    this.side = side
  }

  /** Uses a linearizable read, so a member without a quorum fails instead of showing old data. */
  async header(): Promise<ResponseHeader> {
    const request = rangeOf(Uint8Array.of(0))
    return (await this.ask(['/etcdserverpb.KV/Range', (out) => writeRange(out, request), readRangeResponse])).header
  }

  async *keys(): AsyncGenerator<KeyValue, undefined> {
    try {
      for await (const { kvs } of keyPages(this.client, new Uint8Array(0))) yield* kvs
    } catch (error) {
      throw this.located(error)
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

  /** etcd 3.4 has no `AuthStatus`, but its response to a login without a name tells the same. */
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
    this.client.startClock()
    try {
      return await this.client.ask(...call)
    } catch (error) {
      throw this.located(error)
    }
  }

  private located(error: unknown): unknown {
    if (this.side === 'destination') return atDestination(error)
    if (error instanceof Rejected) error.message = `source: ${error.message}`
    return error
  }
}

async function describeEach<Item>(
  items: readonly Item[],
  describe: (item: Item) => Promise<readonly [string, string]>,
): Promise<Described> {
  const entries: (readonly [string, string])[] = []
  for (let at = 0; at < items.length; at += callsAtOnce)
    entries.push(...(await Promise.all(items.slice(at, at + callsAtOnce).map(describe))))
  return new Map(entries)
}

function permissionText({ type, key, rangeEnd }: Permission): string {
  const keys = rangeEnd.length === 0 ? quotedBytes(key) : `${quotedBytes(key)} to ${quotedBytes(rangeEnd)}`
  return `${['read', 'write', 'readwrite'][type] ?? type} ${keys}`
}
