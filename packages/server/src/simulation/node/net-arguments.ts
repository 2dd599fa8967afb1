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
  readonly host: string | undefined
  readonly port: number
  readonly listener: (() => void) | undefined
}

/** Reads the arguments of `connect` or `listen`: an options object, or a port and a host. */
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
