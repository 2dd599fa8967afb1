import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { askHttp, say } from '../../test/fixtures/ask-http.ts'
import { OneNode } from '../../test/fixtures/one-node.ts'
import { inSimulatedTime } from '../../test/fixtures/simulated-time.ts'
import { httpLimitHits } from '../../test/fixtures/started-node.ts'

// Goal: the client port closes slow and idle HTTP/1.1 connections, and no others. Method: short limits, in simulated
// time. `say` writes raw text to a new connection, and returns the text that came back and whether the server closed
// the connection. The second argument of `OneNode` overrides the HTTP limits.

test('a connection is reused, and pipelined requests get their responses in order', () =>
  inSimulatedTime(async () => {
    const node = await new OneNode().start()
    const ask = (path: string): string => `GET ${path} HTTP/1.1\r\nhost: x\r\n\r\n`

    const { text, closed } = await say(node.port, ask('/readyz').repeat(20) + ask('/nope') + ask('/livez'))

    expect(closed).toBe(false)
    const statuses = [...text.matchAll(/HTTP\/1\.1 (\d{3})/g)].map(([, status]) => status)
    const readyzStatuses = Array.from({ length: 20 }, () => '200')
    expect(statuses).toEqual([...readyzStatuses, '404', '200'])
  }))

test('a request that waits for a lock is not mistaken for a stalled client', () =>
  inSimulatedTime(async () => {
    const node = await new OneNode({}, { stallTimeoutMs: 50 }).start()
    const lockRequest = JSON.stringify({ name: btoa('L') })
    const lock = async (): Promise<{ text: string }> => askHttp(node.port, 'POST', '/v3/lock/lock', lockRequest)

    const { key } = JSON.parse((await lock()).text)
    const waiting = lock()

    // The second request waits for three times the stall timeout.
    await sleep(150)
    await askHttp(node.port, 'POST', '/v3/lock/unlock', JSON.stringify({ key }))

    expect(JSON.parse((await waiting).text)).toHaveProperty('key')
  }))

test('pitfall W8: unfinished headers and bodies time out', () =>
  inSimulatedTime(async () => {
    const node = await new OneNode({}, { headersTimeoutMs: 100, bodyTimeoutMs: 100 }).start()
    const unfinishedHeaders = 'GET /livez HT'
    const unfinishedBody = 'POST /v3/kv/put HTTP/1.1\r\nhost: x\r\ncontent-length: 5\r\n\r\n{'

    expect((await say(node.port, unfinishedHeaders)).closed).toBe(true)
    expect((await say(node.port, unfinishedBody)).closed).toBe(true)
    expect(httpLimitHits(node)).toEqual({ http_headers_timeout: 1, http_body_timeout: 1 })
  }))

test('an idle connection is closed', () =>
  inSimulatedTime(async () => {
    const node = await new OneNode({}, { keepAliveTimeoutMs: 100, headersTimeoutMs: 100 }).start()

    const answered = await say(node.port, 'GET /livez HTTP/1.1\r\nhost: x\r\n\r\n')
    expect(answered).toMatchObject({ closed: true, text: expect.stringContaining('200 OK') })
  }))
