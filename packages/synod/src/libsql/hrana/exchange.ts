import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'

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
  const endings = endingsOf(socket)

  return new Promise((resolve) => {
    endings.add(resolve)
    response.on('close', () => {
      endings.delete(resolve)
      resolve()
    })
  })
}

/** Each function ends one exchange of its connection. A listener for each would cost several times as much. */
const endingsBySocket = new WeakMap<Socket, Set<() => void>>()

function endingsOf(socket: Socket): Set<() => void> {
  const known = endingsBySocket.get(socket)
  if (known !== undefined) return known

  const endings = new Set<() => void>()
  endingsBySocket.set(socket, endings)
  socket.on('close', () => {
    for (const end of endings) end()
  })
  return endings
}
