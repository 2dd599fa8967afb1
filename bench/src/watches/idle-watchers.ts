import { connect } from 'synod/internal/grpc'
import { Message, MessageWriter } from '../protobuf.ts'

/**
 * Watches `count` keys that never change, until the result is disposed. The server must match each put against them.
 */
export async function idleWatchers(port: number, count: number): Promise<Disposable> {
  const channel = connect('127.0.0.1', port)
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  let created = 0
  const stream = channel.stream('/etcdserverpb.Watch/Watch', {
    message: (message) => {
      if (new Message(message).int(3) === 1 && ++created === count) resolve()
    },
    ended: (error) => reject(new Error(`a watch stream has ended: ${error?.message}`)),
  })
  for (let i = 0; i < count; i++)
    stream.send(new MessageWriter().message(1, new MessageWriter().bytes(1, `idle${i}`).done()).done())
  await promise
  return { [Symbol.dispose]: () => channel.close() }
}
