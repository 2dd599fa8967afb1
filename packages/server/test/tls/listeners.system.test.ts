import { expect, test } from 'vitest'
import { freePorts } from '../fixtures/ports.ts'
import { clientAt, clientOf, startAlone, startMember } from '../fixtures/tls/in-process-members.ts'

// Goal: etcd's flags for listeners work: a separate HTTP port, several peer URLs, and CORS. Method: members with disks,
// in this process.

test('--listen-client-http-urls separates HTTP from gRPC', async () => {
  const port = await freePorts(2)
  const http = `http://127.0.0.1:${port}`
  const a = await startMember('a', { listenClientHttpUrls: http, initialCluster: `a=http://127.0.0.1:${port + 1}` })
  await a.ready
  const request = { key: Buffer.from('k').toString('base64') }
  const rangeOverHttp = async (url = ''): Promise<Response> =>
    fetch(`${url}/v3/kv/range`, { method: 'POST', body: JSON.stringify(request) })

  // The client port serves only gRPC.
  expect(await clientOf(a).call('KV/Put', request)).toHaveProperty('header')
  expect((await rangeOverHttp(a.clientUrls[0])).ok).toBe(false)

  // The HTTP port serves only HTTP.
  const unimplemented = 12
  expect(await (await rangeOverHttp(http)).json()).toMatchObject({ count: '1' })
  expect(await clientAt(port).call('KV/Range', request)).toMatchObject({ error: { code: unimplemented } })
})

test('a member may have several peer URLs, in any order, and is reached at the one that works', async () => {
  const port = await freePorts(5)
  const [a1, a2, b1, b2, unlisted] = [0, 1, 2, 3, 4].map((i) => `http://127.0.0.1:${port + i}`)

  // Member a advertises a1 and a2. It listens on a2 and on a URL that it does not advertise, so a1 does not work.
  const [a, b] = await Promise.all([
    startMember('a', {
      initialCluster: `a=${a1},a=${a2},b=${b1},b=${b2}`,
      initialAdvertisePeerUrls: `${a2},${a1}`,
      listenPeerUrls: `${unlisted},${a2}`,
    }),
    startMember('b', { initialCluster: `b=${b2},a=${a2},b=${b1},a=${a1}`, initialAdvertisePeerUrls: `${b1},${b2}` }),
  ])
  await Promise.all([a.ready, b.ready])

  expect(await clientOf(b).call('Cluster/MemberList', {})).toMatchObject({
    members: expect.arrayContaining([expect.objectContaining({ name: 'a', peerURLs: [a1, a2] })]),
  })
})

test('--cors opens the gateway to the listed origins, but never the console', async () => {
  // The flag's value is another spelling of `listed`.
  const a = await startAlone({ cors: 'https://App.example:443/' })
  const listed = 'https://app.example'
  await a.ready
  const ask = async (origin: string, method: string, path: string): Promise<object> => {
    const response = await fetch(`${a.clientUrls[0]}${path}`, { method, headers: { origin } })
    await response.body?.cancel()
    return { status: response.status, allowedOrigin: response.headers.get('access-control-allow-origin') }
  }
  const allowed = { status: 200, allowedOrigin: listed }

  expect(await ask(listed, 'OPTIONS', '/v3/maintenance/status')).toEqual(allowed)
  expect(await ask(listed, 'POST', '/v3/maintenance/status')).toEqual(allowed)
  expect(await ask(listed, 'GET', '/version')).toEqual(allowed)
  expect(await ask('https://other.example', 'POST', '/v3/maintenance/status')).toEqual({
    status: 403,
    allowedOrigin: null,
  })
  expect(await ask(listed, 'OPTIONS', '/console/')).toEqual({ status: expect.any(Number), allowedOrigin: null })
})
