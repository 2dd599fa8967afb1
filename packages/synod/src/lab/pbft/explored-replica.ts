import { AssertionFailed, crc32, encodeUtf8, type Digest, type NodeId, type Signature } from '../../core/index.ts'
import {
  defaultPbftOptions,
  digestOf,
  initialState,
  nullRequest,
  Pbft,
  primaryOf,
  quorumOf,
  type Message,
  type NewView,
  type PbftEnvironment,
  type PbftState,
  type PreparedCertificate,
  type Request,
  type SingleMessage,
  type View,
  type ViewChange,
} from '../../protocols/pbft/index.ts'
import {
  newViewStatement,
  requestStatement,
  signedPhase,
  viewChangeStatement,
} from '../../protocols/pbft/statements.ts'

// Connects the PBFT model (pbft-model.ts) to the production class. The model's states must be small, so it keeps only a
// summary of each replica (`ExploredReplica`) and of each message (`SentMessage`). For each step, `stepped` expands the
// summary into a real `PbftState`, runs real messages through `Pbft`, and summarizes the result again.

export const replicas: readonly NodeId[] = ['a', 'b', 'c', 'd']
const group = { replicas }

/** The possible values of sequence number 1: one of two requests, or PBFT's null request, which fills a gap. */
export type Value = 'x' | 'y' | 'null'

/** A value for sequence number 1 in a particular view, as it is proposed, accepted or prepared. */
export interface Claim {
  readonly view: View
  readonly value: Value
}

/**
 * An honest replica between two steps: everything that `Pbft` stores about sequence number 1. Messages that had no
 * effect are dropped, because they can be delivered again. A restart therefore changes nothing.
 */
export interface ExploredReplica {
  readonly view: View
  /** Whether the replica is waiting for the new-view message for `view`. */
  readonly changing: boolean
  /** The proposal whose pre-prepare it has accepted. Here and below, null means none so far. */
  readonly accepted: Claim | null
  readonly prepared: Claim | null
  readonly decided: Value | null
  /** The message of an assertion that failed in this replica. */
  readonly failed: string | null
}

/** The relevant fields of a sent message. Sent messages can be delivered at any later time. */
export type SentMessage =
  | ({ readonly type: 'prePrepare' } & Claim)
  | ({ readonly type: 'prepare' | 'commit'; readonly by: NodeId } & Claim)
  | { readonly type: 'viewChange'; readonly by: NodeId; readonly view: View; readonly prepared: Claim | null }
  /** `value` is the value that the view inherits from earlier views, or null if it inherits nothing. */
  | { readonly type: 'newView'; readonly view: View; readonly value: Value | null }

/** The cached results of `keyOf`. */
const keys = new WeakMap<SentMessage, string>()

/** Returns a key that is the same for equal messages. */
export function keyOf(summary: SentMessage): string {
  const key = keys.get(summary) ?? JSON.stringify(summary)
  keys.set(summary, key)
  return key
}

/** The result of a step. `armed` is true if the timer for the new-view message is now running. */
export interface Outcome {
  readonly replica: ExploredReplica
  readonly sent: readonly SentMessage[]
  readonly armed: boolean
}

export const initialReplica: ExploredReplica = {
  view: 0,
  changing: false,
  accepted: null,
  prepared: null,
  decided: null,
  failed: null,
}

const options = { ...defaultPbftOptions, instance: 'explored' }

/** A deterministic stand-in for a signature. The model itself rules out forgeries. */
function signatureOf(signer: NodeId, statement: Uint8Array): Signature {
  const checksum = crc32(statement, crc32(encodeUtf8(signer)))
  return Uint8Array.of(checksum >>> 24, checksum >>> 16, checksum >>> 8, checksum)
}

const nothing = (): void => undefined

/** A checksum, repeated to the length of a digest. That is enough, because no replica in the model seeks collisions. */
function digestOfBytes(bytes: Uint8Array): Digest {
  return crc32(bytes).toString(16).padStart(8, '0').repeat(8)
}

/** An environment that can sign and verify, and ignores all of the replica's outputs. */
function environment(self: NodeId): PbftEnvironment {
  return {
    self,
    persist: nothing,
    send: nothing,
    sendAhead: nothing,
    setTimer: nothing,
    clearTimer: nothing,
    choose: () => 0,
    decide: nothing,
    led: nothing,
    readable: nothing,
    unreadable: nothing,
    reconfigured: nothing,
    install: nothing,
    takeSnapshot: nothing,
    digest: digestOfBytes,
    sign: (statement) => signatureOf(self, statement),
    verify: (signer, statement, signature) => String(signature) === String(signatureOf(signer, statement)),
  }
}

