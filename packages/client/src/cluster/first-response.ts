import { Code, GrpcError } from 'synod/internal/grpc'
import type { GrpcChannel, UnaryOptions } from 'synod/internal/grpc'

/** The one streaming RPC that the client uses for a single request and response. */
export const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive'

/**
 * Sends one request on a stream, and returns the first response. Rejects with a `GrpcError`.
 *
 * Unlike `channel.unary`, it ends the request stream only after the response has arrived, because etcd's `grpc-proxy`
 * cancels a stream as soon as its client has finished sending.
 */
export async function firstResponse(
  channel: GrpcChannel,
  path: string,
  request: Uint8Array,
  { signal, ...options }: UnaryOptions,
): Promise<Uint8Array> {
  if (signal?.aborted === true) {
    const mayHaveBeenSent = false
    throw new GrpcError(Code.cancelled, 'the call was aborted', mayHaveBeenSent)
  }

  return new Promise((resolve, reject) => {
    const cancel = (): void => stream.cancel()
    const stream = channel.stream(
      path,
      {
        message: (response) => {
          // Copy the bytes, because they are decoded only after this callback has returned.
          resolve(Uint8Array.from(response))
          stream.end()
        },
        ended: (error) => {
          signal?.removeEventListener('abort', cancel)
          // Rejecting has no effect if the response has already arrived.
          const mayHaveBeenSent = true
          reject(error ?? new GrpcError(Code.internal, 'the response has no message', mayHaveBeenSent))
        },
      },
      options,
    )

    signal?.addEventListener('abort', cancel)
    stream.send(request)
  })
}
