import { Code, GrpcError } from 'synod/internal/grpc'
import type { GrpcChannel, UnaryOptions } from 'synod/internal/grpc'

/** The one streaming RPC that the client uses for a single request and response. */
export const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive'

/**
 * Like `channel.unary`, but ends the request stream only after the response has arrived. etcd's `grpc-proxy` cancels a
 * stream as soon as its client has finished sending. Rejects with a `GrpcError`.
 */
export async function firstResponse(
  channel: GrpcChannel,
  path: string,
  request: Uint8Array,
  { signal, ...options }: UnaryOptions,
): Promise<Uint8Array> {
  if (signal?.aborted === true) throw new GrpcError(Code.cancelled, 'the call was aborted', false)

  return new Promise((resolve, reject) => {
    const cancel = (): void => stream.cancel()
    const stream = channel.stream(
      path,
      {
        message: (response) => {
          resolve(Uint8Array.from(response))
          stream.end()
        },
        ended: (error) => {
          signal?.removeEventListener('abort', cancel)
          // This has no effect if the response has already arrived.
          reject(error ?? new GrpcError(Code.internal, 'the response has no message', true))
        },
      },
      options,
    )

    signal?.addEventListener('abort', cancel)
    stream.send(request)
  })
}
