import { createSecretKey } from 'node:crypto'
import { Etcd3 } from 'etcd3'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { faultModels } from 'synod/internal/assembly/names'
import { present, simpleMembership } from 'synod/internal/core'
import { errors, putOf, Store } from 'synod/internal/store'
import type { Operation, StoreContext, UsersChange } from 'synod/internal/store'
import type { AuthSettings } from '../../config/auth-settings.ts'
import { Ended, EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import { noLeader, OneNode } from '../../../test/fixtures/one-node.ts'
import { Access } from './access.ts'
import { etcdRoutes } from '../routes.ts'

// Goal: no method bypasses authentication, and revoking a permission ends whatever relied on it. Method: most tests
// call the API of one node, whose store applies each operation at once. A successful response has a `header`, and a
// failed one has an `error`. Some tests at the end use the access rules alone, with a fake clock.

let node: OneNode
let client: EtcdClient
beforeEach(async () => {
  node = await new OneNode({ bcryptCost: 4 }).start()
  client = new EtcdClient(node.port)
})
afterEach(async () => {
  client.close()
  await node.stop()
})

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const readFromAToC = { permType: 'READ', key: base64('a'), rangeEnd: base64('c') }

/** Turns authentication on, with `root`, and with `alice`, who may read from a to c. Returns their tokens. */
async function enableAuth(): Promise<{ root: string; alice: string }> {
  for (const name of ['root', 'alice']) {
    await client.call('Auth/UserAdd', { name, password: name })
    await client.call('Auth/RoleAdd', { name })
    await client.call('Auth/UserGrantRole', { user: name, role: name })
  }
  await client.call('Auth/RoleGrantPermission', { name: 'alice', perm: readFromAToC })
  expect(await client.call('Auth/AuthEnable', {})).toHaveProperty('header')

  const logIn = async (name: string): Promise<string> =>
    String(Object(await client.call('Auth/Authenticate', { name, password: name })).token)
  return { root: await logIn('root'), alice: await logIn('alice') }
}

test('roles, session names and alarms cannot fill the heap', async () => {
  // The fifth role with a name of a megabyte exceeds the budget.
  const responses = []
  for (const letter of 'abcde') responses.push(await client.call('Auth/RoleAdd', { name: letter.repeat(1_000_000) }))
  const codes = responses.map((response) => Object(response).error?.code)
  expect(codes).toEqual([undefined, undefined, undefined, undefined, grpcCodes.resourceExhausted])

  // A user with a very long name cannot start a session.
  const name = 'n'.repeat(600)
  await client.call('Auth/UserAdd', { name, password: 'p' })
  const { root } = await enableAuth()
  expect(await client.call('Auth/Authenticate', { name, password: 'p' })).toMatchObject({
    error: { code: grpcCodes.invalidArgument },
  })

  // The 257th alarm is refused.
  const noSpace = 1
  for (let member = 1n; member <= 256n; member++)
    node.etcd.member.store.apply({ type: 'alarm', on: true, alarm: noSpace, member, quotaBytes: 0 })
  const alarm = { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: '999' }
  expect(await client.call('Maintenance/Alarm', alarm, { token: root })).toMatchObject({
    error: { code: grpcCodes.resourceExhausted },
  })
})

/** The gRPC status of a unary call's response, which is 0 for a success. */
function statusOfUnary(answer: Awaited<ReturnType<EtcdClient['raw']>>): number {
  return answer instanceof Uint8Array ? 0 : answer.error.code
}

test('every method requires a user, except for logins and liveness checks', async () => {
  await enableAuth()

  // Without a token, a method that requires a user fails with "invalid argument".
  const open: string[] = []
  for (const [path, route] of etcdRoutes(node.etcd)) {
    if (path.endsWith('/Watch')) continue
    const code =
      route.stream === undefined
        ? statusOfUnary(await client.raw(path, Buffer.alloc(0)))
        : await client.codeOf(path, Buffer.alloc(0))
    if (code !== grpcCodes.invalidArgument) open.push(path)
  }

  expect(open.toSorted()).toEqual([
    '/etcdserverpb.Auth/AuthStatus',
    '/grpc.health.v1.Health/Check',
    '/grpc.health.v1.Health/List',
    '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
    '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo',
  ])
  expect(await client.call('Auth/Authenticate', { name: 'alice', password: 'alice' })).toHaveProperty('token')
})

test('AuthStatus needs no token, but refuses an invalid one', async () => {
  await enableAuth()

  expect(await client.call('Auth/AuthStatus', {})).toMatchObject({ enabled: true })
  expect(await client.call('Auth/AuthStatus', {}, { token: 'wrong' })).toMatchObject({
    error: { code: grpcCodes.unauthenticated },
  })
})

test('an empty password works only for a user that was added with it', async () => {
  await client.call('Auth/UserAdd', { name: 'empty' })
  await client.call('Auth/UserAdd', { name: 'none', options: { noPassword: true } })
  await client.call('Auth/UserAdd', { name: 'cleared', password: 'p' })
  await client.call('Auth/UserChangePassword', { name: 'cleared' })
  await enableAuth()

  expect(await client.call('Auth/Authenticate', { name: 'empty' })).toHaveProperty('token')

  for (const name of ['none', 'cleared', 'alice'])
    expect(await client.call('Auth/Authenticate', { name })).toHaveProperty('error')
})

test('revoking a permission cancels its watch before any later event, and other watches continue', async () => {
  const { root, alice: token } = await enableAuth()
  const stream = client.stream('Watch/Watch', { token })

  // Alice gets a second, narrower permission, from a to b. Watch 0 stays within it, and watch 1 is on the key b.
  const keys = { key: base64('a'), rangeEnd: base64('b') }
  await client.call('Auth/RoleGrantPermission', { name: 'alice', perm: { ...keys, permType: 'READ' } }, { token: root })
  stream.send({ createRequest: keys })
  stream.send({ createRequest: { key: base64('b') } })
  expect([await stream.next(), await stream.next()]).toMatchObject([{ created: true }, { created: true, watchId: '1' }])

  // Revoke the wider permission and write a key that only it covers. Both happen in one tick, so that they form one
  // command and no events are delivered in between.
  const { etcd } = node
  const caller = { type: 'caller', user: 'root', revision: etcd.member.store.users.revision } as const
  const key = Buffer.from('a')
  const rangeEnd = Buffer.from('c')
  const revocation = { type: 'users', change: { type: 'permissionRemove', role: 'alice', key, rangeEnd } } as const
  for (const operation of [revocation, putOf(Buffer.from('b'), Buffer.from('secret'))])
    etcd.member.submit({ ...caller, operation }, { applied: () => {}, readable: () => {}, failed: () => {} })

  const cancelReason = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied'
  expect(await stream.next()).toMatchObject({ watchId: '1', canceled: true, cancelReason })

  await client.call('KV/Put', { key: base64('a'), value: base64('v') }, { token: root })
  expect(Object(await stream.next()).events).toHaveLength(1)
  stream.cancel()
})

test('an open-ended watch is cancelled when its user may read only its first key', async () => {
  const { root, alice: token } = await enableAuth()
  const stream = client.stream('Watch/Watch', { token })
  const openEnded = { key: base64('x'), rangeEnd: base64('\0') }

  // Alice may read all keys from x on, and also x alone. She watches both, as watches 0 and 1.
  for (const keys of [openEnded, { key: base64('x') }])
    await client.call(
      'Auth/RoleGrantPermission',
      { name: 'alice', perm: { ...keys, permType: 'READ' } },
      { token: root },
    )

  for (const keys of [openEnded, { key: base64('x') }]) {
    stream.send({ createRequest: keys })
    expect(await stream.next()).toMatchObject({ created: true })
  }

  await client.call('Auth/RoleRevokePermission', { role: 'alice', ...openEnded }, { token: root })
  const ended = Object(await stream.next())
  // A response omits an ID of 0.
  expect([ended.watchId ?? '0', ended.canceled]).toEqual(['0', true])

  await client.call('KV/Put', { key: base64('x'), value: base64('v') }, { token: root })
  expect(await stream.next()).toMatchObject({ watchId: '1', events: [{ kv: { value: base64('v') } }] })
  stream.cancel()
})

test('npm’s etcd3 logs in, works within its user’s permissions, and logs in again after a password change', async () => {
  const { root: token } = await enableAuth()
  const user = new Etcd3({ hosts: node.url, auth: { username: 'alice', password: 'alice' } })
  onTestFinished(() => user.close())

  await client.call('KV/Put', { key: base64('b'), value: base64('v') }, { token })
  expect(await user.get('b')).toBe('v')
  await expect(user.put('b').value('w')).rejects.toThrow('permission denied')

  // Setting a password invalidates the user's tokens, even if it is the same password.
  await client.call('Auth/UserChangePassword', { name: 'alice', password: 'alice' }, { token })
  await expect(user.get('b')).resolves.toBe('v')
})

test('an unauthorized put that exceeds the quota raises no alarm', async () => {
  const { root, alice } = await enableAuth()
  Object.assign(node.config, { quotaBytes: 100_000 })
  const put = { key: base64('a'), value: base64('v'.repeat(60_000)) }
  await client.call('KV/Put', put, { token: root })

  /** Makes a request that exceeds the quota, and returns the alarms. The read waits for any alarm to be applied. */
  const alarmsAfter = async (method: string, request: object, token: string): Promise<readonly string[]> => {
    expect(await client.call(method, { ...request }, { token })).toMatchObject({
      error: { code: grpcCodes.resourceExhausted },
    })
    await client.call('KV/Range', { key: put.key, countOnly: true }, { token })
    return node.etcd.member.alarms()
  }

  expect(await alarmsAfter('KV/Put', put, alice)).toEqual([])
  expect(await alarmsAfter('KV/Txn', { success: [{ requestPut: put }] }, alice)).toEqual([])
  expect(await alarmsAfter('KV/Put', put, root)).toEqual(['NOSPACE'])
})

test('an unauthorized put with ignore_value does not use up the copy allowance', async () => {
  const { root, alice } = await enableAuth()
  // No tick renews the allowance.
  node.etcd.space.stop()
  await client.call('KV/Put', { key: base64('a'), value: base64('v'.repeat(2 ** 20)) }, { token: root })

  const copy = { key: base64('a'), ignoreValue: true }
  // Together, these puts would copy more than the allowance of 64 MiB.
  for (let i = 0; i < 70; i++) {
    expect(await client.call('KV/Put', copy, { token: alice })).toMatchObject({
      error: { code: grpcCodes.permissionDenied },
    })
  }

  expect(await client.call('KV/Put', copy, { token: root })).toHaveProperty('header')
})

test.each([
  [
    'raft',
    {
      error: {
        code: grpcCodes.failedPrecondition,
        message: expect.stringContaining('support of all members: 77 was not started yet'),
      },
    },
  ],
  ['pbft', { header: expect.anything() }],
] as const)(
  'a member that has not published support for users blocks the first user, except under PBFT: %s',
  async (engine, answer) => {
    Object.assign(node.etcd.member, { faultModel: faultModels[engine] })
    // 77 is the ID of a member that has never started, and so has published nothing.
    node.replica.membership = simpleMembership([node.replica.self, '77'])

    expect(await client.call('Auth/RoleAdd', { name: 'first' })).toMatchObject(answer)
  },
)

test('observing an election requires permission to read its keys', async () => {
  const { alice: token } = await enableAuth()

  const stream = client.stream('Election/Observe', { token })
  stream.send({ name: base64('z') })
  expect(await stream.next()).toMatchObject({ code: grpcCodes.unknown, message: 'etcdserver: permission denied' })
})

/** Grants a lease with this key. */
async function leaseWith(ID: string, key: string, token: string): Promise<void> {
  await client.call('Lease/LeaseGrant', { ID, TTL: 60 }, { token })
  await client.call('KV/Put', { key: base64(key), lease: ID }, { token })
}

test('a user renews only leases whose keys it may write, and gets the earlier responses before the error', async () => {
  const { root, alice } = await enableAuth()
  const writes = { permType: 'WRITE', key: base64('w') }
  await client.call('Auth/RoleGrantPermission', { name: 'alice', perm: writes }, { token: root })
  await leaseWith('1', 'w', root)
  await leaseWith('2', 'a', root)

  // The lessor times the leases. It takes them over at its first tick.
  node.lessor.tick()
  await expect.poll(() => node.lessor.remaining(1n)).toBeDefined()
  const renewed = vi.spyOn(node.lessor, 'renewHere')

  // Alice may write the key of lease 1, but not that of lease 2.
  const stream = client.stream('Lease/LeaseKeepAlive', { token: alice })
  for (const ID of ['1', '1', '2', '1']) stream.send({ ID })

  for (let i = 0; i < 2; i++) expect(await stream.next()).toMatchObject({ ID: '1', TTL: '60' })
  expect(await stream.next()).toEqual(new Ended(grpcCodes.permissionDenied, 'etcdserver: permission denied'))
  expect(renewed.mock.calls).toEqual([[1n], [1n]])

  const ofRoot = client.stream('Lease/LeaseKeepAlive', { token: root })
  ofRoot.send({ ID: '2' })
  expect(await ofRoot.next()).toMatchObject({ ID: '2', TTL: '60' })
  ofRoot.cancel()
})

test('a user lists the leases only if it may read the keys of all', async () => {
  const { root, alice } = await enableAuth()
  await leaseWith('1', 'a', root)
  expect(await client.call('Lease/LeaseLeases', {}, { token: alice })).toMatchObject({ leases: [{ ID: '1' }] })

  await leaseWith('2', 'z', root)
  expect(await client.call('Lease/LeaseLeases', {}, { token: alice })).toMatchObject({
    error: { code: grpcCodes.permissionDenied },
  })
  expect(Object(await client.call('Lease/LeaseLeases', {}, { token: root })).leases).toHaveLength(2)
})

test('a password that is too long for bcrypt is refused, and a hash is accepted instead of a password', async () => {
  // bcrypt takes at most 72 bytes, and these characters have two each.
  expect(await client.call('Auth/UserAdd', { name: 'u', password: 'é'.repeat(37) })).toMatchObject({
    error: { code: grpcCodes.invalidArgument },
  })
  expect(await client.call('Auth/UserAdd', { name: 'u', hashedPassword: base64('no hash') })).toMatchObject({
    error: { code: grpcCodes.invalidArgument },
  })

  // The hash of the password U*U*, from the tests of bcrypt's own author.
  const hashedPassword = base64('$2a$05$CCCCCCCCCCCCCCCCCCCCC.VGOzA784oUp/Z0DY336zx7pLYAy0lwK')
  const { root: token } = await enableAuth()
  await client.call('Auth/UserAdd', { name: 'moved', hashedPassword }, { token })

  expect(await client.call('Auth/Authenticate', { name: 'moved', password: 'U*U*' })).toHaveProperty('token')
  expect(await client.call('Auth/Authenticate', { name: 'moved', password: 'U*U' })).toMatchObject({
    error: { code: grpcCodes.invalidArgument },
  })
})

test('a login is refused while too many passwords wait', async () => {
  await enableAuth()
  vi.spyOn(node.etcd.passwords, 'isBusy', 'get').mockReturnValueOnce(true)
  const login = { name: 'alice', password: 'alice' }

  expect(await client.call('Auth/Authenticate', login)).toEqual({
    error: { code: grpcCodes.resourceExhausted, message: 'etcdserver: too many requests' },
  })

  expect(await client.call('Auth/Authenticate', login)).toHaveProperty('token')
})

test('neither the log nor the state contains a password or a token', async () => {
  const submitted: Buffer[] = []
  const submit = node.replica.submit.bind(node.replica)
  node.replica.submit = (operation, context) => {
    submitted.push(Buffer.from(operation))
    submit(operation, context)
  }

  await client.call('Auth/UserAdd', { name: 'u', password: 'a secret word' })
  const { root } = await enableAuth()

  // A snapshot has the whole state, with names as plain text.
  const snapshot = node.replica.machine.snapshot()
  const pieces: Buffer[] = []
  for (let piece = snapshot.next(); piece !== undefined; piece = snapshot.next()) pieces.push(Buffer.from(piece))
  snapshot.close()
  const state = Buffer.concat(pieces)

  const hasSecret = (bytes: Buffer): boolean => bytes.includes('a secret word') || bytes.includes(root)
  expect(state.includes('alice')).toBe(true)
  expect(hasSecret(state)).toBe(false)
  expect(submitted.length).toBeGreaterThan(5)
  expect(submitted.filter(hasSecret)).toEqual([])
})

// The tests below use `Access` without a server, except where they call `client`.

const settings: AuthSettings = { jwt: undefined, tokenTtlMs: 1000, bcryptCost: 4, usersByCertificate: true }

/**
 * An `Access` over a store that has only root. Through `controls`, the test sets the time and can make proposals fail.
 * `proposed` lists the operations that were applied.
 */
function accessAlone(jwt?: AuthSettings['jwt']): {
  store: Store
  access: Access
  controls: { now: number; hasQuorum: boolean }
  proposed: Operation[]
} {
  const store = new Store()
  const changes: UsersChange[] = [
    { type: 'userAdd', name: 'root', password: Buffer.from('hash'), noPassword: false },
    { type: 'userRoleAdd', name: 'root', role: 'root' },
    { type: 'enable' },
  ]
  for (const change of changes) expect(store.apply({ type: 'users', change })).toMatchObject({ type: 'users' })

  const controls = { now: 10_000, hasQuorum: true }
  const proposed: Operation[] = []

  const member = {
    store,
    knowsPermissions: true,
    read: (readable: () => void) => readable(),
    replica: node.replica,
    submit: (operation: Operation, context: StoreContext) => {
      if (!controls.hasQuorum) return context.failed(noLeader)
      proposed.push(operation)
      context.applied(store.apply(operation))
    },
  }

  return { store, access: new Access(member, { ...settings, jwt }, () => controls.now), controls, proposed }
}

/** The credentials of a call. */
const callWith = (token?: string, certificateName?: string) => ({
  metadata: (name: string): string | undefined => (name === 'token' ? token : undefined),
  certificateName,
})

test('a simple token stays valid while it is used, and otherwise expires after its TTL', () => {
  const { store, access, controls, proposed } = accessAlone()
  const user = present(store.users.users.get('root'), 'root exists')
  // `logIn` responds with a token, or fails the call with a message.
  const answers: string[] = []
  const call = { fail: (_: number, message: string) => answers.push(message) }
  access.logIn(call as never, user, (token) => answers.push(token))
  const [token = ''] = answers

  expect(access.callerOf(callWith(token))).toMatchObject({ user: 'root' })
  expect(proposed).toHaveLength(1)

  // Each use is within the TTL of one second after the last, and proposes a renewal.
  for (const now of [10_400, 11_399, 12_398]) {
    controls.now = now
    expect(access.callerOf(callWith(token))).toMatchObject({ user: 'root' })
  }
  expect(proposed).toHaveLength(4)

  // A renewal grants the TTL and a tenth more.
  controls.now += 1100
  expect(access.callerOf(callWith(token))).toBe(errors.invalidToken)
  expect(access.callerOf(callWith('another'))).toBe(errors.invalidToken)
})

/** Logs root in, with timers that follow the test's clock. */
function loggedIn(): ReturnType<typeof accessAlone> & { token: string; advance: (ms: number) => void } {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  const world = accessAlone()
  onTestFinished(() => void vi.useRealTimers())

  const user = present(world.store.users.users.get('root'), 'root exists')
  let token = ''
  world.access.logIn({} as never, user, (made) => (token = made))

  const advance = (ms: number): void => {
    for (let passed = 0; passed < ms; passed += 100) {
      world.controls.now += 100
      vi.advanceTimersByTime(100)
    }
  }
  return { ...world, token, advance }
}

test('a simple token does not expire while a stream has it open', () => {
  const { access, token, advance } = loggedIn()
  const stream = { ...callWith(token), isOver: false }
  access.keepTokenAlive(stream)

  advance(5000)
  expect(access.callerOf(stream)).toMatchObject({ user: 'root' })

  // The stream's end is noticed within 100 ms, and the last renewal lasts for the TTL and a tenth more.
  stream.isOver = true
  advance(1300)
  expect(access.callerOf(stream)).toBe(errors.invalidToken)
})

test('a simple token in use outlasts a loss of quorum, and the other members then learn of its use', () => {
  const { store, access, controls, token, advance } = loggedIn()

  controls.hasQuorum = false
  for (let i = 0; i < 5; i++) {
    advance(900)
    expect(access.callerOf(callWith(token))).toMatchObject({ user: 'root' })
  }

  controls.hasQuorum = true
  advance(100)

  const other = new Access(
    { store, replica: node.replica, knowsPermissions: true, read: () => {}, submit: () => {} },
    settings,
    () => controls.now,
  )
  expect(other.callerOf(callWith(token))).toMatchObject({ user: 'root' })
})

test('a token is accepted after "Bearer", over gRPC and HTTP', async () => {
  const { root } = await enableAuth()
  const request = { key: base64('a') }

  for (const metadata of [{ token: `Bearer ${root}` }, { authorization: `bearer ${root}` }])
    expect(await client.call('KV/Range', request, metadata)).toHaveProperty('header')

  const statusOf = async (authorization: string): Promise<number> => {
    const options = { method: 'POST', headers: { authorization }, body: JSON.stringify(request) }
    return (await fetch(`${node.url}/v3/kv/range`, options)).status
  }
  expect([await statusOf(`Bearer ${root}`), await statusOf('Bearer wrong')]).toEqual([200, 401])
})

const secret = createSecretKey(Buffer.from('secret'))

test.each([
  { kind: 'simple token', jwt: undefined },
  { kind: 'JSON web token', jwt: { method: 'HS256', verifyKey: secret, signKey: secret, ttlMs: 1000 } },
])('a login gets no $kind if the password has changed while it was compared', ({ jwt }) => {
  const { store, access } = accessAlone(jwt)
  const user = present(store.users.users.get('root'), 'root exists')

  const answers: string[] = []
  const call = { fail: (_: number, message: string) => answers.push(message) }
  const changes: UsersChange[] = [
    { type: 'roleAdd', name: 'another' },
    { type: 'userPassword', name: 'root', password: Buffer.from('new') },
    { type: 'disable' },
  ]

  // After each change, finish a login that began before all of them. The first change does not concern root.
  for (const change of changes) {
    store.users.change(change)
    access.logIn(call as never, user, () => answers.push('token'))
  }

  expect(answers).toEqual(['token', errors.wrongPassword.message, errors.authOff.message])
})

test('the common name of a certificate is the user, unless there is a token', () => {
  const { access } = accessAlone()
  expect(access.callerOf(callWith(undefined, 'root'))).toMatchObject({ user: 'root' })
  expect(access.callerOf(callWith('wrong', 'root'))).toBe(errors.invalidToken)
  expect(access.checkRight(callWith(undefined, 'nobody'), 'keys')).toBe(errors.permissionDenied)
  expect(access.checkRight(callWith(), 'keys')).toBe(errors.noUser)
  expect(access.checkRight(callWith(), 'anybody')).toBeUndefined()
})
