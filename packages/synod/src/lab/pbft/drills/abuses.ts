import { crc32, encodeUtf8, overlay, type NodeId, type TimerName } from '../../../core/index.ts'
import { decidedOf, digestOf, primaryOf, type Content, type Message } from '../../../protocols/pbft/index.ts'
import type { Pbft, PbftEnvironment, PbftOptions, Request } from '../../../protocols/pbft/index.ts'
import type { Entry, Snapshot } from '../../../protocols/pbft/messages.ts'
import { requestBytesMax } from '../../../protocols/pbft/request-bytes.ts'
import { executedOf } from '../../../protocols/pbft/state.ts'
import { requestStatement, snapshotStatement } from '../../../protocols/pbft/statements.ts'
import { digestOfSnapshot } from '../../../protocols/pbft/vouchers.ts'
import type { Attack } from '../attacks.ts'
import { LyingPbft } from '../simulated-pbft.ts'

/**
 * What a faulty replica can do besides its attack on the votes. Abuses aim at the code around the protocol's core: the
 * codec, the limits on sizes, the members' metadata, the transfer of snapshots, and pipelining.
 */
export const abuses = [
  /** Sends the primary one request that is too large to be forwarded with its certificate. */
  'oversized-request',
  /** Pads the signatures of the decided requests that it sends, which a receiver does not verify. */
  'padded-signatures',
  /** Publishes metadata that no member can read. */
  'unreadable-metadata',
  /** Repeats its messages in bundles, including those that must travel alone. */
  'bundles',
  /** Offers snapshots that do not exist, with attestations in the names of all voters. */
  'invented-snapshots',
  /** Offers the oldest snapshot that it has had, and passes old attestations off as new ones. */
  'old-snapshots',
  /** Ignores the order of pipelined requests, and so skips some when it is the primary. */
  'skipping',
] as const

export type Abuse = (typeof abuses)[number]

/** How a faulty replica misbehaves. */
interface Misbehavior {
  readonly attack: Attack
  readonly abuses: readonly Abuse[]
}

/** The abuses that need a message of their own happen in one of this many status intervals. */
const abuseOnceIn = 6

/** Forged requests are numbered from here on, far above the real requests of the member. */
const firstForgedNumber = 2 ** 50

const unreadableMetadata = ['somewhere', '{"v":1,"peerUrls":7}', '{"v":1,"signer":"another key"}', '[]', '{"v":{}}']

/** A faulty replica that commits abuses besides its attack. */
export class AbusingPbft extends LyingPbft {
  /** Sends a message that the attack does not alter. */
  private readonly sendAsIs: PbftEnvironment['sendAhead']
  private readonly abuses: Set<Abuse>
  private oldestSnapshot: Snapshot | undefined

  constructor(env: PbftEnvironment, options: PbftOptions, onStart: (pbft: Pbft) => void, misbehavior: Misbehavior) {
    const chosen = new Set(misbehavior.abuses)
    const sendAhead = (to: NodeId, message: Message): void => {
      for (const abusive of withAbuses(message, chosen, this)) env.sendAhead(to, abusive)
    }

    super(overlay(env, { sendAhead }), options, onStart, misbehavior.attack)
    this.sendAsIs = (to, message) => env.sendAhead(to, message)
    this.abuses = chosen
  }

  override receive(message: Message, from: NodeId): void {
    if (message.type === 'request' && this.abuses.has('skipping')) {
      const { after: _, ...unordered } = message
      return super.receive(unordered, from)
    }

    this.oldestSnapshot ??= this.state.snapshot
    const hasNoState = message.type === 'status' && message.decided === 0 && from !== this.env.self
    if (hasNoState && this.oldestSnapshot !== undefined && this.abuses.has('old-snapshots'))
      this.sendAsIs(from, { type: 'offer', snapshot: this.oldestSnapshot })

    return super.receive(message, from)
  }

  override timeout(timer: TimerName): void {
    super.timeout(timer)
    const { state, env, abuses: chosen } = this
    if (timer !== 'status' || decidedOf(state) === 0 || env.choose(abuseOnceIn) > 0) return

    // Once is enough, because so large a request is slow to simulate.
    const primary = primaryOf(state, state.view)
    if (primary !== env.self && chosen.delete('oversized-request'))
      this.sendAsIs(primary, this.forgedRequest(new Uint8Array(requestBytesMax + 1), 'operations'))

    if (chosen.has('unreadable-metadata')) {
      const metadata = unreadableMetadata[env.choose(unreadableMetadata.length)] ?? ''
      this.sendToPeers(this.forgedRequest(encodeUtf8(metadata), 'contact'))
    }

    if (chosen.has('invented-snapshots')) this.sendToPeers({ type: 'offer', snapshot: this.inventedSnapshot() })
  }

  private sendToPeers(message: Message): void {
    for (const id of this.state.replicas) if (id !== this.env.self) this.sendAsIs(id, message)
  }

  /** Returns a validly signed request in this replica's own name, which its member never made. */
  private forgedRequest(bytes: Uint8Array, content: Content): Request {
    const { state, env, options } = this
    const sequence = 1 + Math.max(firstForgedNumber, state.lastExecuted[env.self] ?? 0)
    const command = { origin: env.self, sequence, checksum: crc32(bytes), bytes }
    const signature = env.sign(requestStatement(options.instance, digestOf(env, command, content)))
    return { type: 'request', command, content, signature }
  }

  private inventedSnapshot(): Snapshot {
    const { state, env, options } = this
    const index = state.stable.sequence + options.window
    const id = { index, term: 0, membership: state.membership, digest: state.history }
    const snapshot = { id, executed: executedOf(state), vouchers: [] }

    const digest = digestOfSnapshot(this, snapshot)
    const signature = env.sign(snapshotStatement(options.instance, { index, digest }))
    return { ...snapshot, vouchers: state.replicas.map((signer) => ({ signer, signature })) }
  }
}

/** Returns the messages that the replica sends in place of this one. */
function withAbuses(message: Message, chosen: ReadonlySet<Abuse>, pbft: Pbft): readonly Message[] {
  if (message.type === 'entries' && chosen.has('padded-signatures'))
    return [{ ...message, entries: message.entries.map(withPaddedSignature) }]

  // A checkpoint vote leaves when the peers begin to write the snapshot at that checkpoint, if one is due.
  if (message.type === 'checkpoint' && chosen.has('old-snapshots')) return [message, ...oldAttestations(pbft)]

  const isBundled = chosen.has('bundles') && (message.type === 'offer' || pbft.env.choose(8) === 0)
  return isBundled && message.type !== 'bundle' ? [{ type: 'bundle', messages: [message, message] }] : [message]
}

function withPaddedSignature(entry: Entry): Entry {
  return { ...entry, request: entry.request && { ...entry.request, signature: new Uint8Array(2048) } }
}

/** Returns the attestations for the replica's latest snapshot, under the index of the next one. */
function oldAttestations(pbft: Pbft): readonly Message[] {
  const { snapshot, due } = pbft.state
  if (snapshot === undefined || due?.id.index !== decidedOf(pbft.state)) return []

  const digest = digestOfSnapshot(pbft, snapshot)
  return [{ type: 'vouch', index: due.id.index, digest, vouchers: snapshot.vouchers, asks: false }]
}
