import { afterEach, expect, test } from 'vitest'
import { Code, type GrpcError, type Unary } from '../../src/grpc/index.ts'
import { channelTo, closeAll, listening } from '../fixtures/grpc/sample-servers.ts'

// The gRPC server's cache of encoded statuses must never make it send the trailers of an earlier call.

afterEach(closeAll)

const empty = new Uint8Array(0)

test('a status that differs from the previous one only in its trailers is sent as it is', async () => {
  // The server caches the last status that it has encoded. The repetitions get the cache used, and the later entries
  // change, add and remove a trailer.
  const trailers: Record<string, string>[] = [
    { a: '1' },
    { a: '1' },
    { a: '1' },
    { a: '2' },
    { a: '2', b: '3' },
    { a: '2' },
  ]
  const waiting = [...trailers]
  const unary = (call: Unary): void => call.fail(Code.internal, 'failed', waiting.shift())
  const { port } = await listening({ routes: new Map([['/t.T/Fail', { unary }]]) })
  const channel = channelTo(port)

  for (const { a, b } of trailers) {
    const error = (await channel.unary('/t.T/Fail', empty).catch((failure: unknown) => failure)) as GrpcError
    expect(error.trailers.get('a')).toBe(a)
    expect(error.trailers.get('b')).toBe(b)
  }
})
