import type { Process } from '../os/process.ts'
import { refuseRealIo } from './real-io.ts'

interface Options {
  readonly allowHalfOpen?: boolean
  readonly keepAlive?: boolean
  readonly keepAliveInitialDelay?: number
  readonly timeout?: number
  readonly signal?: AbortSignal
}

export interface NetArguments extends Options {
  /** Undefined if no host was given. `connect` and `listen` have different defaults. */
  readonly host: string | undefined
  readonly port: number
  /** The callback for the `connect` or `listening` event. */
  readonly listener: (() => void) | undefined
}

/**
 * Reads the arguments with which a simulated process calls `net.connect` or `server.listen`: an options object, or a
 * port and a host. Fails the seed if they ask for anything but TCP.
 */
export function readArguments(process: Process, values: readonly unknown[]): NetArguments {
  // Node.js's own `net.connect` passes its arguments on as one array.
  const given = values.flat()
  const [first, second] = given.filter((value) => typeof value !== 'function')
  const options: Options & Partial<Record<'host' | 'port' | 'path' | 'fd', unknown>> =
    typeof first === 'object' && first !== null ? first : { port: first, host: second }

  const port = Number(options.port ?? 0)
  const isPath = Boolean(options.path) || (typeof first === 'string' && Number.isNaN(port))
  if (isPath || options.fd !== undefined)
    refuseRealIo(process, 'a Unix domain socket or a file descriptor', 'Use a TCP port')
  if (!Number.isInteger(port) || port < 0 || port > 65_535) {
    const error = new RangeError(`a port must be an integer from 0 to 65535, but got ${port}`)
    throw Object.assign(error, { code: 'ERR_SOCKET_BAD_PORT' })
  }

  return {
    ...options,
    host: typeof options.host === 'string' && options.host !== '' ? options.host : undefined,
    port,
    listener: given.find((value) => typeof value === 'function') as NetArguments['listener'],
  }
}
