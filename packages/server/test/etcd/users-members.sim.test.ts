import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { simulateMembers, type SimulatedCluster } from '../fixtures/simulated-cluster.ts'
import type { Json } from '../conformance/transcript.ts'

// Goal: users, tokens and permissions are the same on every member. Method: three simulated members, each queried right
// after a change through another.

const key = btoa('k')
const succeeded = { header: expect.anything() }
const denied = { error: { code: grpcCodes.permissionDenied } }
const invalidToken = { error: { code: grpcCodes.unauthenticated } }

/** Calls etcd's API at the member with this number, from 1 on, with a token if one is given. */
type Ask = (member: number, method: string, request: Json, token?: string) => Promise<Readonly<Record<string, Json>>>

/** What the phases of the first test share. `root` and `alice` are those users' tokens. */
interface Session {
  readonly cluster: SimulatedCluster
  readonly ask: Ask
  readonly root: string
  readonly alice: string
}

async function enableAuthAndLogIn(cluster: SimulatedCluster): Promise<Session> {
  const ask: Ask = async (member, method, request, token) => {
    const metadata: Record<string, string> = token === undefined ? {} : { token }
    return (await cluster.member(member).client.call(method, request, metadata)) as Record<string, Json>
  }
  const logIn = async (member: number, name: string): Promise<string> => {
    const response = await ask(member, 'Auth/Authenticate', { name, password: name })
    expect(response).toMatchObject(succeeded)
    return response['token'] as string
  }

  // Each user has a password and a role that equal its name.
  for (const name of ['root', 'alice']) {
    expect(await ask(1, 'Auth/UserAdd', { name, password: name })).toMatchObject(succeeded)
    expect(await ask(2, 'Auth/RoleAdd', { name })).toMatchObject(succeeded)
    expect(await ask(3, 'Auth/UserGrantRole', { user: name, role: name })).toMatchObject(succeeded)
  }

  expect(await ask(1, 'Auth/AuthEnable', {})).toMatchObject(succeeded)
  // A call without a token is now refused.
  expect(await ask(2, 'KV/Range', { key })).toMatchObject({ error: { code: grpcCodes.invalidArgument } })

  const root = await logIn(2, 'root')
  const alice = await logIn(3, 'alice')
  return { cluster, ask, root, alice }
}

/** A permission that is granted or revoked through one member counts at once on another. Alice ends up with none. */
async function grantAndRevoke({ ask, root, alice }: Session): Promise<void> {
  const put = { key, value: btoa('v') }
  const perm = { permType: 'READWRITE', key }

  for (const member of [1, 2, 3]) {
    const other = (member % 3) + 1
    expect(await ask(member, 'KV/Put', put, alice)).toMatchObject(denied)

    expect(await ask(member, 'Auth/RoleGrantPermission', { name: 'alice', perm }, root)).toMatchObject(succeeded)
    expect(await ask(other, 'KV/Put', put, alice)).toMatchObject(succeeded)

    expect(await ask(other, 'Auth/RoleRevokePermission', { role: 'alice', key }, root)).toMatchObject(succeeded)
    expect(await ask(member, 'KV/Range', { key }, alice)).toMatchObject(denied)
  }
}

/** A token is valid on a member that was added later, and after a change to another user. */
async function addLearnerAndUser({ cluster, ask, root, alice }: Session): Promise<void> {
  const added = await cluster.plan()
  const learner = { peerURLs: [added.peerUrl], isLearner: true }
  expect(await ask(1, 'Cluster/MemberAdd', learner, root)).toMatchObject(succeeded)
  await cluster.join(added)

  expect(await ask(2, 'Auth/UserAdd', { name: 'bob', password: 'bob' }, root)).toMatchObject(succeeded)
  expect(await ask(3, 'Auth/UserGet', { name: 'alice' }, alice)).toMatchObject({ roles: ['alice'] })

  // Member 4 is a learner, which serves only serializable reads. Wait until it has caught up. It then recognizes
  // Alice's token, and refuses her only because she has no permission.
  const serializable = { key, serializable: true }
  await cluster.until(async () => 'kvs' in (await ask(4, 'KV/Range', serializable, root)))
  expect(await ask(4, 'KV/Range', serializable, alice)).toMatchObject(denied)
}

/** A token survives a restart of all voters, but not a change of its user's password. */
async function restartAndChangePassword({ cluster, ask, root, alice }: Session): Promise<void> {
  for (const member of [1, 2, 3]) await cluster.member(member).stop()
  await Promise.all([1, 2, 3].map(async (member) => cluster.member(member).start()))
  await cluster.until(async () => 'header' in (await ask(1, 'KV/Range', { key }, root)))
  expect(await ask(3, 'Auth/UserGet', { name: 'alice' }, alice)).toMatchObject({ roles: ['alice'] })

  expect(await ask(2, 'Auth/UserChangePassword', { name: 'alice', password: 'new' }, root)).toMatchObject(succeeded)
  for (const member of [1, 2, 3]) {
    expect(await ask(member, 'Auth/UserGet', { name: 'alice' }, alice)).toMatchObject(invalidToken)
  }
}

test('a change to users through one member takes effect on all others at once', () =>
  simulateMembers(3, { bcryptCost: 4 }, async (cluster) => {
    const session = await enableAuthAndLogIn(cluster)
    await grantAndRevoke(session)
    await addLearnerAndUser(session)
    await restartAndChangePassword(session)

    // Once authentication is disabled, no member requires a token.
    const { ask, root } = session
    expect(await ask(1, 'Auth/AuthDisable', {}, root)).toMatchObject(succeeded)
    expect(await ask(3, 'KV/Range', { key })).toMatchObject(succeeded)
  }))

test('an expired token is refused as invalid by every member, so its client logs in again', () =>
  simulateMembers(3, { bcryptCost: 4, authTokenTtl: 2 }, async (cluster) => {
    await cluster.ask(1, 'Auth/UserAdd', { name: 'root', password: 'root' })
    await cluster.ask(1, 'Auth/UserGrantRole', { user: 'root', role: 'root' })
    expect(await cluster.ask(1, 'Auth/AuthEnable')).toMatchObject(succeeded)
    const login = await cluster.ask(1, 'Auth/Authenticate', { name: 'root', password: 'root' })
    const { token } = login as { token: string }
    expect(await cluster.member(1).client.call('KV/Range', { key }, { token })).toMatchObject(succeeded)

    // Twice the token's TTL of 2 seconds.
    await sleep(4000)

    for (const { client } of cluster.members)
      expect(await client.call('KV/Range', { key }, { token })).toMatchObject(invalidToken)
  }))
