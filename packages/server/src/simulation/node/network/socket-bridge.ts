// oxlint-disable no-underscore-dangle -- These are the names of Node.js's methods.
import net from 'node:net'
import { hiddenField } from '../hidden-field.ts'
import type { Socket } from './socket.ts'

type Done = (error?: Error | null) => void

/** The properties that the real socket takes from the simulated one. */
const fields = [
  'pending',
  'bytesRead',
  'bytesWritten',
  'localAddress',
  'localPort',
  'remoteAddress',
  'remoteFamily',
  'remotePort',
] as const

/**
 * A program may construct a `net.Socket` itself, and connect it later. We cannot swap that object for a simulated
 * socket, because the program already holds it. Instead, this makes the real socket a facade for a simulated one:
 * writes and settings go from `real` to `simulated`, and data and events come back the other way.
 */
export function bridge(real: net.Socket, simulated: Socket): void {
  resetForReuse(real)

  for (const name of fields) Object.defineProperty(real, name, { get: () => simulated[name], configurable: true })
  copyKeepAlive(real, simulated)
  forwardCalls(real, simulated)
  forwardEvents(simulated, real)
}

/** A socket may connect again after it has closed. This removes what its previous connection has left behind. */
function resetForReuse(real: net.Socket): void {
  if (real.destroyed) (real as net.Socket & { _undestroy(): void })._undestroy()

  // When the peer ends a connection, Node.js gives the socket its own `write` method, which only reports an error.
  Reflect.deleteProperty(real, 'write')
}

/** Replaces each method of the real socket that would use a native handle. */
function forwardCalls(real: net.Socket, simulated: Socket): void {
  // Makes a method that returns the socket, for chaining.
  const chained = (call: () => unknown) => (): net.Socket => {
    call()
    return real
  }

  Object.assign(real, {
    connecting: true,
    // Without `_writev`, the stream passes each chunk to `_write`.
    _writev: null,
    _write: (chunk: Buffer | string, encoding: BufferEncoding, done: Done) => simulated.write(chunk, encoding, done),
    _final: (done: Done) => simulated.end(done),
    _read: () => simulated.resume(),
    _destroy(error: Error | null, done: Done) {
      Object.assign(real, { connecting: false })
      simulated.destroy()
      done(error)
      // As in Node.js, `close` comes in a later event, and says whether there was an error.
      simulated.process.post(() => real.emit('close', error !== null))
    },
    address: () => simulated.address(),
    ref: chained(() => simulated.ref()),
    unref: chained(() => simulated.unref()),
    resetAndDestroy() {
      simulated.resetAndDestroy()
      return real.destroy()
    },
    setKeepAlive(...values: [enable?: boolean, initialDelay?: number]) {
      net.Socket.prototype.setKeepAlive.apply(real, values)
      copyKeepAlive(real, simulated)
      return real
    },
    setTimeout(timeout: number, listener?: () => void) {
      simulated.setTimeout(timeout)
      if (listener !== undefined) {
        if (timeout > 0) real.once('timeout', listener)
        else real.off('timeout', listener)
      }
      return Object.assign(real, { timeout })
    },
  })
}

/** Makes the real socket emit the data and the events of the simulated one. */
function forwardEvents(simulated: Socket, real: net.Socket): void {
  simulated.on('connect', () => Object.assign(real, { connecting: false }))
  for (const event of ['connect', 'ready', 'timeout']) simulated.on(event, () => real.emit(event))
  simulated.on('data', (data) => {
    const wantsMore = real.push(data)
    if (!wantsMore) simulated.pause()
  })
  simulated.on('error', (error) => real.destroy(error))
  simulated.on('end', () => {
    // End the stream, and read from it so that it emits `end` even if nobody is reading.
    real.push(null)
    real.read(0)
  })
}

/**
 * Applies the real socket's keepalive setting to the simulated one. A `net.Socket` gets that setting from its
 * constructor or from `setKeepAlive`. As it has no native handle here, it only stores the values in two hidden fields.
 */
function copyKeepAlive(real: net.Socket, simulated: Socket): void {
  const isEnabled = hiddenField(real, 'kSetKeepAlive') as boolean
  const seconds = hiddenField(real, 'kSetKeepAliveInitialDelay') as number
  simulated.setKeepAlive(isEnabled, 1000 * seconds)
}
