import { beginFrame, Malformed, openFrame, sealFrame, Writer } from '../core/index.ts'
import type { Codec, Hello, Milliseconds, NodeId, Ports } from '../core/index.ts'
import {
  isSafeForEarlierReleases,
  messageTypes,
  readPeerMessage,
  UnknownMessage,
  writePeerMessage,
  type PeerMessage,
} from './peer-messages.ts'

/**
 * Turns peer messages into checksummed frames and back. Every message between members passes through here. It also
 * tracks which peers run an "earlier" release, one from before watermarks and health reports, and withholds the message
 * types that those do not know.
 */
export class PeerLinks<Message> {
  private readonly ports: Ports
  private readonly codec: Codec<Message, unknown>
  private readonly out = new Writer(4096)
  /**
   * For each connected peer, whether it skips messages of unknown types. An earlier release would log each one as a
   * damaged frame.
   */
  private readonly skipsUnknown = new Map<NodeId, boolean>()

  constructor(ports: Ports, codec: Codec<Message, unknown>) {
    this.ports = ports
    this.codec = codec
  }

  /** Called with each acceptable handshake. An earlier release is recognized by its missing watermark (`lastSeen`). */
  greeted({ from, lastSeen }: Hello): void {
    this.skipsUnknown.set(from, lastSeen !== undefined)
  }

  /** The peer may come back as an earlier release. */
  disconnected(peer: NodeId): void {
    this.skipsUnknown.delete(peer)
  }

  /** Returns undefined if the peer is not connected. */
  releaseOf(peer: NodeId): 'current' | 'earlier' | undefined {
    const skipsUnknown = this.skipsUnknown.get(peer)
    if (skipsUnknown === undefined) return undefined
    return skipsUnknown ? 'current' : 'earlier'
  }

  /** The round-trip time to the peer, or 0 if the links report none. See `LinkDelays`. */
  roundTrip(to: NodeId): Milliseconds {
    return this.ports.links.roundTrip?.(to) ?? 0
  }

  /** How long the oldest bulk message to the peer has been in transit, or 0 if none is. */
  backlog(to: NodeId): Milliseconds {
    return this.ports.links.backlog?.(to) ?? 0
  }

  /** Returns false if the message was dropped. */
  transmit(to: NodeId, message: PeerMessage<Message>): boolean {
    const { ports } = this
    if (!isSafeForEarlierReleases(message) && this.releaseOf(to) !== 'current') return false

    const channel =
      message.type === 'protocol' ? this.codec.urgency(message.message) : messageTypes[message.type].channel
    beginFrame(this.out, ports.links.version?.(to, channel))
    writePeerMessage(message, this.codec, this.out)
    // The links need not copy the payload: it consists of commands, which are never modified.
    const isPayloadConstant = true
    return ports.links.send(to, channel, sealFrame(this.out, ports.checksum), isPayloadConstant)
  }

  /** Returns undefined if the frame is unreadable. It then counts as lost, which protocols must handle anyway. */
  read(from: NodeId, frame: Uint8Array, version: number | undefined): PeerMessage<Message> | undefined {
    const { checksum, log } = this.ports
    try {
      return readPeerMessage(openFrame(frame, checksum, version), this.codec)
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      if (error instanceof UnknownMessage)
        log.debug('skipped a message of a later release', { from, why: error.message })
      else log.warn('dropped a damaged frame', { from, why: error.message })
      return undefined
    }
  }
}
