import { Etcd3 } from 'etcd3'
import { expect, onTestFinished, test, vi } from 'vitest'
import { enableAuth, nodeAndClient } from '../../../test/fixtures/auth/authenticated-node.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'

// Which passwords and tokens a member accepts, and that it stores neither. `enableAuth` turns authentication on, and
// returns the tokens of root and alice. Their passwords are their names, and alice may only read the keys from a to c.

test('an empty password works only for a user that was added with it', async () => {
  const { client } = await nodeAndClient()
  await client.call('Auth/UserAdd', { name: 'empty' })
  await client.call('Auth/UserAdd', { name: 'none', options: { noPassword: true } })
  await client.call('Auth/UserAdd', { name: 'cleared', password: 'p' })
  await client.call('Auth/UserChangePassword', { name: 'cleared' })
  await enableAuth(client)

  expect(await client.call('Auth/Authenticate', { name: 'empty' })).toHaveProperty('token')

  for (const name of ['none', 'cleared', 'alice'])
    expect(await client.call('Auth/Authenticate', { name })).toHaveProperty('error')
})

test('npm’s etcd3 logs in, works within its user’s permissions, and logs in again after a password change', async () => {
  const { node, client } = await nodeAndClient()
  const { root: token } = await enableAuth(client)
  const user = new Etcd3({ hosts: node.url, auth: { username: 'alice', password: 'alice' } })
  onTestFinished(() => user.close())

  await client.call('KV/Put', { key: btoa('b'), value: btoa('v') }, { token })
  expect(await user.get('b')).toBe('v')
  await expect(user.put('b').value('w')).rejects.toThrow('permission denied')

  // Setting a password invalidates the user's tokens, even if it is the same password.
  await client.call('Auth/UserChangePassword', { name: 'alice', password: 'alice' }, { token })
  await expect(user.get('b')).resolves.toBe('v')
})

test('a password that is too long for bcrypt is refused', async () => {
  const { client } = await nodeAndClient()
  // bcrypt takes at most 72 bytes, and these characters have two each.
  expect(await client.call('Auth/UserAdd', { name: 'u', password: 'é'.repeat(37) })).toMatchObject({
    error: { code: grpcCodes.invalidArgument },
  })
})

test('a bcrypt hash is accepted instead of a password, but no other text', async () => {
  const { client } = await nodeAndClient()
  expect(await client.call('Auth/UserAdd', { name: 'u', hashedPassword: btoa('no hash') })).toMatchObject({
    error: { code: grpcCodes.invalidArgument },
  })

  // The hash of the password U*U*, from the tests of bcrypt's own author.
  const hashedPassword = btoa('$2a$05$CCCCCCCCCCCCCCCCCCCCC.VGOzA784oUp/Z0DY336zx7pLYAy0lwK')
  const { root: token } = await enableAuth(client)
  await client.call('Auth/UserAdd', { name: 'moved', hashedPassword }, { token })

  expect(await client.call('Auth/Authenticate', { name: 'moved', password: 'U*U*' })).toHaveProperty('token')
  expect(await client.call('Auth/Authenticate', { name: 'moved', password: 'U*U' })).toMatchObject({
    error: { code: grpcCodes.invalidArgument },
  })
})

test('a login is refused while too many passwords wait', async () => {
  const { node, client } = await nodeAndClient()
  await enableAuth(client)
  vi.spyOn(node.etcd.passwords, 'isBusy', 'get').mockReturnValueOnce(true)
  const login = { name: 'alice', password: 'alice' }

  expect(await client.call('Auth/Authenticate', login)).toEqual({
    error: { code: grpcCodes.resourceExhausted, message: 'etcdserver: too many requests' },
  })

  expect(await client.call('Auth/Authenticate', login)).toHaveProperty('token')
})

test('neither the log nor the state contains a password or a token', async () => {
  const { node, client } = await nodeAndClient()
  const submitted: Buffer[] = []
  const submit = node.replica.submit.bind(node.replica)
  node.replica.submit = (operation, context) => {
    submitted.push(Buffer.from(operation))
    submit(operation, context)
  }

  await client.call('Auth/UserAdd', { name: 'u', password: 'a secret word' })
  const { root } = await enableAuth(client)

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

test('a token is accepted after "Bearer", over gRPC and HTTP', async () => {
  const { node, client } = await nodeAndClient()
  const { root } = await enableAuth(client)
  const request = { key: btoa('a') }

  for (const metadata of [{ token: `Bearer ${root}` }, { authorization: `bearer ${root}` }])
    expect(await client.call('KV/Range', request, metadata)).toHaveProperty('header')

  const statusOf = async (authorization: string): Promise<number> => {
    const options = { method: 'POST', headers: { authorization }, body: JSON.stringify(request) }
    return (await fetch(`${node.url}/v3/kv/range`, options)).status
  }
  expect(await statusOf(`Bearer ${root}`)).toBe(200)
  expect(await statusOf('Bearer wrong')).toBe(401)
})