/** An environment for each replica, including the faulty ones. */
const signing = Object.fromEntries(replicas.map((id) => [id, { env: environment(id), options }]))

function signerOf(id: NodeId): { readonly env: PbftEnvironment; readonly options: typeof options } {
  return signing[id] ?? { env: environment(id), options }
}

function requestNamed(origin: NodeId, text: string): Request {
  const bytes = encodeUtf8(text)
  const command = { origin, sequence: 1, checksum: crc32(bytes), bytes }
  const { env } = signerOf(origin)
  const signature = env.sign(requestStatement(options.instance, digestOf(env, command)))
  return { type: 'request', command, content: 'operations', signature }
}

/** The request behind each value. The null request has none. */
export const requests: Readonly<Record<Value, Request | undefined>> = {
  x: requestNamed('b', 'x'),
  y: requestNamed('c', 'y'),
  null: undefined,
}

const digests: Readonly<Record<Value, Digest>> = {
  x: requests.x === undefined ? nullRequest : digestOf({ digest: digestOfBytes }, requests.x.command),
  y: requests.y === undefined ? nullRequest : digestOf({ digest: digestOfBytes }, requests.y.command),
  null: nullRequest,
}

export function valueOf(digest: Digest): Value {
  if (digest === digests.x) return 'x'
  if (digest === digests.y) return 'y'
  return 'null'
}

function proposalOf({ view, value }: Claim): { view: View; sequence: number; digest: Digest } {
  return { view, sequence: 1, digest: digests[value] }
}

function claimOf({ view, digest }: { readonly view: View; readonly digest: Digest }): Claim {
  return { view, value: valueOf(digest) }
}

// Conversion from the model's messages to protocol messages

export function prePrepareOf(claim: Claim): Message {
  return signedPhase(signerOf(primaryOf(group, claim.view)), 'prePrepare', proposalOf(claim))
}

export function voteOf(type: 'prepare' | 'commit', by: NodeId, claim: Claim): Message {
  return signedPhase(signerOf(by), type, proposalOf(claim))
}

/** Builds a valid certificate. The choice of signers makes no difference. */
function certificateOf(claim: Claim): PreparedCertificate {
  const primary = primaryOf(group, claim.view)
  const backups = replicas.filter((id) => id !== primary).slice(0, quorumOf(group) - 1)
  const proposal = proposalOf(claim)
  return {
    ...proposal,
    prePrepare: signedPhase(signerOf(primary), 'prePrepare', proposal).signature,
    prepares: backups.map((signer) => ({
      signer,
      signature: signedPhase(signerOf(signer), 'prepare', proposal).signature,
    })),
  }
}

/** A cache, because a search asks for the same few messages again and again. */
const viewChanges = new Map<string, ViewChange>()

/** Builds the view-change message in which a replica asks for `view`, and reports what it has prepared. */
export function viewChangeOf(by: NodeId, view: View, prepared: Claim | null): ViewChange {
  const key = `${by} ${view} ${prepared?.view} ${prepared?.value}`
  const known = viewChanges.get(key)
  if (known !== undefined) return known

  const { stable } = initialState(replicas)
  const claim = { view, stable, prepared: prepared === null ? [] : [certificateOf(prepared)] }
  const signature = signerOf(by).env.sign(viewChangeStatement(options.instance, claim))
  const viewChange: ViewChange = { type: 'viewChange', ...claim, signer: by, signature }
  viewChanges.set(key, viewChange)
  return viewChange
}

/** Builds a new-view message with this value. The choice of view-change messages makes no difference to receivers. */
export function newViewOf(view: View, value: Value | null): NewView {
  const prepared = value === null ? null : { view: view - 1, value }
  const quorumOfViewChanges = replicas.slice(0, quorumOf(group)).map((by) => viewChangeOf(by, view, prepared))

  const primary = signerOf(primaryOf(group, view))
  const prePrepares = value === null ? [] : [signedPhase(primary, 'prePrepare', proposalOf({ view, value }))]
  const signature = primary.env.sign(newViewStatement(options.instance, { view, viewChanges: quorumOfViewChanges }))
  return { type: 'newView', view, viewChanges: quorumOfViewChanges, prePrepares, signature }
}

// Running the production class

