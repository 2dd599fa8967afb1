import { describe, expect, test } from 'vitest'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { askConsole } from '../../../test/fixtures/observe/console-requests.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// The console serves data only to its own page, and not to other web sites that the operator's browser has open.
// `askConsole(node, call, body, headers)` calls the console's API as its page does. `headers` override the page's own.

describe('access control', () => {
  test('requests with a foreign origin, or with none, are refused', async () => {
    const node = await startedNode()
    expect((await askConsole(node, 'cluster')).status).toBe(200)

    const others = ['http://evil.example', 'null', `http://127.0.0.1:${node.port + 1}`, `${node.url}.evil.example`, '']
    for (const origin of others)
      for (const name of ['cluster', 'kv/range'])
        expect((await askConsole(node, name, {}, { origin })).status, origin).toBe(403)
    expect((await askHttp(node.port, 'POST', '/console/api/cluster', '{}')).status).toBe(403)

    // Another site may link to the page, but not load it as a resource. Browsers say which it is in `sec-fetch-dest`.
    // The link is accepted, so it gets the ordinary redirect (308).
    const elsewhere = { 'sec-fetch-site': 'same-site', 'sec-fetch-dest': 'script' }
    expect((await askHttp(node.port, 'GET', '/console/', '', elsewhere)).status).toBe(403)
    const link = { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' }
    expect((await askHttp(node.port, 'GET', '/console', '', link)).status).toBe(308)
  })

  test('a foreign host name that resolves to this address is refused, and an advertised one is accepted', async () => {
    const node = await startedNode()

    // In DNS rebinding, a site points its own name at this member. Its origin then matches the Host header.
    for (const host of ['evil.example', `127.0.0.1.evil.example:${node.port}`]) {
      const headers = { host, origin: `http://${host}` }
      expect((await askConsole(node, 'cluster', {}, headers)).status, host).toBe(403)
      expect((await askHttp(node.port, 'GET', '/console', '', { host })).status, host).toBe(403)
    }

    // The member advertises its client URLs. The invalid one must be skipped, and upper case must not matter.
    node.replica.publish({ name: 'm1', clientUrls: ['no URL', 'http://Db.Example:2379'] })
    await expect
      .poll(
        async () => (await askConsole(node, 'cluster', {}, { host: 'db.example', origin: 'http://db.example' })).status,
      )
      .toBe(200)

    for (const host of ['localhost:80', '[::1]:2379'])
      expect((await askConsole(node, 'cluster', {}, { host, origin: `http://${host}` })).status, host).toBe(200)
  })

  test('with PBFT, a host name that another member publishes is refused', async () => {
    const node = await startedNode()
    const { membership } = node.replica
    // Add a second member with the ID abc. Its entry in `contacts` is the metadata that it has published.
    const contacts = { ...membership.contacts, abc: '{"v":1,"name":"m2","clientUrls":["http://m2.example:2379"]}' }
    node.replica.membership = { ...membership, voters: [...membership.voters, 'abc'], contacts }
    const status = async (): Promise<number> =>
      (await askConsole(node, 'cluster', {}, { host: 'm2.example', origin: 'http://m2.example' })).status

    expect(await status()).toBe(200)

    // A Byzantine member could publish any name.
    Object.assign(node.etcd.config, { engine: 'pbft' })
    expect(await status()).toBe(403)
  })
})
