import { beginFrame, Malformed, openFrame, sealFrame, Writer } from '../../core/index.ts'
import type { Codec, Milliseconds, NodeId, Ports } from '../../core/index.ts'
import {
  messageTypes,
  needsConnectedPeer,
  readPeerMessage,
  UnknownMessage,
  writePeerMessage,
  type PeerMessage,
} from './peer-messages.ts'

/**
 * Turns the messages between members into checksummed frames, and back. A message of a type that only a later release
 * knows is skipped.
 */
export class PeerLinks<Message> {
  /** The peers that have another history than this member. They are sent only its summary, and are not listened to. */
  readonly forked: Set<NodeId> = new Set()
  private readonly ports: Ports
  private readonly codec: Codec<Message, unknown>
  /** The buffer in which each outgoing frame is built. */
  private readonly out = new Writer(4096)
  /** The peers whose handshake was accepted, until their connection ends. */
  private readonly connected = new Set<NodeId>()

  constructor(ports: Ports, codec: Codec<Message, unknown>) {
    this.ports = ports
    this.codec = codec
  }

  /** Called when a peer's handshake is accepted. */
  greeted(peer: NodeId): void {
    this.connected.add(peer)
  }

  disconnected(peer: NodeId): void {
    this.connected.delete(peer)
  }

  /** Whether the peer can send to this member. The other direction has its own connections. */
  isConnected(peer: NodeId): boolean {
    return this.connected.has(peer)
  }

  /** The round-trip time to the peer, or 0 if the transport reports none. */
  roundTrip(to: NodeId): Milliseconds {
    return this.ports.links.roundTrip?.(to) ?? 0
  }

  /** How long the oldest message with log entries has been in transit to the peer, or 0 if none is. */
  backlog(to: NodeId): Milliseconds {
    return this.ports.links.backlog?.(to) ?? 0
  }

  /** @internal The full size of a bulk message from the peer that has begun to arrive, or 0 if there is none. */
  arrivingBytes(from: NodeId): number {
    return this.ports.links.arrivingBytes?.(from) ?? 0
  }

  /** Returns false if the message was dropped. */
  transmit(to: NodeId, message: PeerMessage<Message>): boolean {
    const { ports } = this
    if (needsConnectedPeer(message) && !this.isConnected(to)) return false
    if (this.forked.has(to) && message.type !== 'logSummary') return false

    // A link has separate channels, so that urgent messages such as votes never wait behind large ones. A `protocol`
    // message belongs to the consensus engine, whose codec chooses the channel.
    const channel =
      message.type === 'protocol' ? this.codec.urgency(message.message) : messageTypes[message.type].channel
    const formatVersion = ports.links.version?.(to, channel)
    beginFrame(this.out, formatVersion)
    writePeerMessage(message, this.codec, this.out)

    // The frame refers to the bytes of its batches. Those never change, so the transport need not copy them.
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
