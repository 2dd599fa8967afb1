// oxlint-disable no-underscore-dangle -- These are the names of Node.js's methods.
import net from 'node:net'
import { hiddenField } from './hidden-field.ts'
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
 * Makes `outer`, a real `net.Socket` that a program has constructed itself, send and receive through `inner`, a
 * simulated one. Writes and settings go from `outer` to `inner`, and data and events go the other way.
 */
export function bridge(outer: net.Socket, inner: Socket): void {
  // A socket that has closed may connect again.
  if (outer.destroyed) (outer as net.Socket & { _undestroy(): void })._undestroy()
  // Node.js overrides `write` when the peer ends the previous connection.
  Reflect.deleteProperty(outer, 'write')

  for (const name of fields) Object.defineProperty(outer, name, { get: () => inner[name], configurable: true })
  copyKeepAlive(outer, inner)

  // Replace the methods that would use a native handle. `chained` makes one that returns the socket, as `ref` must.
  const chained = (call: () => unknown) => (): net.Socket => {
    call()
    return outer
  }
  Object.assign(outer, {
    connecting: true,
    _writev: null,
    _write: (chunk: Buffer | string, encoding: BufferEncoding, done: Done) => inner.write(chunk, encoding, done),
    _final: (done: Done) => inner.end(done),
    _read: () => inner.resume(),
    _destroy(error: Error | null, done: Done) {
      Object.assign(outer, { connecting: false })
      inner.destroy()
      done(error)
      inner.process.post(() => outer.emit('close', error !== null))
    },
    address: () => inner.address(),
    ref: chained(() => inner.ref()),
    unref: chained(() => inner.unref()),
    resetAndDestroy() {
      inner.resetAndDestroy()
      return outer.destroy()
    },
    setKeepAlive(...values: [enable?: boolean, initialDelay?: number]) {
      net.Socket.prototype.setKeepAlive.apply(outer, values)
      copyKeepAlive(outer, inner)
      return outer
    },
    setTimeout(timeout: number, listener?: () => void) {
      inner.setTimeout(timeout)
      if (listener !== undefined) {
        if (timeout > 0) outer.once('timeout', listener)
        else outer.off('timeout', listener)
      }
      return Object.assign(outer, { timeout })
    },
  })

  inner.on('connect', () => Object.assign(outer, { connecting: false }))
  for (const event of ['connect', 'ready', 'timeout']) inner.on(event, () => outer.emit(event))
  inner.on('data', (data) => {
    const wantsMore = outer.push(data)
    if (!wantsMore) inner.pause()
  })
  inner.on('error', (error) => outer.destroy(error))
  inner.on('end', () => {
    // End the stream, and read from it so that it emits `end` even if nobody is reading.
    outer.push(null)
    outer.read(0)
  })
}

/**
 * Applies the keepalive setting of `outer` to `inner`. A `net.Socket` without a native handle only stores the setting
 * that it gets from its constructor or from `setKeepAlive`, in these hidden fields.
 */
function copyKeepAlive(outer: net.Socket, inner: Socket): void {
  const isEnabled = hiddenField(outer, 'kSetKeepAlive') as boolean
  const seconds = hiddenField(outer, 'kSetKeepAliveInitialDelay') as number
  inner.setKeepAlive(isEnabled, 1000 * seconds)
}
