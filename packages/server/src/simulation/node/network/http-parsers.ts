import type { Process } from '../../os/process.ts'
import { outside } from '../outside.ts'
import { perProcess } from '../per-process.ts'

// Node.js attaches a native parser to each HTTP connection, and frees it in the connection's `close` event. A simulated
// process that is killed never gets that event. Parsers are not garbage-collected, so each of its parsers would keep
// the whole simulation in memory, long after the run has ended. This file frees them.

interface HttpSocket {
  parser?: { remove(): void; close(): void } | null
}

/** Frees the socket's parser, if it still has one, when the process ends. */
export function freeParsersAtExit(process: Process, socket: HttpSocket): void {
  socketsOf(process).add(socket)
}

/** Returns the HTTP sockets of a process. The set is created at the first call for that process. */
const socketsOf = perProcess((process) => {
  const sockets = new Set<HttpSocket>()

  // When a process ends, it calls `abandon` on each of its handles. We add a handle only to get that call.
  process.handles.add({
    description: 'HTTP parsers',
    hasRef: () => false,
    abandon: () => {
      // A parser may be on the stack at this moment. So wait for a real immediate, outside the simulation.
      outside(() => setImmediate(() => freeParsers(sockets)))
    },
  })
  return sockets
})

function freeParsers(sockets: ReadonlySet<HttpSocket>): void {
  for (const socket of sockets) {
    socket.parser?.remove()
    socket.parser?.close()
    socket.parser = null
  }
}
