import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'

// The server side of `kubectl exec`, without a terminal: a WebSocket whose messages begin with a channel number.

const channels = { stdin: 0, stdout: 1, stderr: 2, status: 3, endOfInput: 255 }
const opcodes = { continuation: 0, binary: 2, close: 8, ping: 9, pong: 10 }
const largestMessage = 60_000

/** Completes the WebSocket handshake (RFC 6455), and connects the socket to the child's input, output and exit code. */
export function streamExec(request: IncomingMessage, socket: Duplex, child: ChildProcessWithoutNullStreams): void {
  const accept = hash('sha1', `${request.headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`, 'base64')
  socket.write(
    'HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n' +
      `Sec-WebSocket-Accept: ${accept}\r\nSec-WebSocket-Protocol: v5.channel.k8s.io\r\n\r\n`,
  )

  const send = (channel: number, data: Buffer): void => {
    for (let at = 0; at < data.length; at += largestMessage)
      socket.write(frame(opcodes.binary, Buffer.concat([Buffer.of(channel), data.subarray(at, at + largestMessage)])))
  }
  child.stdout.on('data', (data: Buffer) => send(channels.stdout, data))
  child.stderr.on('data', (data: Buffer) => send(channels.stderr, data))
  child.on('close', (code) => {
    const details = { causes: [{ reason: 'ExitCode', message: String(code ?? 137) }] }
    const status = code === 0 ? { status: 'Success' } : { status: 'Failure', reason: 'NonZeroExitCode', details }
    send(channels.status, Buffer.from(JSON.stringify(status)))
    // The close code 1000 means a normal closure.
    socket.write(frame(opcodes.close, Buffer.of(1000 >> 8, 1000 & 255)))
  })

  // The command may end before it has read its input.
  child.stdin.on('error', () => child.stdin.destroy())
  for (const event of ['end', 'error']) socket.on(event, () => child.stdin.end())
  onFrames(socket, (opcode, payload) => {
    if (opcode === opcodes.ping) socket.write(frame(opcodes.pong, payload))
    else if (opcode === opcodes.close) socket.end()
    else if (opcode === opcodes.continuation) child.stdin.write(payload)
    else if (payload[0] === channels.stdin) child.stdin.write(payload.subarray(1))
    else if (payload[0] === channels.endOfInput) child.stdin.end()
  })
}

function frame(opcode: number, payload: Uint8Array): Buffer {
  const { length } = payload
  const size = length < 126 ? [length] : [126, length >> 8, length & 255]
  return Buffer.concat([Buffer.of(0x80 | opcode, ...size), payload])
}

/** kubectl's frames are masked, and smaller than 64 KiB. */
function onFrames(socket: Duplex, receive: (opcode: number, payload: Uint8Array) => void): void {
  let pending = Buffer.alloc(0)
  socket.on('data', (chunk: Buffer) => {
    pending = Buffer.concat([pending, chunk])
    while (pending.length >= 6) {
      const short = pending.readUInt8(1) & 0x7f
      // The payload follows two bytes of header, a 16-bit length if `short` is 126, and a mask of four bytes.
      const start = short < 126 ? 6 : 8
      const length = short < 126 ? short : pending.readUInt16BE(2)
      if (pending.length < start + length) return

      const mask = pending.subarray(start - 4, start)
      const payload = pending.subarray(start, start + length).map((byte, i) => byte ^ mask.readUInt8(i % 4))
      receive(pending.readUInt8(0) & 0x0f, payload)
      pending = pending.subarray(start + length)
    }
  })
}
