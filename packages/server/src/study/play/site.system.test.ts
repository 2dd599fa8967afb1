import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { drawPlan, writeArtefact } from 'synod/internal/simulator'
import { raftSubject } from 'synod/internal/lab/raft'
import { expect, onTestFinished, test } from 'vitest'
import { runCommandInProcess, temporaryFolder } from '../../../test/fixtures/processes.ts'
import { siteOf } from '../../http/site.ts'
import { serveSite } from './site.ts'

// Goal: the server of `synod play` serves the page's files, and nothing else from the machine. It does not start for a
// replay file that the page could not show.

interface Response {
  readonly status?: number
  readonly type?: string
  readonly body: string
}

/** Serves a small site from a folder that has a secret file beside it. Returns a function that makes a request. */
async function startSite(): Promise<(path: string, method?: string, host?: string) => Promise<Response>> {
  // The secret must still exist during the requests. Otherwise even a server that looked for it would respond with 404.
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  mkdirSync(join(folder.path, 'site/assets'), { recursive: true })
  writeFileSync(join(folder.path, 'secret'), 'secret')
  writeFileSync(join(folder.path, 'site/index.html'), '<p>page</p>')
  writeFileSync(join(folder.path, 'site/assets/a.js'), 'run()')

  const server = serveSite(siteOf(join(folder.path, 'site')))
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => void server.close())
  const { port } = server.address() as AddressInfo

  return async (path, method = 'GET', host = `127.0.0.1:${port}`) => {
    const sent = request({ port, host: '127.0.0.1', path, method, headers: { host }, agent: false }).end()
    const [response] = await once(sent, 'response')
    let body = ''
    for await (const chunk of response) body += String(chunk)
    return { status: response.statusCode, type: response.headers['content-type'], body }
  }
}

test('the files of the folder are served, and no others', async () => {
  const fetchFile = await startSite()

  expect(await fetchFile('/?a')).toEqual({ status: 200, type: 'text/html; charset=utf-8', body: '<p>page</p>' })
  expect(await fetchFile('/assets/a.js')).toMatchObject({ status: 200, type: 'text/javascript; charset=utf-8' })

  // None of these is a file of the site. The first two lead to the secret if they are resolved on the disk.
  for (const path of ['/../secret', '/%2e%2e/secret', '/assets', '//secret'])
    expect((await fetchFile(path)).status, path).toBe(404)
})

test('a POST request is refused', async () => {
  const fetchFile = await startSite()

  expect((await fetchFile('/', 'POST')).status).toBe(405)
})

test('a request with a foreign Host header is refused', async () => {
  // Another site's name may resolve to 127.0.0.1, which must not let its pages read this one.
  const fetchFile = await startSite()

  expect((await fetchFile('/', 'GET', 'localhost:80')).status).toBe(200)
  for (const host of ['example.org', '127.0.0.1.example.org'])
    expect((await fetchFile('/', 'GET', host)).status).toBe(403)
})

/** The text of a replay file for a Raft run, with these fields of its plan replaced. */
function raftRunWith(changes: { protocol?: string; settings?: null }): string {
  const seed = 1
  return writeArtefact({ plan: { ...drawPlan(raftSubject, seed), ...changes }, violation: undefined, trace: '' })
}

test.each([
  { what: 'JSON that is not a replay file', text: '{}', reason: 'cannot be replayed' },
  { what: 'a run of an unknown protocol', text: raftRunWith({ protocol: 'mine' }), reason: 'not a built-in protocol' },
  {
    what: "a run of raft without Raft's settings",
    text: raftRunWith({ settings: null }),
    reason: 'your own protocol that is also called raft',
  },
])('$what is refused before anything is served', async ({ text, reason }) => {
  using folder = temporaryFolder()
  const file = join(folder.path, 'run.json')
  writeFileSync(file, text)

  expect(await runCommandInProcess(['play', file])).toMatchObject({ code: 2, stderr: expect.stringContaining(reason) })
})
