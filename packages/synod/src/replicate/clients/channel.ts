import type { Socket } from 'node:net'
import { Malformed } from '../../core/index.ts'
import { headLengthMax, valueLengthMax } from './messages.ts'

/** The owner of a channel, which is told what happens on it. If a method throws `Malformed`, `malformed` is called. */
export interface Receiver {
  /** A complete message has arrived. `value` is empty if it has none. May throw `Malformed`. */
  message(head: string, value: string): void
  /** The other side has broken the protocol. The owner must close the channel, so that nothing more is delivered. */
  malformed(error: Malformed): void
  /** Input has arrived, and its complete messages were delivered. May throw `Malformed`. */
  received?(): void
  /** The operating system has accepted some output. */
  written?(): void
}

/**
 * The first message of either side is a JSON object, and so begins with this character. No HTTP request, WebSocket or
 * TLS handshake does. Checking it keeps a web page from smuggling messages to a member on its visitor's host, in the
 * body of an HTTP request.
 */
const firstCharacter = '{'

/**
 * Sends and receives messages on a socket, for both the client and the member. A message is one line: a JSON object,
 * its _head_, optionally followed by a tab and a _value_. All messages that are sent in one tick go out in one write.
 */
export class Channel<Outgoing> {
  /** Set whenever bytes arrive, even a part of a message. The owner resets it, and so can detect silence. */
  hasReceived = false
  private readonly socket: Socket
  private readonly receiver: Receiver
  /** The beginning of a message whose end has not arrived. */
  private incompleteLine = ''
  /** The messages of this tick, which `flush` will write. */
  private output = ''
  private isFirstLine = true
  /** Whether the rest of the current message is discarded. */
  private isSkipping = false
  private hasEnded = false

  constructor(socket: Socket, receiver: Receiver) {
    this.socket = socket
    this.receiver = receiver

    socket.setEncoding('utf8').on('data', (chunk: string) => {
      try {
        if (this.isOpen) this.receive(chunk)
        if (this.isOpen) receiver.received?.()
      } catch (error) {
        if (!(error instanceof Malformed)) throw error
        receiver.malformed(error)
      }
    })
  }

  get isOpen(): boolean {
    return !this.hasEnded && !this.socket.destroyed
  }

  /** The length of the output that the operating system has not accepted yet. */
  get unsent(): number {
    return this.output.length + this.socket.writableLength
  }

  /** The length of an incomplete message. */
  get partialInput(): number {
    return this.incompleteLine.length
  }

  /** The total length that this channel keeps in memory, in both directions. */
  get buffered(): number {
    return this.unsent + this.partialInput
  }

  /**
   * Discards the incomplete message, including what has yet to arrive, because it is too large. Returns its head, so
   * that the owner can send an error for it. Throws `Malformed`.
   */
  skipMessage(): string {
    const tab = this.incompleteLine.indexOf('\t')
    if (tab < 0 || tab > headLengthMax) throw new Malformed('the head of a message is too long')

    const head = this.incompleteLine.slice(0, tab)
    this.incompleteLine = ''
    this.isSkipping = true
    return head
  }

  private receive(chunk: string): void {
    this.hasReceived = true
    const isFirstChunk = this.isFirstLine && this.incompleteLine === ''
    if (isFirstChunk && !chunk.startsWith(firstCharacter))
      throw new Malformed('it does not speak the protocol of `connect`')

    let start = this.skipRestOfMessage(chunk)
    while (start < chunk.length && this.isOpen) {
      const end = chunk.indexOf('\n', start)
      const isComplete = end >= 0
      const line = this.incompleteLine + chunk.slice(start, isComplete ? end : chunk.length)

      // The first message is the handshake, which has no value.
      const lengthMax = headLengthMax + (this.isFirstLine ? 0 : valueLengthMax)
      if (line.length > lengthMax) throw new Malformed('a message is too long')

      if (!isComplete) {
        this.incompleteLine = line
        return
      }

      this.incompleteLine = ''
      this.isFirstLine = false
      start = end + 1
      this.deliver(line)
    }
  }

  private deliver(line: string): void {
    const tab = line.indexOf('\t')
    const headLength = tab < 0 ? line.length : tab
    if (headLength > headLengthMax) throw new Malformed('the head of a message is too long')

    if (tab < 0) this.receiver.message(line, '')
    else this.receiver.message(line.slice(0, tab), line.slice(tab + 1))
  }

  /** Returns how many characters at the start of the chunk still belong to the message that `skipMessage` discards. */
  private skipRestOfMessage(chunk: string): number {
    if (!this.isSkipping) return 0

    const end = chunk.indexOf('\n')
    this.isSkipping = end < 0
    return end < 0 ? chunk.length : end + 1
  }

  send(head: Outgoing, value = ''): void {
    if (this.output === '') process.nextTick(this.flush)
    this.output += value === '' ? `${JSON.stringify(head)}\n` : `${JSON.stringify(head)}\t${value}\n`
  }

  private readonly flush = (): void => {
    if (this.output !== '' && this.socket.writable) this.socket.write(this.output, this.written)
    this.output = ''
  }

  private readonly written = (): void => this.receiver.written?.()

  /** Sends the remaining output, and ignores further input. */
  end(): void {
    this.flush()
    this.hasEnded = true
    this.incompleteLine = ''
    this.socket.end()
  }
}
