/**
 * The messages between members, and their encoding. A message is one byte for its type, followed by its fields. The
 * table `messageTypes` lists both. Type 0 wraps a message of the consensus engine, which has its own codec.
 */
import {
  assert,
  Malformed,
  readOptional,
  writeOptional,
  readLogSummary,
  writeLogSummary,
  readWatermark,
  writeWatermark,
  type Codec as ProtocolCodec,
  type Channel,
  type Command,
  type Index,
  type LogSummary,
  type MembershipChange,
  type Milliseconds,
  type NodeId,
  type ReadId,
  type Reader,
  type Term,
  type Watermark,
  type Writer,
} from '../../core/index.ts'
import { readHealthReport, writeHealthReport, type HealthReport } from '../health/report.ts'
import {
  changeRefusals,
  readChanges,
  writeChanges,
  type ChangeRefusal,
} from '../membership/membership-changes-codec.ts'

/** The messages that members exchange: those of their engine (`protocol`), and those of the member itself. */
export type PeerMessage<Message> =
  | { readonly type: 'protocol'; readonly message: Message }
  /**
   * A follower forwards a batch to the leader of `term`. The leader proposes it in that term or never. So if the batch
   * is still undecided when a later term commits an entry, the follower knows that the batch is lost.
   *
   * The follower numbers its batches, and may send one several times. To recognize such duplicates, the leader
   * remembers the numbers. It may forget those below `lowest`, which is one less than the oldest batch that the follower
   * still waits for.
   */
  | { readonly type: 'forward'; readonly term: Term; readonly lowest: number; readonly command: Command }
  /** The leader has not proposed the forwarded batch with this sequence number, and never will. */
  | {
      readonly type: 'refused'
      readonly term: Term
      readonly sequence: number
      readonly reason: 'overloaded' | 'no-space'
    }
  /** The sender's disk is full, so it accepts no entries. */
  | { readonly type: 'full' }
  /** Asks the leader for a read index: the log index to apply before serving the reads that arrived until now. */
  | { readonly type: 'read'; readonly term: Term; readonly id: ReadId }
  /** The leader has confirmed this read index. */
  | { readonly type: 'readable'; readonly id: ReadId; readonly index: Index }
  /** The receiver of a `read` is not the leader, or could not confirm a read index. */
  | { readonly type: 'unreadable'; readonly id: ReadId }
  /**
   * Requests the next bytes of the snapshot at `index` and `term`. The fetching member sets the pace, and may resend.
   */
  | { readonly type: 'fetch'; readonly index: Index; readonly term: Term; readonly offset: number }
  /** The response to `fetch`. `total` is the size of the whole file. */
  | {
      readonly type: 'chunk'
      readonly index: Index
      readonly term: Term
      readonly offset: number
      readonly total: number
      readonly bytes: Uint8Array
    }
  /** The response to `fetch` if the sender cannot serve that snapshot. */
  | { readonly type: 'gone'; readonly index: Index; readonly term: Term }
  /** A membership change for the leader of `term`, which appends it in that term or never. It may be resent. */
  | {
      readonly type: 'change'
      readonly term: Term
      readonly id: number
      readonly changes: readonly MembershipChange[]
    }
  /**
   * The leader has appended the change at `index`. The receiver's own log will show whether it is committed or lost.
   */
  | { readonly type: 'changing'; readonly id: number; readonly index: Index }
  /** The change was refused, and is not in the log. */
  | { readonly type: 'unchanged'; readonly id: number; readonly code: ChangeRefusal['code']; readonly message: string }
  /** Asks the leader of `term` to renew a lease of the key-value store, or to say how much time the lease has left. */
  | { readonly type: 'leaseQuery'; readonly term: Term; readonly id: number; readonly query: LeaseQuery }
  /** The response to `leaseQuery`. `seconds` is undefined if the leader declines the query. */
  | { readonly type: 'leaseTime'; readonly id: number; readonly seconds: number | undefined }
  /** How far the sender has synced its journal. */
  | { readonly type: 'watermark'; readonly watermark: Watermark }
  /**
   * Asks for a health report. In a routine query, `survey` is 0. If the sender needs proof that the receiver's disk
   * works, it sets `survey` to a nonzero ID. The receiver then syncs a record before it responds.
   */
  | { readonly type: 'healthQuery'; readonly survey: number }
  | { readonly type: 'healthReport'; readonly report: HealthReport }
  /**
   * Like `read`, but the sender also confirms that it has not voted in a later term. If the sender and the leader
   * together are a quorum, the leader can then respond without asking anyone else.
   */
  | { readonly type: 'confirmingRead'; readonly term: Term; readonly id: ReadId }
  /** The leader has proposed a forwarded batch. */
  | { readonly type: 'taken'; readonly term: Term; readonly sequence: number }
  /**
   * How long the sender's disk takes to sync, in whole milliseconds: `current` for the sync in progress, and `usual`
   * for the slowest recent one. It is sent when these change, and with each health report.
   */
  | { readonly type: 'syncTime'; readonly current: Milliseconds; readonly usual: Milliseconds }
  /** The follower is alive, but its response to the heartbeat with this round number is waiting for its disk. */
  | { readonly type: 'signOfLife'; readonly term: Term; readonly round: number }
  | LogReport
  | LogEnd
  | RestoreReport
  /** What the sender has decided. It accompanies a snapshot, or updates the summary in the sender's handshake. */
  | { readonly type: 'logSummary'; readonly summary: LogSummary }
  | HistoryQuery
  | HistoryEntry
  /** A message between the programs that host the two members. The members only carry it. */
  | { readonly type: 'hosted'; readonly bytes: Uint8Array }
  /**
   * Asks the leader to renew a lease for a client. With `confirms`, the sender also confirms that it has not voted in a
   * term after `term`.
   */
  | {
      readonly type: 'leaseRenewal'
      readonly term: Term
      readonly id: number
      readonly lease: bigint
      readonly confirms: boolean
      readonly credentials: RenewalCredentials
    }
  /** The response to `leaseRenewal`. A number is the lease's TTL in seconds, or 0 if the lease does not exist. */
  | { readonly type: 'leaseRenewed'; readonly id: number; readonly response: number | RenewalRefusal }

