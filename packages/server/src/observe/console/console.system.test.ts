import { describe, expect, test, vi } from 'vitest'
import { list, listPages, searchKeys } from '../../../../web/src/console/listing.ts'
import { versionsOf } from '../../../../web/src/console/versions.ts'
import { remove, save } from '../../../../web/src/console/writes.ts'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import type { HttpAnswer } from '../../../test/fixtures/ask-http.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { backupState } from '../../backups/backup-state.ts'

// Goal: the console serves data only to its own page, with the caller's permissions. It writes only if the operator
// allows it, and only over the version that its user has seen. Method: requests as the page sends them, and as others
// would.
// `startedNode()` is a member's API and store without a disk or peers. `list`, `save` and the other functions from
// packages/web are the page's own code.

const base64 = (text: string): string => Buffer.from(text).toString('base64')

type Headers = Readonly<Record<string, string>>

/** Calls the console's API with the headers that its own page sends. */
async function ask(node: OneNode, name: string, body: object = {}, headers: Headers = {}): Promise<HttpAnswer> {
  const pageHeaders = { origin: node.url, 'sec-fetch-site': 'same-origin', ...headers }
  return askHttp(node.port, 'POST', `/console/api/${name}`, JSON.stringify(body), pageHeaders)
}

/** The API that the page's code calls, backed by the node. `asked` collects the names of its calls. */
function pageOf(node: OneNode): {
  readonly range: (request: object) => Promise<object>
  readonly txn: (request: object) => Promise<object>
  readonly asked: string[]
} {
  const asked: string[] = []
  const call = async (name: string, request: object): Promise<object> => {
    const { status, text } = await ask(node, name, request)
    asked.push(name)
    expect(status, text).toBe(200)
    return Object(JSON.parse(text)) as object
  }
  return { range: async (request) => call('kv/range', request), txn: async (request) => call('kv/txn', request), asked }
}

async function put(node: OneNode, key: string, value: string, lease?: string): Promise<void> {
  const body = { key: base64(key), value: base64(value), ...(lease !== undefined && { lease }) }
  expect((await askHttp(node.port, 'POST', '/v3/kv/put', JSON.stringify(body))).status).toBe(200)
}

test('the cluster report measures the store in steps before it reads its size', async () => {
  const node = await startedNode()
  const { store } = node.etcd.member
  // The measurement takes three steps, and the size shows how many have run.
  let steps = 0
  vi.spyOn(store.log, 'measure').mockImplementation(function* () {
    for (; steps < 3; steps++) yield
  })
  vi.spyOn(store, 'sizeInUseBytes', 'get').mockImplementation(() => steps)

  expect(JSON.parse((await ask(node, 'cluster')).text)).toMatchObject({ sizeBytes: 3 })
})

