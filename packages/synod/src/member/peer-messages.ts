import {
  Malformed,
  readWatermark,
  writeWatermark,
  type Codec as ProtocolCodec,
  type Channel,
  type Command,
  type Index,
  type LeaseQuery,
  type MembershipChange,
  type ReadId,
  type Reader,
  type Term,
  type Watermark,
  type Writer,
} from '../core/index.ts'
import { changeRefusals, readChanges, writeChanges, type ChangeRefusal } from './membership/membership-changes-codec.ts'

/** The messages that members exchange: those of their protocol, and their own. */
export type PeerMessage<Message> =
  | { readonly type: 'protocol'; readonly message: Message }
  /**
   * A command for the leader of `term`, which proposes it in that term or never, so the origin can tell when it is
   * lost. It may be resent. The origin already knows the outcomes of all sequences below `lowest`.
   */
  | { readonly type: 'forward'; readonly term: Term; readonly lowest: number; readonly command: Command }
  /** The command was not proposed, and never will be. */
  | {
      readonly type: 'refused'
      readonly term: Term
      readonly sequence: number
      readonly reason: 'overloaded' | 'no-space'
    }
  /** The sender's disk is full, so it accepts no entries. */
  | { readonly type: 'full' }
  /** Asks the leader for a read index, for the reads that arrived before this request. */
  | { readonly type: 'read'; readonly term: Term; readonly id: ReadId }
  | { readonly type: 'readable'; readonly id: ReadId; readonly index: Index }
  | { readonly type: 'unreadable'; readonly id: ReadId }
  /**
   * Requests the next bytes of a snapshot file. The receiver of the snapshot controls the rate, and may resend this.
   */
  | { readonly type: 'fetch'; readonly index: Index; readonly term: Term; readonly offset: number }
  | {
      readonly type: 'chunk'
      readonly index: Index
      readonly term: Term
      readonly offset: number
      readonly total: number
      readonly bytes: Uint8Array
    }
  | { readonly type: 'gone'; readonly index: Index; readonly term: Term }
  /** A membership change for the leader of `term`, which appends it in that term or never. It may be resent. */
  | {
      readonly type: 'change'
      readonly term: Term
      readonly id: number
      readonly changes: readonly MembershipChange[]
    }
  /** The leader has appended the change at `index`. The origin's own log will show whether it is committed or lost. */
  | { readonly type: 'changing'; readonly id: number; readonly index: Index }
  /** The change was refused, and is not in the log. */
  | { readonly type: 'unchanged'; readonly id: number; readonly code: ChangeRefusal['code']; readonly message: string }
  /** A query for the leader of `term`. Earlier releases do not know this message and the next. */
  | { readonly type: 'leaseQuery'; readonly term: Term; readonly id: number; readonly query: LeaseQuery }
  /** `seconds` is undefined if the query is declined. */
  | { readonly type: 'leaseTime'; readonly id: number; readonly seconds: number | undefined }
  /** How far the sender has synced its journal. It is sent only to a peer whose handshake had a watermark. */
  | { readonly type: 'watermark'; readonly watermark: Watermark }

type Codec<Message> = Pick<ProtocolCodec<Message, never>, 'message' | 'readMessage'>

const kinds = [
  'protocol',
  'forward',
  'refused',
  'full',
  'read',
  'readable',
  'unreadable',
  'fetch',
  'chunk',
  'gone',
  'change',
  'changing',
  'unchanged',
  'leaseQuery',
  'leaseTime',
  'watermark',
] as const
const reasons = ['overloaded', 'no-space'] as const