/**
 * Puts a `Pbft` instance into the given state and runs `act`. Returns the new state and the messages sent. If an
 * assertion fails, the replica keeps its state, with the assertion's message in `failed`.
 */
export function stepped(
  id: NodeId,
  before: ExploredReplica,
  act: (pbft: Pbft) => void,
): Outcome & { newView?: NewView } {
  const sent: SentMessage[] = []
  let armed = false
  const capture = (_: NodeId, message: Message): void => {
    const parts = message.type === 'bundle' ? message.messages : [message]
    for (const part of parts) {
      const summary = summaryOf(id, part)
      if (summary !== undefined && !sent.some((other) => keyOf(other) === keyOf(summary))) sent.push(summary)
    }
  }

  const env: PbftEnvironment = {
    ...environment(id),
    send: capture,
    setTimer: (timer) => {
      armed ||= timer === 'viewChange'
    },
  }

  const pbft = new Pbft(env, options)
  pbft.state = stateOf(id, before)
  try {
    act(pbft)
  } catch (error) {
    if (!(error instanceof AssertionFailed)) throw error
    return { replica: { ...before, failed: error.message }, sent: [], armed: false }
  }

  return { replica: replicaOf(pbft.state), sent, armed }
}

/** Expands a replica's summary into a state of the production class. */
function stateOf(id: NodeId, { view, changing, accepted, prepared, decided }: ExploredReplica): PbftState {
  const state = initialState(replicas)
  // A new primary may wait briefly for further view-change messages. The timer that ends this wait may fire at any
  // time, so the model treats the wait as over in every view.
  state.waitedFor = Infinity
  state.view = view
  if (changing) state.changing = viewChangeOf(id, view, prepared)
  if (accepted === null && prepared === null && decided === null) return state

  // Fill the slot of sequence number 1, with the requests that its proposals refer to.
  state.lastOrdered = accepted?.view === view ? 1 : 0
  const held: Record<Digest, Request> = {}
  for (const claim of [accepted, prepared]) {
    if (claim === null) continue
    const heldRequest = requests[claim.value]
    if (heldRequest !== undefined) held[digests[claim.value]] = heldRequest
  }

  state.slots[1] = {
    accepted:
      accepted === null
        ? undefined
        : signedPhase(signerOf(primaryOf(group, accepted.view)), 'prePrepare', proposalOf(accepted)),
    prepared: prepared === null ? undefined : certificateOf(prepared),
    requests: held,
    proposed: undefined,
    arrived: undefined,
    prepares: {},
    commits: {},
    committed: undefined,
  }
  if (decided === null) return state

  // A decided value is the only entry of the log. Nothing in the model reads the commits of its certificate.
  const request = requests[decided]
  state.log = [
    {
      certificate: { ...proposalOf({ view: 0, value: decided }), commits: [] },
      request,
      executed: true,
      membership: state.membership,
    },
  ]
  if (request !== undefined) state.lastExecuted = { [request.command.origin]: 1 }
  return state
}

/** Summarizes a state of the production class. */
function replicaOf({ view, changing, slots, log }: PbftState): ExploredReplica {
  const { accepted, prepared } = slots[1] ?? {}
  const [decided] = log
  return {
    view,
    changing: changing !== undefined,
    accepted: accepted === undefined ? null : claimOf(accepted),
    prepared: prepared === undefined ? null : claimOf(prepared),
    decided: decided === undefined ? null : valueOf(decided.certificate.digest),
    failed: null,
  }
}

/** Summarizes a message. Returns undefined for the kinds that the model leaves out. */
function summaryOf(by: NodeId, message: SingleMessage): SentMessage | undefined {
  switch (message.type) {
    case 'prePrepare':
      return { type: 'prePrepare', ...claimOf(message) }
    case 'prepare':
    case 'commit':
      return { type: message.type, by, ...claimOf(message) }
    case 'viewChange': {
      const [prepared] = message.prepared
      return { type: 'viewChange', by, view: message.view, prepared: prepared === undefined ? null : claimOf(prepared) }
    }
    case 'newView': {
      const [first] = message.prePrepares
      return { type: 'newView', view: message.view, value: first === undefined ? null : valueOf(first.digest) }
    }
    case 'request':
    case 'checkpoint':
    case 'status':
    case 'stabilized':
    case 'fetch':
    case 'fetchRequest':
    case 'entries':
    case 'askCommitted':
    case 'tellCommitted':
    case 'vouch':
    case 'offer':
      return undefined
  }
}
