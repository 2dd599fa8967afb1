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

// Connects the PBFT model (pbft-model.ts) to the production class. The model has four replicas, which agree on one
// sequence number. Its states must be small, so it keeps only a summary of each replica (`ExploredReplica`) and of each
// message (`SentMessage`). For each step, `runStep` expands the summary into a real `PbftState`, runs real messages
// through `Pbft`, and summarizes the result again.
//
// This file defines the summaries, then builds real signed messages from them, and finally runs a step.

export const replicas: readonly NodeId[] = ['a', 'b', 'c', 'd']
/** The replicas in the form that `primaryOf` and `quorumOf` take. */
const group = { replicas }

/**
 * The possible values of sequence number 1: one of two requests, or PBFT's null request, which fills a gap. The string
 * `'null'` is therefore a real value, which can be decided. JavaScript's `null` means that there is no value.
 */
export type Value = 'x' | 'y' | 'null'

/** A value for sequence number 1 in a particular view, as it is proposed, accepted or prepared. */
export interface Claim {
  readonly view: View
  readonly value: Value
}

/**
 * An honest replica between two steps: everything that `Pbft` has on disk about sequence number 1. Votes that have not
 * yet added up to a quorum are not kept, because the model can deliver them again. The summary thus has nothing that a
 * restart would lose, and the model needs no crashes.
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

/** The result of a step. */
export interface Outcome {
  readonly replica: ExploredReplica
  readonly sent: readonly SentMessage[]
  /** Whether the step has set the view-change timer, with which a replica waits for a new-view message. */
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

/** What is needed to sign in the name of each replica, including the faulty ones. */
const signers = Object.fromEntries(replicas.map((id) => [id, { env: environment(id), options }]))

function signerOf(id: NodeId): { readonly env: PbftEnvironment; readonly options: typeof options } {
  return signers[id] ?? { env: environment(id), options }
}

function signedRequest(origin: NodeId, text: string): Request {
  const bytes = encodeUtf8(text)
  const command = { origin, sequence: 1, checksum: crc32(bytes), bytes }
  const { env } = signerOf(origin)
  const signature = env.sign(requestStatement(options.instance, digestOf(env, command)))
  return { type: 'request', command, content: 'operations', signature }
}

/** The request behind each value. The null request has none. */
export const requests: Readonly<Record<Value, Request | undefined>> = {
  x: signedRequest('b', 'x'),
  y: signedRequest('c', 'y'),
  null: undefined,
}

/** The digest by which PBFT's messages refer to each value. */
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

/** The primary's proposal of a value. */
export function prePrepareOf(claim: Claim): Message {
  return signedPhase(signerOf(primaryOf(group, claim.view)), 'prePrepare', proposalOf(claim))
}

export function voteOf(type: 'prepare' | 'commit', by: NodeId, claim: Claim): Message {
  return signedPhase(signerOf(by), type, proposalOf(claim))
}

/**
 * Builds a valid proof that a value was prepared: the primary's pre-prepare, and prepares from enough backups to
 * complete a quorum. Receivers do not care which backups have signed, so it takes the first ones.
 */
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
const viewChangeCache = new Map<string, ViewChange>()

/** Builds the view-change message in which a replica asks for `view`, and reports what it has prepared. */
export function viewChangeOf(by: NodeId, view: View, prepared: Claim | null): ViewChange {
  const key = `${by} ${view} ${prepared?.view} ${prepared?.value}`
  const known = viewChangeCache.get(key)
  if (known !== undefined) return known

  const { stable } = initialState(replicas)
  const unsigned = { view, stable, prepared: prepared === null ? [] : [certificateOf(prepared)] }
  const signature = signerOf(by).env.sign(viewChangeStatement(options.instance, unsigned))
  const viewChange: ViewChange = { type: 'viewChange', ...unsigned, signer: by, signature }
  viewChangeCache.set(key, viewChange)
  return viewChange
}

/**
 * Builds a new-view message that inherits `value`, or nothing if that is null. The message must include a quorum of
 * view-change messages that lead to the value. Any such quorum has the same effect on a receiver, so this function
 * makes one up, in which all have prepared the value in the previous view.
 */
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
export function runStep(id: NodeId, before: ExploredReplica, act: (pbft: Pbft) => void): Outcome {
  const sent: SentMessage[] = []
  let armed = false

  // A broadcast sends the same message to each peer, and is recorded only once.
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
  // A new primary may wait briefly for further view-change messages, and `waitedFor` is the last view for which it has
  // done so. The timer that ends the wait may fire at any time, so the model treats the wait as over in every view.
  state.waitedFor = Infinity
  state.view = view
  if (changing) state.changing = viewChangeOf(id, view, prepared)
  if (accepted === null && prepared === null && decided === null) return state

  // A primary must know whether it has used sequence number 1 in this view.
  state.lastOrdered = accepted?.view === view ? 1 : 0
  state.slots[1] = slotOf(accepted, prepared)
  if (decided !== null) addDecision(state, decided)
  return state
}

/** Builds what a replica holds for sequence number 1, including the requests that the proposals refer to. */
function slotOf(accepted: Claim | null, prepared: Claim | null): PbftState['slots'][number] {
  const heldRequests: Record<Digest, Request> = {}
  for (const claim of [accepted, prepared]) {
    if (claim === null) continue
    const request = requests[claim.value]
    if (request !== undefined) heldRequests[digests[claim.value]] = request
  }

  return {
    accepted:
      accepted === null
        ? undefined
        : signedPhase(signerOf(primaryOf(group, accepted.view)), 'prePrepare', proposalOf(accepted)),
    prepared: prepared === null ? undefined : certificateOf(prepared),
    requests: heldRequests,
    proposed: undefined,
    arrived: undefined,
    prepares: {},
    commits: {},
    committed: undefined,
  }
}

/** Makes a decided value the only entry of the log, and marks it as executed. */
function addDecision(state: PbftState, value: Value): void {
  const request = requests[value]
  // Nothing in the model reads the view or the commits of this certificate, so they are placeholders.
  const certificate = { ...proposalOf({ view: 0, value }), commits: [] }

  state.log = [{ certificate, request, executed: true, membership: state.membership }]
  if (request !== undefined) state.lastExecuted = { [request.command.origin]: 1 }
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