/**
 * What a member has left of the log. It is sent while there is no leader, and only with the option
 * `acceptRevertedMajority`. The reports let a cluster whose majority has lost records find the best log that is left.
 */
export type LogReport = {
  readonly type: 'logReport'
  /** Whether the sender knows that it has lost records, or was told so by the name of a new restore. */
  readonly isRepairing: boolean
  /** The end of the sender's log. Entries after a missing one do not count, because a recovery may discard them. */
  readonly lastIndex: Index
  /** The sender's commit index. */
  readonly decided: Index
  /** The term of the entry at the commit index. */
  readonly decidedTerm: Term
  readonly voters: readonly NodeId[]
}

/** Accompanies each `LogReport`. */
export type LogEnd = {
  readonly type: 'logEnd'
  /** With `term`, the last entry up to which the sender's log is known to equal that of some leader. */
  readonly index: Index
  readonly term: Term
  /** The highest term of any entry that the sender has, even after a missing one. */
  readonly newestTerm: Term
}

/** A learner asks whether a recovery has kept the entries that it has committed. `LearnerCheck` explains why. */
export type HistoryQuery = {
  readonly type: 'historyQuery'
  /** The learner's current term, which began with the recovery or after it. */
  readonly term: Term
  readonly decided: Index
}

/** The response: the committed entry at the index `decided`, or the nearest one whose term the sender knows. */
export type HistoryEntry = { readonly type: 'historyEntry'; readonly index: Index; readonly term: Term }

