import { expect, test } from 'vitest'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'

// A separate metrics port serves monitoring, and gives no access to the stored data. `node.web.listen` opens such a
// port, whereas `node.port` is the client port.

const anyFreePort = 0

test('a metrics port serves the health endpoints and metrics, but no stored data', async () => {
  const node = await startedNode()
  const { port } = await node.web.listen('127.0.0.1', anyFreePort)
  const status = async (method: string, path: string): Promise<number> => (await askHttp(port, method, path)).status

  for (const path of ['/health', '/livez', '/readyz', '/version', '/metrics'])
    expect(await status('GET', path)).toBe(200)
  for (const path of ['/v3/kv/range', '/v3/kv/put', '/v3beta/kv/range']) expect(await status('POST', path)).toBe(404)
})

test('/debug/vars needs no login, and so shows no argument of the process', async () => {
  const node = await startedNode()

  const { text } = await askHttp(node.port, 'GET', '/debug/vars')

  expect(JSON.parse(text)).toHaveProperty('cmdline', ['synod'])
})

test('draining closes a metrics port', async () => {
  const node = await startedNode()
  const { port } = await node.web.listen('127.0.0.1', anyFreePort)
  const connectionError = async (): Promise<string> => askHttp(port, 'GET', '/livez').then(() => 'none', String)
  expect(await connectionError()).toBe('none')

  const graceMs = 100
  await node.web.drain(graceMs)

  // The port may not close at once. If a test in another thread is starting a child process, the child holds a copy
  // of the listening socket until its program is loaded.
  await expect.poll(connectionError).toContain('ECONNREFUSED')
})

test('a browser gets a welcome page, and other clients get the same response as from etcd', async () => {
  const node = await startedNode()
  const { port } = await node.web.listen('127.0.0.1', anyFreePort)
  const browser = { accept: 'text/html,application/xhtml+xml' }

  // A metrics port has neither the console nor the JSON API.
  const welcome = await askHttp(port, 'GET', '/', '', browser)
  expect(welcome).toMatchObject({ status: 200, text: expect.stringContaining('This is Synod') })
  expect(welcome.text).not.toContain('/v3/')

  // The client port, in contrast, sends a browser to the console.
  const toConsole = { status: 302, headers: { location: '/console/' } }
  expect(await askHttp(node.port, 'GET', '/', '', browser)).toMatchObject(toConsole)
  expect(await askHttp(node.port, 'GET', '/')).toMatchObject({ status: 404, text: '404 page not found\n' })
})

test('an address in use is reported', async () => {
  const node = await startedNode()

  await expect(node.web.listen('127.0.0.1', node.port)).rejects.toThrow('EADDRINUSE')
})
