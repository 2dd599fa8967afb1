import type { Process } from '../os/process.ts'
import { outside } from './outside.ts'
import { perProcess } from './per-process.ts'

interface HttpSocket {
  parser?: { remove(): void; close(): void } | null
}

/**
 * The HTTP sockets of each simulated process. The first use also gives the process a handle, whose `abandon` is called
 * when the process ends, and frees the sockets' parsers.
 */
const socketsOf = perProcess((process) => {
  const sockets = new Set<HttpSocket>()
  const free = (): void => {
    for (const socket of sockets) {
      socket.parser?.remove()
      socket.parser?.close()
      socket.parser = null
    }
  }

  // A parser may be on the stack when its process ends, so it is freed later, from the real event loop.
  const abandon = (): void => void outside(() => setImmediate(free))
  process.handles.add({ description: 'HTTP parsers', hasRef: () => false, abandon })
  return sockets
})

/**
 * Node.js frees a connection's parser in its `close` event, which a killed process never gets. Parsers are not
 * garbage-collected, so each one would keep the whole world of its seed in memory.
 */
export function freeParsersAtExit(process: Process, socket: HttpSocket): void {
  socketsOf(process).add(socket)
}