/** The restore that the sender's `acceptRevertedMajority` names. `NamedRestore` explains the progress. */
export type RestoreReport = {
  readonly type: 'restoreReport'
  readonly name: string
  readonly progress: 'new' | 'recovered' | 'recorded'
}

type LeaseQuery = Readonly<{
  lease: bigint
  /** False if the query only asks for the time that is left. */
  renews: boolean
  /** Whether the sender has completed a linearizable read since the client's request. Only 0.5.0 sends false. */
  followsRead: boolean
}>

/** What the sender of a renewal knows about its client. All fields are undefined if the client has no credentials. */
type RenewalCredentials = Readonly<{
  /** The user that the client's token or certificate names. */
  user?: string | undefined
  /** The revision of the users and roles at which the token was valid. A certificate has none. */
  revision?: number | undefined
  /** The hash of a token that the sender does not accept. The sender may just not have applied its login yet. */
  session?: string | undefined
}>

/** `declined` says nothing about the client or the lease: the receiver cannot renew it now. */
const renewalRefusals = ['declined', 'no-user', 'invalid-token', 'permission-denied'] as const
type RenewalRefusal = (typeof renewalRefusals)[number]

type Codec<Message> = Pick<ProtocolCodec<Message, never>, 'message' | 'readMessage'>

/** The messages that this file encodes itself: all but the engine's. */
type MemberMessage = Exclude<PeerMessage<never>, { type: 'protocol' }>

/** How one field of a message is encoded. */
interface Field<Value> {
  write(value: Value, out: Writer): void
  read(input: Reader): Value
}

interface MessageType<Fields> {
  /** The message's first byte. 0 is an engine's message. */
  readonly code: number
  /** Entries and snapshots have their own channels, so votes and heartbeats never wait behind them. */
  readonly channel: Channel
  /** Whether the receiver relies on an honest sender. A Byzantine cluster ignores such a message. */
  readonly needsTrust: boolean
  /** In the order in which they are sent. */
  readonly fields: { readonly [Name in keyof Fields]-?: Field<Fields[Name]> }
}

// The encoding of each kind of field. `u53` is a non-negative integer of up to 53 bits. Most of the others have the
// same name as the field that they encode, so that the table below can say `command` instead of `command: command`.
const u53: Field<number> = { write: (value, out) => out.u53(value), read: (input) => input.u53() }
const flag: Field<boolean> = { write: (value, out) => out.flag(value), read: (input) => input.flag() }
const nodes: Field<readonly NodeId[]> = { write: (value, out) => out.nodes(value), read: (input) => input.nodes() }
const text: Field<string> = { write: (value, out) => out.text(value), read: (input) => input.text() }
const bytes: Field<Uint8Array> = { write: (value, out) => out.bytes(value), read: (input) => input.bytes() }
const command: Field<Command> = { write: (value, out) => out.command(value), read: (input) => input.command() }
const changes: Field<readonly MembershipChange[]> = { write: writeChanges, read: readChanges }
const watermark: Field<Watermark> = { write: writeWatermark, read: readWatermark }
const summary: Field<LogSummary> = { write: writeLogSummary, read: readLogSummary }
const report: Field<HealthReport> = { write: writeHealthReport, read: readHealthReport }
const reason = oneOf(['overloaded', 'no-space'])
const progress = oneOf(['new', 'recovered', 'recorded'])
const refusalCode = oneOf(changeRefusals)
const optionalU53 = optional(u53)
const optionalText = optional(text)
/** A signed 64-bit integer. Its low half goes first. */
const i64: Field<bigint> = {
  write(value, out) {
    out.u32(Number(BigInt.asUintN(32, value)))
    out.u32(Number(BigInt.asUintN(32, value >> 32n)))
  },
  read(input) {
    const low = BigInt(input.u32())
    const high = BigInt(input.u32())
    return BigInt.asIntN(64, low | (high << 32n))
  },
}
const query: Field<LeaseQuery> = {
  write({ lease, renews, followsRead }, out) {
    i64.write(lease, out)
    out.flag(renews)
    out.flag(followsRead)
  },
  read: (input) => ({ lease: i64.read(input), renews: input.flag(), followsRead: input.flag() }),
}
const credentials: Field<RenewalCredentials> = {
  write({ user, revision, session }, out) {
    optionalText.write(user, out)
    optionalU53.write(revision, out)
    optionalText.write(session, out)
  },
  read: (input) => ({
    user: optionalText.read(input),
    revision: optionalU53.read(input),
    session: optionalText.read(input),
  }),
}
const renewalRefusal = oneOf(renewalRefusals)
const response: Field<number | RenewalRefusal> = {
  write(value, out) {
    out.flag(typeof value === 'number')
    if (typeof value === 'number') out.u53(value)
    else renewalRefusal.write(value, out)
  },
  read: (input) => (input.flag() ? input.u53() : renewalRefusal.read(input)),
}

