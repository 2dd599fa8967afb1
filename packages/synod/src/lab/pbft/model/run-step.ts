import { AssertionFailed, type Digest, type NodeId } from '../../../core/index.ts'
import {
  initialState,
  Pbft,
  type Message,
  type PbftEnvironment,
  type PbftState,
  type Request,
  type SingleMessage,
} from '../../../protocols/pbft/index.ts'
import { keyOf, replicas, type Claim, type ExploredReplica, type SentMessage, type Value } from './explored-replica.ts'
import {
  certificateOf,
  claimOf,
  digests,
  prePrepareOf,
  proposalOf,
  requests,
  valueOf,
  viewChangeOf,
} from './messages.ts'
import { environment, options } from './signatures.ts'

// Runs one step of the PBFT model on the production class. It expands the model's summary of a replica
// (`ExploredReplica`) into a real `PbftState`, runs real messages through `Pbft`, and summarizes the result again.
//
// The model has only sequence number 1. Its `Value` is the request 'x' or 'y', or PBFT's no-op 'null', which has no
// request. A `Claim` is a value together with the view in which it was proposed. `claimOf` reduces a real
// message to its claim, and functions such as `prePrepareOf` do the reverse. A summary uses JavaScript's null for what
// a replica does not have yet.

/** The result of a step. */
export interface Outcome {
  readonly replica: ExploredReplica
  readonly sent: readonly SentMessage[]
  /** Whether the step has set the view-change timer, with which a replica waits for a new-view message. */
  readonly armed: boolean
}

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
  // A replica that is changing views keeps the view-change message that it has sent.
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
    accepted: accepted === null ? undefined : prePrepareOf(accepted),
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
