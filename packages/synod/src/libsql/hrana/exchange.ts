import type { IncomingMessage, ServerResponse } from 'node:http'

/**
 * Bodies up to this size are not counted, because the number of requests bounds their total. So a COMMIT never waits
 * behind large writes, which in turn wait for its transaction.
 */
export const smallBodyBytes: number = 2 ** 16

/** One request with its response. */
export interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** The result of `endOf`. */
  readonly ended: Promise<void>
}

/**
 * Resolves once the response is sent, or the client has gone. In Node.js 24, a response that waits behind another on
 * its connection never closes if the client goes away.
 */
export function endOf({ socket }: IncomingMessage, response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      socket.off('close', end)
      resolve()
    }

    // A client may send any number of requests without waiting for their responses.
    socket.setMaxListeners(0).on('close', end)
    response.on('close', end)
  })
}