describe('access control', () => {
  test('requests with a foreign origin, or with none, are refused', async () => {
    const node = await startedNode()
    expect((await ask(node, 'cluster')).status).toBe(200)

    const others = ['http://evil.example', 'null', `http://127.0.0.1:${node.port + 1}`, `${node.url}.evil.example`, '']
    for (const origin of others)
      for (const name of ['cluster', 'kv/range'])
        expect((await ask(node, name, {}, { origin })).status, origin).toBe(403)
    expect((await askHttp(node.port, 'POST', '/console/api/cluster', '{}')).status).toBe(403)

    // Another site may link to the page, but not load it as a resource.
    const elsewhere = { 'sec-fetch-site': 'same-site', 'sec-fetch-dest': 'script' }
    expect((await askHttp(node.port, 'GET', '/console/', '', elsewhere)).status).toBe(403)
    const link = { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' }
    expect((await askHttp(node.port, 'GET', '/console', '', link)).status).toBe(308)
  })

  test('a foreign host name that resolves to this address is refused, and an advertised one is accepted', async () => {
    const node = await startedNode()

    for (const host of ['evil.example', `127.0.0.1.evil.example:${node.port}`]) {
      const headers = { host, origin: `http://${host}` }
      expect((await ask(node, 'cluster', {}, headers)).status, host).toBe(403)
      expect((await askHttp(node.port, 'GET', '/console', '', { host })).status, host).toBe(403)
    }

    node.replica.publish({ name: 'm1', clientUrls: ['no URL', 'http://Db.Example:2379'] })
    await expect
      .poll(async () => (await ask(node, 'cluster', {}, { host: 'db.example', origin: 'http://db.example' })).status)
      .toBe(200)

    for (const host of ['localhost:80', '[::1]:2379'])
      expect((await ask(node, 'cluster', {}, { host, origin: `http://${host}` })).status, host).toBe(200)
  })

  test('with PBFT, a host name that another member publishes is refused', async () => {
    const node = await startedNode()
    const { membership } = node.replica
    const contacts = { ...membership.contacts, abc: '{"v":1,"name":"m2","clientUrls":["http://m2.example:2379"]}' }
    node.replica.membership = { ...membership, voters: [...membership.voters, 'abc'], contacts }
    const status = async (): Promise<number> =>
      (await ask(node, 'cluster', {}, { host: 'm2.example', origin: 'http://m2.example' })).status

    expect(await status()).toBe(200)

    Object.assign(node.etcd.config, { engine: 'pbft' })
    expect(await status()).toBe(403)
  })

  test('with authentication enabled, each user sees only what the API allows', async () => {
    const node = await startedNode({ bcryptCost: 4 })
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

    expect((await ask(node, 'cluster')).status).toBe(401)
    expect((await ask(node, 'kv/range', { key: base64('app/a') })).status).not.toBe(200)
    expect((await ask(node, 'auth/authenticate', { name: 'reader', password: 'wrong' })).status).not.toBe(200)
    const { text } = await ask(node, 'auth/authenticate', { name: 'reader', password: 'secret' })
    const { token } = JSON.parse(text) as { token: string }
    const asReader = { authorization: token }
    expect(JSON.parse((await ask(node, 'cluster', {}, asReader)).text)).toMatchObject({ user: 'reader' })
    expect((await ask(node, 'kv/range', { key: base64('app/a') }, asReader)).status).toBe(200)
    expect((await ask(node, 'kv/range', { key: base64('secret') }, asReader)).status).toBe(403)

    const root = await ask(node, 'auth/authenticate', { name: 'root', password: 'secret' })
    const asRoot = { authorization: (JSON.parse(root.text) as { token: string }).token }
    // These reports are only for root. The statuses are those for an anonymous caller, the reader and root.
    for (const name of ['leases', 'users', 'backups', 'maintenance/load']) {
      const statuses = await Promise.all(
        [{}, asReader, asRoot].map(async (as) => (await ask(node, name, {}, as)).status),
      )
      expect(statuses, name).toEqual([400, 403, 200])
    }
    expect(JSON.parse((await ask(node, 'users', {}, asRoot)).text)).toEqual({
      enabled: true,
      users: ['reader', 'root'].map((name) => ({ name, roles: [name], noPassword: false })),
      roles: [
        { name: 'reader', permissions: [{ permType: 'READ', key: base64('app/'), range_end: base64('app0') }] },
        { name: 'root', permissions: [] },
      ],
    })
  })
})

describe('the store', () => {
  test('writes are refused unless the operator allows them, and only keys can be written', async () => {
    const node = await startedNode()
    const txn = { success: [{ request_put: { key: base64('a'), value: base64('1') } }] }
    expect((await ask(node, 'kv/txn', txn)).status).toBe(403)

    const writable = await startedNode({ console: 'write' })
    // The console writes only with `kv/txn`. All other calls that change something stay forbidden.
    expect((await ask(writable, 'kv/txn', txn)).status).toBe(200)
    for (const name of ['kv/put', 'kv/compaction', 'cluster/member/remove', 'auth/disable', 'maintenance/snapshot', ''])
      expect((await ask(writable, name)).status, name).toBe(403)
    expect([node.etcd.member.store.revision, writable.etcd.member.store.revision]).toEqual([1, 2])

    const disabled = await startedNode({ console: 'off' })
    expect([(await ask(disabled, 'cluster')).status, (await ask(disabled, '../')).status]).toEqual([404, 404])
  })

  test('an edit overwrites only the version that its user saw, and the key keeps its lease', async () => {
    const node = await startedNode({ console: 'write' })
    const page = pageOf(node)
    const { text } = await askHttp(node.port, 'POST', '/v3/lease/grant', '{"TTL":600,"ID":7}')
    expect(text).toContain('"7"')
    await put(node, 'k', 'one', '7')
    const revision = String(node.etcd.member.store.revision)

    expect(await save(page, base64('k'), base64('two'), revision)).toBe(true)
    expect(await page.range({ key: base64('k') })).toMatchObject({ kvs: [{ value: base64('two'), lease: '7' }] })

    // `revision` is out of date now.
    expect(await save(page, base64('k'), base64('three'), revision)).toBe(false)
    expect(await remove(page, base64('k'), revision)).toBe(false)
    expect(await remove(page, base64('k'), String(node.etcd.member.store.revision))).toBe(true)

    // Revision 0 creates a key only if it does not exist.
    expect(await save(page, base64('k'), base64('new'), '0')).toBe(true)
    expect(await save(page, base64('k'), base64('other'), '0')).toBe(false)
    expect(await page.range({ key: base64('k') })).toMatchObject({ kvs: [{ value: base64('new'), version: '1' }] })
  })

  test('a folder is skipped without reading its contents', async () => {
    const node = await startedNode()
    // Each prefix gets 300 keys, such as a/0 and c299. The last prefix is not a folder.
    const prefixes = ['a/', 'a/deep/', 'b/', 'c']
    const keys = prefixes.flatMap((prefix) => Array.from({ length: 300 }, (_, i) => `${prefix}${i}`))
    for (let i = 0; i < keys.length; i += 100) {
      const puts = keys.slice(i, i + 100).map((key) => ({ request_put: { key: base64(key) } }))
      expect((await askHttp(node.port, 'POST', '/v3/kv/txn', JSON.stringify({ success: puts }))).status).toBe(200)
    }

    const page = pageOf(node)
    const names = (rows: readonly { readonly key: string }[]): string[] =>
      rows.map(({ key }) => Buffer.from(key, 'base64').toString())

    const firstPage = await list(page, '')
    expect(names(firstPage.rows).slice(0, 4)).toEqual(['a/', 'b/', 'c0', 'c1'])
    expect(firstPage.count).toBe(1200)
    // The 1,200 keys took only three requests.
    expect(page.asked).toHaveLength(3)

    // The second page repeats no row of the first.
    const secondPage = await list(page, '', firstPage.next)
    const bothPages = [...firstPage.rows, ...secondPage.rows]
    expect(new Set(names(bothPages)).size).toBe(bothPages.length)
    expect(names((await list(page, base64('a/de'))).rows)).toEqual(['a/deep/'])
    expect((await listPages(page, '', 2)).rows).toEqual(bothPages)

    // A search ignores case. Its last argument is the number of pages to fill, with 200 matches each.
    expect(names((await searchKeys(page, '', 'EEP/299', 1)).rows)).toEqual(['a/deep/299'])
    // Of the 600 keys in a/, the first 300 do not match, so the first page is full after 500.
    expect(await searchKeys(page, base64('a/'), 'deep', 1)).toMatchObject({
      count: 600,
      searched: 500,
      next: expect.any(String),
    })
    expect(await searchKeys(page, base64('a/'), 'deep', 2)).toMatchObject({ rows: { length: 300 }, next: undefined })
  })

  test("a key's history goes back to its creation", async () => {
    const node = await startedNode()
    await put(node, 'k', '1')
    await put(node, 'x', '1')
    await put(node, 'k', '2')
    await put(node, 'k', '3')

    const newest = { key: base64('k'), value: base64('3'), version: '3', mod_revision: '5', create_revision: '2' }
    const versionsMax = 9
    const { versions } = await versionsOf(pageOf(node), newest, versionsMax)
    expect(versions.map(({ value }) => atob(value ?? ''))).toEqual(['3', '2', '1'])
  })
})

describe('reports', () => {
  test('a lock is held by the key that was created first, and a search selects leases by ID or key', async () => {
    // A lock's keys are named LOCK/LEASE, with the lease's ID in hexadecimal: a is 10, and b is 11.
    const node = await startedNode()
    for (const ID of [10, 11, 12]) await askHttp(node.port, 'POST', '/v3/lease/grant', JSON.stringify({ TTL: 600, ID }))
    await put(node, 'jobs/b', 'second lease', '11')
    await put(node, 'jobs/a', 'first lease', '10')
    await put(node, 'nodes/é', '', '12')
    const report = async (search: string): Promise<unknown> =>
      JSON.parse((await ask(node, `leases?search=${encodeURIComponent(search)}`)).text)

    expect(await report('')).toMatchObject({
      isComplete: true,
      matches: 3,
      locks: [
        { name: base64('jobs'), holder: { lease: '000000000000000b', value: base64('second lease') }, waiting: 1 },
      ],
    })

    const third = { id: '000000000000000c', ttlSeconds: 600, keyCount: 1, keys: [base64('nodes/é')] }
    for (const search of ['é', '0c']) expect(await report(search)).toMatchObject({ leases: [third], locks: [] })
    expect(await report('000000000000000b')).toMatchObject({ matches: 1, lockCount: 1 })
  })

  test("each member's condition, lag and size come from the shared view of health", async () => {
    const node = await startedNode()
    const a = '000000000000000a'
    const b = '000000000000000b'
    node.replica.membership = { ...node.replica.membership, learners: [a, b] }
    node.replica.peerHealth = [
      { id: a, condition: 'unreachable' },
      { id: b, condition: 'lagging', lag: 3, sizeBytes: 9 },
    ]

    // The members are a, b and the node itself.
    expect(JSON.parse((await ask(node, 'cluster')).text)).toMatchObject({
      members: [{ condition: 'unreachable' }, { entriesBehind: 3, sizeBytes: 9 }, { condition: 'healthy' }],
      history: [{ silent: [a], unhealthy: { [b]: 'is falling behind' } }],
    })
  })

  test('a backup that neither succeeds nor fails becomes overdue', () => {
    const due = { lastError: undefined, dueAt: 0 }

    expect(backupState(due, 60_000)).toBe('ok')
    expect(backupState(due, 3_600_000)).toBe('overdue')
    expect(backupState({ ...due, lastError: 'full' }, 0)).toBe('failing')
    expect(backupState(undefined)).toBe('off')
  })
})
