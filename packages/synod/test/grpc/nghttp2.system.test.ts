/** Tests the server with the tools of nghttp2, on which most other HTTP/2 software is built. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { GrpcServer, Unary } from '../../src/grpc/index.ts'
import { closeAll, listening } from '../fixtures/grpc/sample-servers.ts'
import { canUse } from '../../../../scripts/programs.ts'

const run = promisify(execFile)
const folder = mkdtempSync(join(tmpdir(), 'synod-nghttp2-'))
const body = join(folder, 'body')
/** Makes nghttp or h2load send the file `body` as a gRPC request. */
const grpcFlags = ['-H', 'content-type: application/grpc', '-H', 'te: trailers', '-d', body]

let server: GrpcServer | undefined
let url = ''

beforeAll(async () => {
  // One gRPC message: a 5-byte prefix that ends in the length, and then the payload.
  writeFileSync(body, Buffer.concat([Buffer.from([0, 0, 0, 0, 5]), Buffer.from('hello')]))

  const echo = (call: Unary, request: Uint8Array): void => call.respond(request)
  const large = (call: Unary): void => call.respond(new Uint8Array(1_000_000))
  const routes = new Map([
    ['/t.T/Echo', { unary: echo }],
    ['/t.T/Large', { unary: large }],
  ])

  const started = await listening({ routes })
  server = started.server
  url = `http://127.0.0.1:${started.port}`
})

afterAll(async () => {
  await closeAll()
  rmSync(folder, { recursive: true })
})

/** nghttp and h2load are part of nghttp2-client, which CI installs. */
const hasNghttp = canUse('nghttp')

/** Calls Echo with nghttp, and returns its description of every frame. nghttp always uses Huffman codes in headers. */
async function echoWithNghttp(...flags: string[]): Promise<string> {
  // `-v` prints every frame, `-n` discards the response's body, and `--no-dep` sends no priorities.
  const { stdout } = await run('nghttp', ['-v', '-n', '--no-dep', ...flags, ...grpcFlags, `${url}/t.T/Echo`])
  return stdout
}

test.runIf(hasNghttp)('nghttp receives headers and trailers', async () => {
  const output = await echoWithNghttp()

  expect(output).toMatch(/:status: 200/)
  expect(output).toMatch(/grpc-status: 0/)
})

test.runIf(hasNghttp)('a call with padded frames succeeds', async () => {
  // `-b` adds this many bytes of padding to a frame.
  const output = await echoWithNghttp('-b', '100')

  expect(output).toMatch(/grpc-status: 0/)
})

test.runIf(hasNghttp)(
  'oversized headers fail the call with RESOURCE_EXHAUSTED, and the connection survives',
  async () => {
    // `--continuation` sends 32 KiB of headers, which need CONTINUATION frames. The server must read them to the end.
    const output = await echoWithNghttp('--continuation')

    expect(output).toMatch(/grpc-status: 8/)
    expect(output).toMatch(/the header list is larger than 16384 bytes/)
    expect(output).not.toMatch(/recv GOAWAY frame/)
  },
)

test.runIf(hasNghttp)(
  'nghttp with the smallest windows, frames and table receives a complete large response',
  async () => {
    // The windows of the stream (`-w`) and the connection (`-W`) have 2^10 - 1 bytes. `-s` prints statistics.
    const small = ['-w', '10', '-W', '10', '--header-table-size=0', '-s']
    const { stdout } = await run('nghttp', ['-n', '--no-dep', ...small, ...grpcFlags, `${url}/t.T/Large`])

    // The statistics give the response's size, with its 5-byte prefix, either in KiB or in bytes, and then the path.
    expect(stdout).toMatch(/\b(976K|1000005)\b.*\/t\.T\/Large/)
  },
)

test.runIf(hasNghttp)(
  'every h2load request succeeds with many streams, many connections, and more than may be open at once',
  async () => {
    // The server counts the calls of each method by their status. Echo is the first method, and status 0 is OK.
    const okResponses = (): number => server?.counters.methods[0]?.handled[0] ?? 0
    const before = okResponses()

    const loads = [
      { connections: '8', streamsPerConnection: '32' },
      { connections: '50', streamsPerConnection: '1' },
      { connections: '2', streamsPerConnection: '1000' },
    ]
    for (const { connections, streamsPerConnection } of loads) {
      const load = ['-n', '4000', '-c', connections, '-m', streamsPerConnection]
      const { stdout } = await run('h2load', [...load, ...grpcFlags, `${url}/t.T/Echo`])
      expect(stdout).toMatch(/4000 succeeded, 0 failed, 0 errored/)
    }

    expect(okResponses() - before).toBe(loads.length * 4000)
  },
)
