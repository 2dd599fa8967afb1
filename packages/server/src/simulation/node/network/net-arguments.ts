import type { Process } from '../../os/process.ts'
import { refuseRealIo } from '../real-io.ts'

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

/** The options as the program has given them. `path` and `fd` select something other than TCP. */
type RawOptions = Options & Partial<Record<'host' | 'port' | 'path' | 'fd', unknown>>

/**
 * Normalizes the arguments of `net.connect` or `server.listen`. Both accept `(options)`, `(port, host)` or `(path)`,
 * each with an optional callback. Only TCP is simulated, so a path or a file descriptor fails the simulation.
 */
export function readArguments(process: Process, values: readonly unknown[]): NetArguments {
  // When Node.js's own `net.connect` calls `socket.connect`, it passes all arguments as one array.
  const given = values.flat()
  const [first, second] = given.filter((value) => typeof value !== 'function')
  const options: RawOptions = typeof first === 'object' && first !== null ? first : { port: first, host: second }

  // A string as the first argument is a port if it is numeric, such as '8080', and otherwise a path.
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