function optional<Value>(field: Field<Value>): Field<Value | undefined> {
  return {
    write: (value, out) => writeOptional(value, (given) => field.write(given, out), out),
    read: (input) => readOptional(input, () => field.read(input)),
  }
}

/** Encodes a value as its position in the list. */
function oneOf<const Value>(values: readonly Value[]): Field<Value> {
  return {
    write: (value, out) => out.u8(values.indexOf(value)),
    read(input) {
      const value = values[input.u8()]
      if (value === undefined) throw new Malformed(`a field is none of ${values.join(', ')}`)
      return value
    },
  }
}

type FieldsOf<Type> = Omit<Extract<MemberMessage, { type: Type }>, 'type'>

export const messageTypes: { readonly [Type in MemberMessage['type']]: MessageType<FieldsOf<Type>> } = {
  forward: { code: 1, channel: 'bulk', needsTrust: true, fields: { term: u53, lowest: u53, command } },
  refused: { code: 2, channel: 'urgent', needsTrust: true, fields: { term: u53, sequence: u53, reason } },
  full: { code: 3, channel: 'urgent', needsTrust: true, fields: {} },
  read: { code: 4, channel: 'urgent', needsTrust: true, fields: { term: u53, id: u53 } },
  readable: { code: 5, channel: 'urgent', needsTrust: true, fields: { id: u53, index: u53 } },
  unreadable: { code: 6, channel: 'urgent', needsTrust: true, fields: { id: u53 } },
  fetch: { code: 7, channel: 'urgent', needsTrust: false, fields: { index: u53, term: u53, offset: u53 } },
  chunk: {
    code: 8,
    channel: 'snapshot',
    needsTrust: false,
    fields: { index: u53, term: u53, offset: u53, total: u53, bytes },
  },
  gone: { code: 9, channel: 'urgent', needsTrust: false, fields: { index: u53, term: u53 } },
  change: { code: 10, channel: 'urgent', needsTrust: true, fields: { term: u53, id: u53, changes } },
  changing: { code: 11, channel: 'urgent', needsTrust: true, fields: { id: u53, index: u53 } },
  unchanged: { code: 12, channel: 'urgent', needsTrust: true, fields: { id: u53, code: refusalCode, message: text } },
  leaseQuery: { code: 13, channel: 'urgent', needsTrust: true, fields: { term: u53, id: u53, query } },
  leaseTime: { code: 14, channel: 'urgent', needsTrust: true, fields: { id: u53, seconds: optionalU53 } },
  watermark: { code: 15, channel: 'urgent', needsTrust: false, fields: { watermark } },
  healthQuery: { code: 16, channel: 'urgent', needsTrust: false, fields: { survey: u53 } },
  healthReport: { code: 17, channel: 'urgent', needsTrust: false, fields: { report } },
  confirmingRead: { code: 18, channel: 'urgent', needsTrust: true, fields: { term: u53, id: u53 } },
  taken: { code: 19, channel: 'urgent', needsTrust: true, fields: { term: u53, sequence: u53 } },
  syncTime: { code: 20, channel: 'urgent', needsTrust: false, fields: { current: u53, usual: u53 } },
  signOfLife: { code: 21, channel: 'urgent', needsTrust: true, fields: { term: u53, round: u53 } },
  logReport: {
    code: 22,
    channel: 'urgent',
    needsTrust: true,
    fields: { isRepairing: flag, lastIndex: u53, decided: u53, decidedTerm: u53, voters: nodes },
  },
  hosted: { code: 23, channel: 'bulk', needsTrust: true, fields: { bytes } },
  restoreReport: { code: 24, channel: 'urgent', needsTrust: true, fields: { name: text, progress } },
  leaseRenewal: {
    code: 25,
    channel: 'urgent',
    needsTrust: true,
    fields: { term: u53, id: u53, lease: i64, confirms: flag, credentials },
  },
  leaseRenewed: { code: 26, channel: 'urgent', needsTrust: true, fields: { id: u53, response } },
  logEnd: { code: 27, channel: 'urgent', needsTrust: true, fields: { index: u53, term: u53, newestTerm: u53 } },
  logSummary: { code: 28, channel: 'urgent', needsTrust: true, fields: { summary } },
  historyQuery: { code: 29, channel: 'urgent', needsTrust: true, fields: { term: u53, decided: u53 } },
  historyEntry: { code: 30, channel: 'urgent', needsTrust: true, fields: { index: u53, term: u53 } },
}

