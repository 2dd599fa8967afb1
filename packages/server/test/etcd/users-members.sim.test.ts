import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { simulateMembers } from '../fixtures/simulated-cluster.ts'
import type { Json } from '../conformance/transcript.ts'

// Goal: users, tokens and permissions are the same on every member. Method: three simulated members, each queried right
// after a change through another.

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const succeeded = { header: expect.anything() }

test('a change to users through one member takes effect on all others at once', () =>
  simulateMembers(3, { bcryptCost: 4 }, async (cluster) => {
    const ask = async (member: number, op: string, request: Json, token?: string): Promise<Json> =>
      cluster.member(member).client.call(op, request, token === undefined ? {} : { token })
    const logIn = async (member: number, name: string, password: string): Promise<string> => {
      const answer = await ask(member, 'Auth/Authenticate', { name, password })
      expect(answer).toMatchObject(succeeded)
      return String(Object(answer).token)
    }

    // Each user has a password and a role that equal its name.
    for (const name of ['root', 'alice']) {
      expect(await ask(1, 'Auth/UserAdd', { name, password: name })).toMatchObject(succeeded)
      expect(await ask(2, 'Auth/RoleAdd', { name })).toMatchObject(succeeded)
      expect(await ask(3, 'Auth/UserGrantRole', { user: name, role: name })).toMatchObject(succeeded)
    }

    expect(await ask(1, 'Auth/AuthEnable', {})).toMatchObject(succeeded)
    // A call without a token is now refused.
    expect(await ask(2, 'KV/Range', { key: base64('k') })).toMatchObject({ error: { code: grpcCodes.invalidArgument } })

    const root = await logIn(2, 'root', 'root')
    const alice = await logIn(3, 'alice', 'alice')

    // A permission that is granted or revoked through one member counts at once on another.
    const put = { key: base64('k'), value: base64('v') }
    const perm = { permType: 'READWRITE', key: base64('k') }
    for (const member of [1, 2, 3]) {
      expect(await ask(member, 'KV/Put', put, alice)).toMatchObject({ error: { code: grpcCodes.permissionDenied } })
      expect(await ask(member, 'Auth/RoleGrantPermission', { name: 'alice', perm }, root)).toMatchObject(succeeded)

      const other = (member % 3) + 1
      expect(await ask(other, 'KV/Put', put, alice)).toMatchObject(succeeded)

      const revoke = { role: 'alice', key: base64('k') }
      expect(await ask(other, 'Auth/RoleRevokePermission', revoke, root)).toMatchObject(succeeded)
      expect(await ask(member, 'KV/Range', { key: base64('k') }, alice)).toMatchObject({
        error: { code: grpcCodes.permissionDenied },
      })
    }

    // The token is valid on a member that was added later, and after a change to another user.
    const added = await cluster.plan()
    expect(await ask(1, 'Cluster/MemberAdd', { peerURLs: [added.peerUrl], isLearner: true }, root)).toMatchObject(
      succeeded,
    )
    await cluster.join(added)
    expect(await ask(2, 'Auth/UserAdd', { name: 'bob', password: 'bob' }, root)).toMatchObject(succeeded)
    expect(await ask(3, 'Auth/UserGet', { name: 'alice' }, alice)).toMatchObject({ roles: ['alice'] })
    // Member 4 is a learner, which serves only serializable reads. Wait until it has caught up. It then recognizes
    // alice's token, and refuses her only because her permission was revoked above.
    const serializable = { key: base64('k'), serializable: true }
    await cluster.until(async () => 'kvs' in Object(await ask(4, 'KV/Range', serializable, root)))
    expect(await ask(4, 'KV/Range', serializable, alice)).toMatchObject({ error: { code: grpcCodes.permissionDenied } })

    // A token survives a restart of all members, but not a change of its user's password.
    for (const member of [1, 2, 3]) await cluster.member(member).stop()
    await Promise.all([1, 2, 3].map(async (member) => cluster.member(member).start()))
    await cluster.until(async () => 'header' in Object(await ask(1, 'KV/Range', { key: base64('k') }, root)))
    expect(await ask(3, 'Auth/UserGet', { name: 'alice' }, alice)).toMatchObject({ roles: ['alice'] })

    expect(await ask(2, 'Auth/UserChangePassword', { name: 'alice', password: 'new' }, root)).toMatchObject(succeeded)
    for (const member of [1, 2, 3])
      expect(await ask(member, 'Auth/UserGet', { name: 'alice' }, alice)).toMatchObject({
        error: { code: grpcCodes.unauthenticated },
      })

    expect(await ask(1, 'Auth/AuthDisable', {}, root)).toMatchObject(succeeded)
    expect(await ask(3, 'KV/Range', { key: base64('k') })).toMatchObject(succeeded)
  }))

test('an expired token is refused as invalid by every member, so its client logs in again', () =>
  simulateMembers(3, { bcryptCost: 4, authTokenTtl: 2 }, async (cluster) => {
    await cluster.ask(1, 'Auth/UserAdd', { name: 'root', password: 'root' })
    await cluster.ask(1, 'Auth/UserGrantRole', { user: 'root', role: 'root' })
    expect(await cluster.ask(1, 'Auth/AuthEnable')).toMatchObject(succeeded)
    const { token } = Object(await cluster.ask(1, 'Auth/Authenticate', { name: 'root', password: 'root' }))
    expect(await cluster.member(1).client.call('KV/Range', { key: base64('k') }, { token })).toMatchObject(succeeded)

    // Twice the token's TTL of 2 seconds.
    await sleep(4000)

    for (const { client } of cluster.members)
      expect(await client.call('KV/Range', { key: base64('k') }, { token })).toMatchObject({
        error: { code: grpcCodes.unauthenticated },
      })
  }))
