import { connect, createServer, type Server, type Socket } from 'node:net'

/**
 * A proxy between the members that can cut and delay their links. Members know each other only by their proxy ports.
 * The greeting that opens a peer connection (docs/contribute/formats.md) identifies the sender, so each direction of a
 * link can be cut separately.
 *
 * A cut behaves like an unplugged cable, and neither side is notified. Bytes are buffered and delivered after healing,
 * as if TCP had retransmitted them.
 */
export class Network {
  private readonly directions = new Map<string, Direction>()
  private readonly pipes = new Set<Pipe>()
  private readonly servers: Server[] = []
  private readonly names = new Map<string, string>()

  /** Opens the port at which the other members reach the member `name`, which itself listens at `target`. */
  async listen(name: string, target: { readonly host: string; readonly port: number }): Promise<number> {
    const server = createServer((dialer) => this.accept(name, target, dialer))
    this.servers.push(server)
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject)
      server.listen(0, '127.0.0.1', resolve)
    })

    const address = server.address()
    if (address === null || typeof address === 'string') throw new Error(`the proxy for ${name} has no address`)
    return address.port
  }

  /** Maps the member ID in a greeting to the name that faults use. */
  introduce(id: string, name: string): void {
    this.names.set(id, name)
  }

  /** Holds back all bytes in this direction; the opposite direction still works. */
  cut(from: string, to: string): void {
    this.direction(from, to).cut = true
  }

  /** Delivers all bytes in this direction `delayMs` later, in order. */
  delay(from: string, to: string, delayMs: number): void {
    this.direction(from, to).delayMs = delayMs
  }

  /** Removes all cuts and delays, and delivers the buffered bytes. */
  heal(): void {
    for (const direction of this.directions.values()) {
      direction.cut = false
      direction.delayMs = 0
    }
    for (const pipe of this.pipes) pipe.pump()
  }

  /** Breaks every connection, as a router that restarts does. */
  reset(): void {
    for (const pipe of this.pipes) pipe.destroy()
  }

  /** The number of open connections. */
  get connections(): number {
    return this.pipes.size / 2
  }

  async close(): Promise<void> {
    this.reset()
    await Promise.all(this.servers.map((server) => new Promise((resolve) => server.close(resolve))))
  }

  private direction(from: string, to: string): Direction {
    const name = `${from}>${to}`
    const known = this.directions.get(name) ?? { cut: false, delayMs: 0 }
    this.directions.set(name, known)
    return known
  }

  /** Reads the greeting to learn who is calling, and then connects the caller to the member `to`. */
  private accept(to: string, target: { readonly host: string; readonly port: number }, dialer: Socket): void {
    let greeting: Buffer = Buffer.alloc(0)
    dialer.setNoDelay(true)
    dialer.on('error', () => dialer.destroy())

    const readGreeting = (chunk: Buffer): void => {
      greeting = Buffer.concat([greeting, chunk])
      const id = senderOf(greeting)
      if (id === undefined) return

      dialer.off('data', readGreeting)
      dialer.pause()
      this.join(this.names.get(id) ?? id, to, dialer, connect(target.port, target.host), greeting)
    }
    dialer.on('data', readGreeting)
  }

  /** Connects the sockets by two pipes, one for each direction. When one socket closes, the other does too. */
  private join(from: string, to: string, dialer: Socket, listener: Socket, greeting: Buffer): void {
    listener.setNoDelay(true)
    const forward = new Pipe(dialer, listener, this.direction(from, to))
    const backward = new Pipe(listener, dialer, this.direction(to, from))
    for (const pipe of [forward, backward]) this.pipes.add(pipe)

    for (const socket of [dialer, listener]) {
      socket.on('error', () => socket.destroy())
      socket.once('close', () => {
        for (const pipe of [forward, backward]) {
          pipe.destroy()
          this.pipes.delete(pipe)
        }
      })
    }

    forward.push(greeting)
  }
}

/** The faults in one direction of a link. */
interface Direction {
  cut: boolean
  delayMs: number
}

/** A pipe that holds more than this stops reading, and its sender sees a full TCP window. */
const heldBytesMax = 1024 * 1024

/** One direction of one connection: chunks in order, each with the time at which it may leave. */
class Pipe {
  private readonly source: Socket
  private readonly sink: Socket
  private readonly direction: Direction
  private readonly held: { readonly chunk: Buffer; readonly due: number }[] = []
  private heldBytes = 0
  private ended = false
  private timer: NodeJS.Timeout | undefined

  constructor(source: Socket, sink: Socket, direction: Direction) {
    this.source = source
    this.sink = sink
    this.direction = direction
    source.on('data', (chunk: Buffer) => this.push(chunk))
    source.on('end', () => {
      this.ended = true
      this.pump()
    })
    sink.on('drain', () => this.pump())
  }

  push(chunk: Buffer): void {
    this.held.push({ chunk, due: performance.now() + this.direction.delayMs })
    this.heldBytes += chunk.length
    this.pump()
  }

  /** Writes the chunks that are due, and pauses or resumes reading. */
  pump(): void {
    clearTimeout(this.timer)
    this.timer = undefined

    while (!this.direction.cut && !this.sink.writableNeedDrain) {
      const next = this.held[0]
      if (next === undefined) break
      // Once the delay is removed, buffered chunks are due immediately.
      const wait = this.direction.delayMs === 0 ? 0 : next.due - performance.now()
      if (wait > 0) {
        this.timer = setTimeout(() => this.pump(), wait)
        break
      }

      this.held.shift()
      this.heldBytes -= next.chunk.length
      this.sink.write(next.chunk)
    }

    if (this.ended && this.held.length === 0) this.sink.end()
    if (this.direction.cut || this.heldBytes > heldBytesMax) this.source.pause()
    else this.source.resume()
  }

  destroy(): void {
    clearTimeout(this.timer)
    this.source.destroy()
    this.sink.destroy()
  }
}

const greetingMax = 2048

/**
 * Returns the sender's ID from a greeting, which has a magic number, two versions, a length, the cluster ID and the
 * sender ID. Returns undefined if more bytes are needed, and '' if the bytes are not a greeting.
 */
function senderOf(bytes: Buffer): string | undefined {
  if (bytes.length >= 4 && bytes.toString('latin1', 0, 4) !== 'SYNP') return ''

  // Each ID is preceded by its length in four bytes.
  const clusterIdOffset = 16
  if (bytes.length < clusterIdOffset + 4) return undefined

  const senderOffset = clusterIdOffset + 4 + bytes.readUInt32LE(clusterIdOffset)
  if (senderOffset > greetingMax) return ''
  if (bytes.length < senderOffset + 4) return undefined

  const length = bytes.readUInt32LE(senderOffset)
  if (length > greetingMax) return ''
  return bytes.length < senderOffset + 4 + length
    ? undefined
    : bytes.toString('utf8', senderOffset + 4, senderOffset + 4 + length)
}
