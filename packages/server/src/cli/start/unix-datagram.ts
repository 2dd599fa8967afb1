import type * as Ffi from 'node:ffi'

// systemd receives a service's notifications on a Unix datagram socket. Node.js has no API for such sockets, so this
// file calls the C library through `node:ffi`, the foreign function interface.

// Linux's constants.
const AF_UNIX = 1
const SOCK_DGRAM = 2
const MSG_DONTWAIT = 0x40

/** The C functions that are called. See socket(2), sendto(2) and close(2). */
const signatures = {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  sendto: { arguments: ['i32', 'buffer', 'u64', 'i32', 'buffer', 'u32'], return: 'i64' },
  close: { arguments: ['i32'], return: 'i32' },
} as const

/** Whether this Node.js has `node:ffi`. The one in Synod's single executable does. */
export function canSendDatagrams(): boolean {
  return loadFfi() !== undefined
}

/** Sends a datagram without blocking, or throws. A path that begins with `@` names a socket that has no file. */
export function sendDatagram(path: string, text: string): void {
  const ffi = loadFfi()
  if (ffi === undefined) throw new Error(`Node.js ${process.versions.node} cannot send Unix datagrams`)

  // Build a `struct sockaddr_un`: the address family in native byte order, and then the path. For a socket without a
  // file (Linux's "abstract namespace"), a zero byte takes the place of the `@`.
  const family = Buffer.from(Uint16Array.of(AF_UNIX).buffer)
  const address = Buffer.concat([family, Buffer.from(path.replace(/^@/, '\0'))])
  const message = Buffer.from(text)

  // `null` opens the running program itself, which is linked with the C library.
  const { lib, functions } = ffi.dlopen(null, signatures)
  try {
    const socket = functions.socket(AF_UNIX, SOCK_DGRAM, 0)
    if (socket < 0) throw new Error('a Unix socket cannot be opened')
    const sent = functions.sendto(socket, message, BigInt(message.length), MSG_DONTWAIT, address, address.length)
    functions.close(socket)
    if (sent < 0) throw new Error(`${path} did not accept the datagram`)
  } finally {
    lib.close()
  }
}

/**
 * Returns `node:ffi`, or undefined if it is not available. Loading it would print a warning that it is experimental.
 * The warning is suppressed, because an operator cannot act on it, and it would put plain text into a JSON log.
 */
function loadFfi(): typeof Ffi | undefined {
  if (process.platform !== 'linux') return undefined

  const originalEmitWarning = Reflect.get(process, 'emitWarning')
  process.emitWarning = (): void => undefined
  try {
    return process.getBuiltinModule('node:ffi')
  } finally {
    process.emitWarning = originalEmitWarning
  }
}
