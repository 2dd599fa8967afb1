import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { askConsole, base64, put, type Headers } from '../../../test/fixtures/observe/console-requests.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { temporaryFolder } from '../../../test/fixtures/processes.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// The console shows each user only what the API allows that user to see. `askConsole(node, call, body, headers)` calls
// the console's API as its page does.

/** Starts a node with the key app/a, and enables authentication for root and for reader, who may read app/. */
async function startWithUsers(settings: Parameters<typeof startedNode>[0] = {}): Promise<OneNode> {
  const node = await startedNode({ bcryptCost: 4, ...settings })
  await put(node, 'app/a', '1')
  const api = async (path: string, body: object): Promise<void> => {
    const { status, text } = await askHttp(node.port, 'POST', `/v3/auth/${path}`, JSON.stringify(body))
    expect(status, text).toBe(200)
  }

  for (const name of ['root', 'reader']) {
    await api('role/add', { name })
    await api('user/add', { name, password: 'secret' })
    await api('user/grant', { user: name, role: name })
  }
  await api('role/grant', {
    name: 'reader',
    perm: { permType: 'READ', key: base64('app/'), range_end: base64('app0') },
  })
  await api('enable', {})
  return node
}

/** Logs in through the console, and returns the headers with which to call as that user. */
async function logIn(node: OneNode, name: string): Promise<Headers> {
  const { text } = await askConsole(node, 'auth/authenticate', { name, password: 'secret' })
  const { token } = JSON.parse(text) as { token: string }
  return { authorization: token }
}

describe('with authentication enabled', () => {
  test('a caller must log in with the right password', async () => {
    const node = await startWithUsers()

    expect((await askConsole(node, 'cluster')).status).toBe(401)
    expect((await askConsole(node, 'kv/range', { key: base64('app/a') })).status).not.toBe(200)
    expect((await askConsole(node, 'auth/authenticate', { name: 'reader', password: 'wrong' })).status).not.toBe(200)
  })

  test('a user sees the cluster, and only the keys that the API allows', async () => {
    const node = await startWithUsers()
    const asReader = await logIn(node, 'reader')

    expect(JSON.parse((await askConsole(node, 'cluster', {}, asReader)).text)).toMatchObject({ user: 'reader' })
    expect((await askConsole(node, 'kv/range', { key: base64('app/a') }, asReader)).status).toBe(200)
    expect((await askConsole(node, 'kv/range', { key: base64('secret') }, asReader)).status).toBe(403)
  })

  test('a user whose JWT no longer gives access to keys must log in again', async () => {
    using folder = temporaryFolder()
    const keyFile = join(folder.path, 'key')
    writeFileSync(keyFile, 'a secret of at least thirty-two bytes')
    const node = await startWithUsers({ authToken: `jwt,sign-method=HS256,priv-key=${keyFile}` })
    const asReader = await logIn(node, 'reader')
    const asRoot = await logIn(node, 'root')
    expect((await askConsole(node, 'cluster', {}, asReader)).status).toBe(200)

    await askHttp(node.port, 'POST', '/v3/auth/user/revoke', '{"name":"reader","role":"reader"}', asRoot)

    expect((await askConsole(node, 'cluster', {}, asReader)).status).toBe(401)
  })

  test('only root sees leases, users, backups and load', async () => {
    const node = await startWithUsers()
    const asReader = await logIn(node, 'reader')
    const asRoot = await logIn(node, 'root')

    for (const name of ['leases', 'users', 'backups', 'maintenance/load']) {
      expect((await askConsole(node, name)).status, name).toBe(400)
      expect((await askConsole(node, name, {}, asReader)).status, name).toBe(403)
      expect((await askConsole(node, name, {}, asRoot)).status, name).toBe(200)
    }
  })

  test('the report on users lists their roles and permissions', async () => {
    const node = await startWithUsers()
    const asRoot = await logIn(node, 'root')

    expect(JSON.parse((await askConsole(node, 'users', {}, asRoot)).text)).toEqual({
      enabled: true,
      users: ['reader', 'root'].map((name) => ({ name, roles: [name], noPassword: false })),
      roles: [
        { name: 'reader', permissions: [{ permType: 'READ', key: base64('app/'), range_end: base64('app0') }] },
        { name: 'root', permissions: [] },
      ],
    })
  })
})
