import { describe, expect, test } from 'vitest'
import type { Api } from '../../../../web/src/console/api.ts'
import { searchKeys } from '../../../../web/src/console/key-search.ts'
import { list, listPages } from '../../../../web/src/console/keys/listing.ts'
import { versionsOf } from '../../../../web/src/console/keys/versions.ts'
import { remove, save } from '../../../../web/src/console/keys/writes.ts'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { askConsole, base64, put } from '../../../test/fixtures/observe/console-requests.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// The console's page browses and edits keys correctly against a real API. It writes only if the operator allows it, and
// only over the version that its user has seen. `list`, `save` and the other functions from packages/web are the page's
// own code. `askConsole` calls the console's API with the headers that the page sends.

/** The API that the page's code calls, backed by the node. `asked` collects the names of its calls. */
function pageApiOf(node: OneNode): Pick<Api, 'range' | 'txn'> & { readonly asked: string[] } {
  const asked: string[] = []
  const call = async <Response>(name: string, request: object): Promise<Response> => {
    const { status, text } = await askConsole(node, name, request)
    asked.push(name)
    expect(status, text).toBe(200)
    return JSON.parse(text) as Response
  }
  return { range: async (request) => call('kv/range', request), txn: async (request) => call('kv/txn', request), asked }
}

describe('the store', () => {
  test('writes are refused unless the operator allows them, and only keys can be written', async () => {
    const node = await startedNode()
    const txn = { success: [{ request_put: { key: base64('a'), value: base64('1') } }] }
    expect((await askConsole(node, 'kv/txn', txn)).status).toBe(403)

    const writable = await startedNode({ console: 'write' })
    // The console writes only with `kv/txn`. All other calls that change something stay forbidden.
    expect((await askConsole(writable, 'kv/txn', txn)).status).toBe(200)
    for (const name of ['kv/put', 'kv/compaction', 'cluster/member/remove', 'auth/disable', 'maintenance/snapshot', ''])
      expect((await askConsole(writable, name)).status, name).toBe(403)

    // An empty store is at revision 1, so only the one permitted write was applied.
    expect(node.etcd.member.store.revision).toBe(1)
    expect(writable.etcd.member.store.revision).toBe(2)
  })

  test('a console that is turned off serves neither its API nor its page', async () => {
    const node = await startedNode({ console: 'off' })

    expect((await askConsole(node, 'cluster')).status).toBe(404)
    expect((await askConsole(node, '../')).status).toBe(404)
  })

  test('an edit overwrites only the version that its user saw, and the key keeps its lease', async () => {
    const node = await startedNode({ console: 'write' })
    const page = pageApiOf(node)
    const { text } = await askHttp(node.port, 'POST', '/v3/lease/grant', '{"TTL":600,"ID":7}')
    expect(text).toContain('"7"')
    await put(node, 'k', 'one', '7')
    const revision = String(node.etcd.member.store.revision)

    expect(await save(page, base64('k'), base64('two'), revision)).toBe(String(Number(revision) + 1))
    expect(await page.range({ key: base64('k') })).toMatchObject({ kvs: [{ value: base64('two'), lease: '7' }] })

    // `revision` is out of date now.
    expect(await save(page, base64('k'), base64('three'), revision)).toBeUndefined()
    expect(await remove(page, base64('k'), revision)).toBeUndefined()
    expect(await remove(page, base64('k'), String(node.etcd.member.store.revision))).toBe('0')

    // Revision 0 creates a key only if it does not exist.
    expect(await save(page, base64('k'), base64('new'), '0')).toBeDefined()
    expect(await save(page, base64('k'), base64('other'), '0')).toBeUndefined()
    expect(await page.range({ key: base64('k') })).toMatchObject({ kvs: [{ value: base64('new'), version: '1' }] })
  })
})

/** Starts a node with 300 keys under each of four prefixes, such as a/0 and c299. The last prefix is not a folder. */
async function startWithFolders(): Promise<OneNode> {
  const node = await startedNode()
  const prefixes = ['a/', 'a/deep/', 'b/', 'c']
  const keys = prefixes.flatMap((prefix) => Array.from({ length: 300 }, (_, i) => `${prefix}${i}`))
  for (let i = 0; i < keys.length; i += 100) {
    const puts = keys.slice(i, i + 100).map((key) => ({ request_put: { key: base64(key) } }))
    expect((await askHttp(node.port, 'POST', '/v3/kv/txn', JSON.stringify({ success: puts }))).status).toBe(200)
  }
  return node
}

function names(rows: readonly { readonly key: string }[]): string[] {
  return rows.map(({ key }) => Buffer.from(key, 'base64').toString())
}

describe('browsing', () => {
  test('a folder is skipped without reading its contents', async () => {
    const page = pageApiOf(await startWithFolders())

    const firstPage = await list(page, '')
    expect(names(firstPage.rows).slice(0, 4)).toEqual(['a/', 'b/', 'c0', 'c1'])
    expect(firstPage.count).toBe(1200)
    // The 1,200 keys took only three requests.
    expect(page.asked).toHaveLength(3)
  })

  test('a prefix may end inside the name of a folder', async () => {
    const page = pageApiOf(await startWithFolders())

    const { rows } = await list(page, base64('a/de'))

    expect(names(rows)).toEqual(['a/deep/'])
  })

  test('the second page of a list repeats no row of the first', async () => {
    const page = pageApiOf(await startWithFolders())

    const firstPage = await list(page, '')
    const secondPage = await list(page, '', firstPage.next)
    const bothPages = [...firstPage.rows, ...secondPage.rows]
    expect(new Set(names(bothPages)).size).toBe(bothPages.length)
    expect((await listPages(page, '', 2)).rows).toEqual(bothPages)
  })

  test('a search ignores case, and stops when its pages are full', async () => {
    const page = pageApiOf(await startWithFolders())

    // The last argument is the number of pages to fill, with 200 matches each.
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

    // The four puts have the revisions 2 to 5.
    const newest = { key: base64('k'), value: base64('3'), version: '3', mod_revision: '5', create_revision: '2' }
    const versionsMax = 9
    const { versions } = await versionsOf(pageApiOf(node), newest, versionsMax)
    expect(versions.map(({ value }) => atob(value ?? ''))).toEqual(['3', '2', '1'])
  })
})