export function writePeerMessage<Message>(message: PeerMessage<Message>, codec: Codec<Message>, out: Writer): void {
  out.u8(kinds.indexOf(message.type))
  switch (message.type) {
    case 'protocol':
      return codec.message(message.message, out)
    case 'forward':
      out.u53(message.term)
      out.u53(message.lowest)
      return out.command(message.command)
    case 'refused':
      out.u53(message.term)
      out.u53(message.sequence)
      return out.u8(reasons.indexOf(message.reason))
    case 'full':
      return
    case 'read':
      out.u53(message.term)
      return out.u53(message.id)
    case 'readable':
      out.u53(message.id)
      return out.u53(message.index)
    case 'unreadable':
      return out.u53(message.id)
    case 'fetch':
      out.u53(message.index)
      out.u53(message.term)
      return out.u53(message.offset)
    case 'chunk':
      out.u53(message.index)
      out.u53(message.term)
      out.u53(message.offset)
      out.u53(message.total)
      return out.bytes(message.bytes)
    case 'gone':
      out.u53(message.index)
      return out.u53(message.term)
    case 'change':
      out.u53(message.term)
      out.u53(message.id)
      return writeChanges(message.changes, out)
    case 'changing':
      out.u53(message.id)
      return out.u53(message.index)
    case 'unchanged':
      out.u53(message.id)
      out.u8(changeRefusals.indexOf(message.code))
      return out.text(message.message)
    case 'leaseQuery':
      out.u53(message.term)
      out.u53(message.id)
      return writeLeaseQuery(message.query, out)
    case 'leaseTime':
      out.u53(message.id)
      out.flag(message.seconds !== undefined)
      return message.seconds === undefined ? undefined : out.u53(message.seconds)
    case 'watermark':
      return writeWatermark(message.watermark, out)
  }
}

function writeLeaseQuery({ lease, renews, followsRead }: LeaseQuery, out: Writer): void {
  out.u32(Number(BigInt.asUintN(32, lease)))
  out.u32(Number(BigInt.asUintN(32, lease >> 32n)))
  out.flag(renews)
  out.flag(followsRead)
}

function readLeaseQuery(input: Reader): LeaseQuery {
  const lease = BigInt.asIntN(64, BigInt(input.u32()) | (BigInt(input.u32()) << 32n))
  return { lease, renews: input.flag(), followsRead: input.flag() }
}

/** Throws `Malformed` for bytes that no member of this version writes. */
export function readPeerMessage<Message>(input: Reader, codec: Codec<Message>): PeerMessage<Message> {
  const message = readBody(input, codec)
  input.done()
  return message
}

function readBody<Message>(input: Reader, codec: Codec<Message>): PeerMessage<Message> {
  const kind = input.u8()
  const type = kinds[kind]
  if (type === undefined) throw new Malformed(`a frame of unknown kind ${kind}`)
  switch (type) {
    case 'protocol':
      return { type, message: codec.readMessage(input) }
    case 'forward':
      return { type, term: input.u53(), lowest: input.u53(), command: input.command() }
    case 'refused': {
      const [term, sequence, reason] = [input.u53(), input.u53(), reasons[input.u8()]]
      if (reason === undefined) throw new Malformed('a refusal without a known reason')
      return { type, term, sequence, reason }
    }
    case 'full':
      return { type }
    case 'read':
      return { type, term: input.u53(), id: input.u53() }
    case 'readable':
      return { type, id: input.u53(), index: input.u53() }
    case 'unreadable':
      return { type, id: input.u53() }
    case 'fetch':
      return { type, index: input.u53(), term: input.u53(), offset: input.u53() }
    case 'chunk':
      return {
        type,
        index: input.u53(),
        term: input.u53(),
        offset: input.u53(),
        total: input.u53(),
        bytes: input.bytes(),
      }
    case 'gone':
      return { type, index: input.u53(), term: input.u53() }
    case 'change':
      return { type, term: input.u53(), id: input.u53(), changes: readChanges(input) }
    case 'changing':
      return { type, id: input.u53(), index: input.u53() }
    case 'unchanged': {
      const [id, code, message] = [input.u53(), changeRefusals[input.u8()], input.text()]
      if (code === undefined) throw new Malformed('a refusal without a known code')
      return { type, id, code, message }
    }
    case 'leaseQuery':
      return { type, term: input.u53(), id: input.u53(), query: readLeaseQuery(input) }
    case 'leaseTime':
      return { type, id: input.u53(), seconds: input.flag() ? input.u53() : undefined }
    case 'watermark':
      return { type, watermark: readWatermark(input) }
  }
}

/** Entries and snapshots have their own channels, so votes and heartbeats never wait behind them. */
export function channelOf<Message>(
  message: PeerMessage<Message>,
  codec: Pick<ProtocolCodec<Message, never>, 'urgency'>,
): Channel {
  if (message.type === 'protocol') return codec.urgency(message.message)
  if (message.type === 'chunk') return 'snapshot'
  return message.type === 'forward' ? 'bulk' : 'urgent'
}