const protocolCode = 0

/** The same table, indexed by each type's code, and with the fields as a list of [name, encoding] pairs. */
const layouts = new Map(
  Object.entries(messageTypes).map(([type, { code: typeCode, fields }]) => [
    typeCode,
    { type, fields: Object.entries<Field<unknown>>(fields) },
  ]),
)

/**
 * Whether the message is sent only to a peer whose handshake this member has accepted. That holds for the types from
 * `watermark` on. A peer that was refused as too old may not know them, and one that is not connected cannot respond.
 */
export function needsConnectedPeer({ type }: PeerMessage<unknown>): boolean {
  return type !== 'protocol' && messageTypes[type].code >= messageTypes.watermark.code
}

/** Whether the message relies on an honest sender, so that a Byzantine cluster must ignore it. */
export function needsTrust({ type }: PeerMessage<unknown>): boolean {
  return type !== 'protocol' && messageTypes[type].needsTrust
}

/** An intact message of a type that a later release has added. */
export class UnknownMessage extends Malformed {}

export function writePeerMessage<Message>(message: PeerMessage<Message>, codec: Codec<Message>, out: Writer): void {
  if (message.type === 'protocol') {
    out.u8(protocolCode)
    codec.message(message.message, out)
    return
  }

  const typeCode = messageTypes[message.type].code
  out.u8(typeCode)

  const layout = layouts.get(typeCode)
  assert(layout?.type === message.type, 'each type of peer message has its own code')
  const values: Readonly<Record<string, unknown>> = message
  for (const [name, field] of layout.fields) field.write(values[name], out)
}

/** Throws `Malformed` for bytes that no member of this release writes. */
export function readPeerMessage<Message>(input: Reader, codec: Codec<Message>): PeerMessage<Message> {
  const typeCode = input.u8()
  const message =
    typeCode === protocolCode
      ? { type: 'protocol' as const, message: codec.readMessage(input) }
      : readMemberMessage(typeCode, input)
  input.done()
  return message
}

function readMemberMessage(typeCode: number, input: Reader): MemberMessage {
  const layout = layouts.get(typeCode)
  if (layout === undefined) throw new UnknownMessage(`a frame of unknown kind ${typeCode}`)

  const message: Record<string, unknown> = { type: layout.type }
  for (const [name, field] of layout.fields) message[name] = field.read(input)
  return message as MemberMessage
}
