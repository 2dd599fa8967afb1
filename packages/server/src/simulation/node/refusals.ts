import childProcess from 'node:child_process'
import crypto from 'node:crypto'
import http2 from 'node:http2'
import tls from 'node:tls'
import type { Process } from '../os/process.ts'
import { refuseRealIo } from './real-io.ts'
import { redirect } from './redirect.ts'

export function refuseTls(process: Process): never {
  return refuseRealIo(process, 'TLS, which is not simulated', 'Use http:// or plain TCP in the test')
}

/** If a simulated process calls `owner[name]`, the simulation fails. `what` and `remedy` go into the error message. */
function refuse(owner: object, name: string, what: string, remedy?: string): void {
  redirect(owner, name, (process) => refuseRealIo(process, what, remedy))
}

/**
 * TLS, HTTP/2, child processes and Web Crypto cannot be simulated. This makes the simulation fail as soon as one of its
 * processes tries to use them, before the call has any effect. Other real I/O is left to `realIoDetector`, which only
 * notices an operation after it has started.
 */
export function refuseRealOperations(): void {
  redirect(tls, 'connect', refuseTls)
  redirect(tls.TLSSocket.prototype, 'connect', refuseTls)
  redirect(tls.Server.prototype, 'listen', refuseTls)

  for (const name of ['connect', 'createServer']) refuse(http2, name, `http2.${name}()`, 'Use HTTP/1.1 in the test')
  refuse(childProcess.ChildProcess.prototype, 'spawn', 'a child process')

  // The methods of `subtle` complete in a thread pool, in real time. We cannot leave them to the detector: on recent
  // versions of Node.js, they look to it like synchronous cryptography, which is allowed.
  const { subtle } = crypto.webcrypto
  for (const name of Object.keys(Object.getPrototypeOf(subtle) as object))
    refuse(subtle, name, `crypto.subtle.${name}()`, 'Use the synchronous functions of node:crypto, such as createHash')
}
