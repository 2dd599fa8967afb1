import type * as Ffi from 'node:ffi'

// Sends systemd's notifications for `ServiceManager`. Node.js has no Unix datagram sockets, so this calls the C
// library.

// Linux's constants.
const AF_UNIX = 1
const SOCK_DGRAM = 2
const MSG_DONTWAIT = 0x40

const signatures = {
  socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
  sendto: { arguments: ['i32', 'buffer', 'u64', 'i32', 'buffer', 'u32'], return: 'i64' },
  close: { arguments: ['i32'], return: 'i32' },
} as const

/** Whether this Node.js has `node:ffi`. The single executable does. */
export function canSendDatagrams(): boolean {
  return loadFfi() !== undefined
}

/** Sends a datagram without blocking, or throws. A path that begins with `@` is in the abstract namespace. */
export function sendDatagram(path: string, text: string): void {
  const ffi = loadFfi()
  if (ffi === undefined) throw new Error(`Node.js ${process.versions.node} cannot send Unix datagrams`)

  // A `struct sockaddr_un`: the address family in native byte order, and then the path.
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

/** Loads `node:ffi` without its warning that it is experimental: an operator cannot act on that, and it is not JSON. */
function loadFfi(): typeof Ffi | undefined {
  if (process.platform !== 'linux') return undefined

  const emitWarning = Reflect.get(process, 'emitWarning')
  process.emitWarning = (): void => undefined
  try {
    return process.getBuiltinModule('node:ffi')
  } finally {
    process.emitWarning = emitWarning
  }
}
