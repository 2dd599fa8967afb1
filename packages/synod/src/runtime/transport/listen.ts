import type { Server } from 'node:net'
import { StartFailed } from '../start-failed.ts'
import { systemFailure } from '../system-error.ts'

/** What to tell the operator, by the system's error code. */
const adviceFor = (role: string): Readonly<Record<string, string>> => ({
  EADDRINUSE: `the address is in use; stop the other process, or give this member another ${role} address`,
  EADDRNOTAVAIL: 'this machine has no such address; listen on one of its own addresses',
  EACCES: 'permission denied; use a port above 1023',
  ENOTFOUND: 'the host name does not resolve; listen on an IP address of this machine',
})

/**
 * Starts to listen, and resolves with the port. Rejects with a `StartFailed` that tells the operator what to change.
 */
export function listen(
  server: Server,
  at: { readonly host: string; readonly port: number },
  role: 'peer' | 'client' | 'HTTP client',
): Promise<number> {
  return new Promise((resolve, reject) => {
    const failed = (error: NodeJS.ErrnoException): void => {
      server.off('listening', listening)

      const why = adviceFor(role)[error.code ?? ''] ?? systemFailure(error).message
      const message = `cannot listen for ${role}s on ${at.host}:${at.port}: ${why}`
      reject(new StartFailed(message, { code: 'address', ...at }, error))
    }

    const listening = (): void => {
      server.off('error', failed)

      // The port may differ from the requested one: for port 0, the system chooses a free port.
      const address = server.address()
      resolve(typeof address === 'object' && address !== null ? address.port : at.port)
    }

    server.once('error', failed)
    server.listen({ host: at.host, port: at.port }, listening)
  })
}
