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

/** Makes a call of this function fail the seed. `what` and `remedy` go into the error message. */
function refuse(owner: object, name: string, what: string, remedy?: string): void {
  redirect(owner, name, (process) => refuseRealIo(process, what, remedy))
}

/**
 * Makes TLS, HTTP/2, child processes and Web Crypto fail the seed if a simulated process uses them. `realIoDetector`
 * catches other real I/O, but only once it has started. These calls are refused before they have an effect.
 */
export function refuseRealOperations(): void {
  redirect(tls, 'connect', refuseTls)
  redirect(tls.TLSSocket.prototype, 'connect', refuseTls)
  redirect(tls.Server.prototype, 'listen', refuseTls)

  for (const name of ['connect', 'createServer']) refuse(http2, name, `http2.${name}()`, 'Use HTTP/1.1 in the test')
  refuse(childProcess.ChildProcess.prototype, 'spawn', 'a child process')

  // These complete in a thread pool. On recent versions of Node.js, `realIoDetector` cannot tell them from synchronous
  // cryptography, which is allowed.
  const { subtle } = crypto.webcrypto
  for (const name of Object.keys(Object.getPrototypeOf(subtle) as object))
    refuse(subtle, name, `crypto.subtle.${name}()`, 'Use the synchronous functions of node:crypto, such as createHash')
}
