import {
  Server,
  ServerCredentials,
  status,
  type sendUnaryData,
  type ServerDuplexStream,
  type ServerReadableStream,
  type ServerWritableStream,
  type ServiceDefinition,
} from '@grpc/grpc-js'
import { afterEach, expect, test } from 'vitest'
import type { GrpcChannel } from '../../src/grpc/index.ts'
import { number } from '../fixtures/grpc/raw-client.ts'
import { atEnd, channelTo, closeAll } from '../fixtures/grpc/sample-servers.ts'
import { mebibyte, numberIn, open } from '../fixtures/grpc/stream-samples.ts'

// Our client can use the streaming methods of a grpc-js server. `open` starts a call, collects its responses in
// `messages`, and reports its final status through `ended()`.

afterEach(closeAll)

/** Stands in for a codec, so that messages are plain bytes. */
const unchanged = (bytes: Buffer): Buffer => bytes

/** Starts a grpc-js server with the methods Count, Sum and Echo, and connects our client to it. */
async function channelToJs(): Promise<GrpcChannel> {
  const codecs = {
    requestSerialize: unchanged,
    requestDeserialize: unchanged,
    responseSerialize: unchanged,
    responseDeserialize: unchanged,
  }
  const service: ServiceDefinition = {
    Count: { path: '/t.S/Count', requestStream: false, responseStream: true, ...codecs },
    Sum: { path: '/t.S/Sum', requestStream: true, responseStream: false, ...codecs },
    Echo: { path: '/t.S/Echo', requestStream: true, responseStream: true, ...codecs },
  }

  const server = new Server()
  server.addService(service, {
    Count(call: ServerWritableStream<Buffer, Buffer>) {
      for (let i = 0; i < numberIn(call.request); i++) call.write(number(i))
      call.end()
    },
    Sum(call: ServerReadableStream<Buffer, Buffer>, done: sendUnaryData<Buffer>) {
      let total = 0
      call.on('data', (message: Buffer) => void (total += numberIn(message)))
      call.on('end', () => done(null, number(total)))
    },
    Echo(call: ServerDuplexStream<Buffer, Buffer>) {
      call.on('data', (message: Buffer) => {
        if (message.length === 3) call.emit('error', { code: status.FAILED_PRECONDITION, details: 'three bytes' })
        else call.write(message)
      })
      call.on('end', () => call.end())
    },
  })

  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) => {
      if (error === null) resolve(bound)
      else reject(error)
    })
  })
  atEnd(() => server.forceShutdown())
  return channelTo(port)
}

test('all three kinds of streams work at the same time', async () => {
  const ours = await channelToJs()

  const count = open(ours, '/t.S/Count')
  count.stream.send(number(300))
  count.stream.end()

  const sum = open(ours, '/t.S/Sum')
  for (let i = 1; i <= 300; i++) sum.stream.send(number(i))
  sum.stream.end()

  const echo = open(ours, '/t.S/Echo')
  const lengths = [0, 1, 100_000, mebibyte]
  for (const length of lengths) echo.stream.send(new Uint8Array(length))
  echo.stream.end()

  for (const call of [count, sum, echo]) expect((await call.ended()).error).toBeUndefined()
  expect(count.messages.length).toBe(300)
  expect(sum.messages.map(numberIn)).toEqual([(300 * 301) / 2])
  expect(echo.messages.map(({ length }) => length)).toEqual(lengths)
})

test("the server's failure status ends the stream", async () => {
  const ours = await channelToJs()
  const call = open(ours, '/t.S/Echo')

  call.stream.send(new Uint8Array(3))

  expect((await call.ended()).error).toMatchObject({ code: status.FAILED_PRECONDITION, message: 'three bytes' })
})
