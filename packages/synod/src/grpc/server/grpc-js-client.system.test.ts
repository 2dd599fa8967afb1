import { Client, credentials, Metadata, type ServiceError } from '@grpc/grpc-js'
import { afterEach, describe, expect, test } from 'vitest'
import { Code } from '../index.ts'
import { atEnd, closeAll } from '../../../test/fixtures/grpc/sample-servers.ts'
import { failedPrecondition, sizeRequest, startSampleServer } from '../../../test/fixtures/grpc/unary-calls.ts'

// Tests of Synod's gRPC server against an independent client, grpc-js.
//
// The sample server's method `Echo` returns its request, `Meta` returns the call's token and timeout, `Fail` fails with
// `failedPrecondition`, `Never` does not respond, and `Large` responds with as many bytes as requested.

afterEach(closeAll)

describe('grpc-js and our server', () => {
  /** Makes a unary call with grpc-js. The messages are raw bytes, so they need no serializer. */
  function call(
    client: Client,
    path: string,
    message: Buffer,
    metadata: Metadata = new Metadata(),
    deadlineMs = 10_000,
  ): Promise<Buffer> {
    const identity = (bytes: Buffer): Buffer => bytes
    return new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        path,
        identity,
        identity,
        message,
        metadata,
        { deadline: Date.now() + deadlineMs },
        (error, answer) => {
          if (error === null && answer !== undefined) resolve(answer)
          else reject(error ?? new Error('neither an error nor an answer'))
        },
      )
    })
  }

  function clientTo(port: number): Client {
    // -1 removes grpc-js's limit on the size of a response.
    const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), {
      'grpc.max_receive_message_length': -1,
    })
    atEnd(() => client.close())
    return client
  }

  async function errorOf(promise: Promise<unknown>): Promise<ServiceError> {
    return promise.then(
      () => Promise.reject(new Error('an error was expected')),
      (error: ServiceError) => error,
    )
  }

  async function startWithClient(): Promise<Client> {
    const { port } = await startSampleServer({ messageBytesMax: 8 * 1024 * 1024 })
    return clientTo(port)
  }

  test('concurrent calls each get their own response', async () => {
    const client = await startWithClient()

    const answers = await Promise.all(
      Array.from({ length: 200 }, (_, i) => call(client, '/t.T/Echo', Buffer.from(`${i}`))),
    )
    expect(answers.map(String)).toEqual(answers.map((_, i) => `${i}`))
  })

  test('metadata and the deadline reach the handler', async () => {
    const client = await startWithClient()
    const metadata = new Metadata()
    metadata.set('token', 'secret')
    expect(String(await call(client, '/t.T/Meta', Buffer.alloc(0), metadata))).toMatch(/^secret \d+/)
  })

  test('a failure has its code, message and trailers', async () => {
    const client = await startWithClient()

    const failure = await errorOf(call(client, '/t.T/Fail', Buffer.alloc(0)))

    expect(failure).toMatchObject({ code: failedPrecondition, details: 'nö, 100%' })
    expect(failure.metadata.get('synod-outcome')).toEqual(['rejected'])
  })

  test('an unknown method, a missed deadline and an oversized request fail with their own codes', async () => {
    const client = await startWithClient()

    expect(await errorOf(call(client, '/t.T/Nope', Buffer.alloc(0)))).toMatchObject({
      code: Code.unimplemented,
      details: 'unknown method Nope for service t.T',
    })

    const deadlineMs = 30
    const late = await errorOf(call(client, '/t.T/Never', Buffer.alloc(0), new Metadata(), deadlineMs))
    expect(late).toMatchObject({ code: Code.deadlineExceeded })

    expect(await errorOf(call(client, '/t.T/Echo', Buffer.alloc(9_000_000)))).toMatchObject({
      code: Code.resourceExhausted,
    })

    // The connection still carries large messages in both directions.
    expect((await call(client, '/t.T/Large', sizeRequest(10_000_000))).length).toBe(10_000_000)
    expect((await call(client, '/t.T/Echo', Buffer.alloc(8_000_000))).length).toBe(8_000_000)
  })

  test('an unknown bidirectional stream fails as unimplemented, and closing it later does not harm the connection', async () => {
    const { port } = await startSampleServer()
    const client = clientTo(port)
    const identity = (bytes: Buffer): Buffer => bytes
    const stream = client.makeBidiStreamRequest('/etcdserverpb.Watch/Watch', identity, identity)

    stream.write(Buffer.alloc(10))
    const error = await new Promise<ServiceError>(
      (resolve) => void stream.on('error', (failure) => resolve(failure as ServiceError)),
    )

    expect(error).toMatchObject({ code: Code.unimplemented, details: 'unknown service etcdserverpb.Watch' })

    stream.end()
    expect(String(await call(client, '/t.T/Echo', Buffer.from('still here')))).toBe('still here')
  })
})
