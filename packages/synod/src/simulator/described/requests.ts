import { assert, type NodeId, type RandomState } from '../../core/index.ts'
import { check, Recorder, type Call, type History, type Model, type Verdict } from '../../history/index.ts'
import { declareCheck, type Check } from '../check.ts'
import { LostRequests } from './lost-requests.ts'
import type { ParticipantNode } from './participant-node.ts'
import type { Json } from '../plan/plan.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { Answer } from '../subject-run.ts'
import type { RunContext } from '../subject.ts'
import { valueText } from '../value-text.ts'

/** The argument of a protocol's `request` method. `id` is unique within a run. */
export type ClientRequest<Operation> = Readonly<{ id: number; operation: Operation }>

/** Describes simulated clients that wait for the results of their requests, for `describeProtocol`. */
export interface Requests {
  /** The sequential specification that the results must match, such as `keyValue()` from `synod/history`. */
  readonly model: Model<unknown, unknown, any> // oxlint-disable-line typescript/no-explicit-any -- invariant in its state
  /** Generates a random operation of the model. */
  readonly operation: (stream: RandomState) => Json
}

/** A client that waits for the response to a request. */
interface WaitingClient {
  readonly node: NodeId
  readonly client: string
  /** Tells the client the outcome, and the response as JSON text. */
  readonly answer: (how: Answer, response?: string) => void
}

/** The limit on the steps of the linearizability search. */
const stepsMax = 2_000_000
/** How many earlier and concurrent requests the message of a violation lists. */
const callsShown = 4

/** Matches one run's responses to its requests, and checks their history for linearizability. */
export class RequestHistory<Simulated extends SimulatedNode> {
  private readonly model: Requests['model']
  private readonly context: RunContext<Simulated>
  private readonly linearizability: Check
  /** Records the history: when each request began and ended, and its result. */
  private readonly recorder: Recorder<unknown, unknown>
  /** The clients that wait, by request ID. A client is removed when its request has an outcome, or when it gives up. */
  private readonly waiting = new Map<number, WaitingClient>()
  private readonly lostRequests = new LostRequests()
  /** The number of requests so far. Their IDs count from 1. */
  private requestCount = 0

  constructor(model: Requests['model'], context: RunContext<Simulated>) {
    this.model = model
    this.context = context
    this.linearizability = declareCheck(context, 'linearizability')
    this.recorder = new Recorder(model.name)
  }

  /**
   * Records a new request, and sends it. `send` passes it to the node, and returns whether the node accepted it. In the
   * history, each request is a client of its own, whose name is the request's ID.
   */
  submit(waiting: WaitingClient, operation: Json, send: (request: ClientRequest<Json>) => boolean): void {
    const id = ++this.requestCount
    const request = { id, operation }

    this.lostRequests.submitted(request)
    this.waiting.set(id, waiting)
    this.recorder.invoke(String(id), this.context.now(), operation)

    const isAccepted = send(request)
    if (!isAccepted) this.recordRejection(id, waiting)
  }

  private recordRejection(id: number, waiting: WaitingClient): void {
    // The node may have responded before it returned false. The response then stands.
    const wasWaiting = this.waiting.delete(id)
    if (!wasWaiting) return

    this.lostRequests.gotOutcome(id)
    this.recorder.rejected(String(id), this.context.now(), 'rejected')
    waiting.answer('rejected')
  }

  /** Records a response. It is ignored unless it is the first one from the node to which the request was sent. */
  respond(node: NodeId, id: number, result: unknown): void {
    checkRequestId(id, this.requestCount)
    const waiting = this.waiting.get(id)
    if (waiting?.node !== node) return

    this.waiting.delete(id)
    this.lostRequests.gotOutcome(id)

    const text = JSON.stringify(result ?? null)
    this.recorder.ok(String(id), this.context.now(), JSON.parse(text))
    waiting.answer('ok', text)
  }

  /** Ignores later responses to this client's requests. Their outcomes stay unknown. */
  abandon(client: string): void {
    for (const [id, waiting] of this.waiting) if (waiting.client === client) this.waiting.delete(id)
  }

  /**
   * Reports a violation unless the history is linearizable: some order of the requests must explain all results.
   *
   * A request without a response may have taken effect at any later time, or never, so each one multiplies the orders
   * to try. Most such requests were _lost_, for example with a deposed leader: no node has decided them. The search
   * leaves the lost requests out.
   */
  judge(nodes: readonly ParticipantNode<unknown>[]): void {
    const whole = this.recorder.history()
    const hasResult = whole.events.some(({ type }) => type === 'ok')
    if (hasResult) this.linearizability.markInForce()

    const lost = this.lostRequests.find(nodes)
    // In the history, an event's `client` is the ID of its request.
    const events = whole.events.filter((event) => !('client' in event && lost.has(Number(event.client))))

    const verdict = this.search({ ...whole, events }, stepsMax)
    if (verdict.outcome === 'linearizable') return

    // A request that was left out might explain the results after all, so the whole history gets a short search too.
    if (lost.size > 0 && this.search(whole, stepsMax / 100).outcome === 'linearizable') return

    if (verdict.outcome === 'not-linearizable') {
      this.linearizability.fail(anomalyText(verdict, this.model))
      return
    }
    this.context.violation(
      'judged in time',
      `the linearizability check reached its limit on ${verdict.limit}: spread the operations over more keys, or lower the load`,
    )
  }

  /** Searches for an order of the requests that explains all results, in at most this many steps. */
  private search(history: History, steps: number): Verdict {
    // The checker reads this clock regularly, which lets it signal (`beat`) that the run does not hang. The time is
    // always 0, because a real time limit would make the run nondeterministic.
    const clock = (): number => {
      this.context.beat()
      return 0
    }
    return check(history, this.model, { steps, milliseconds: Infinity, clock })
  }
}

/** Asserts that `id` belongs to one of the `count` requests so far. */
export function checkRequestId(id: number, count: number): void {
  if (!Number.isInteger(id) || id < 1 || id > count)
    assert(false, `env.respond needs the id of a request: got ${valueText(id)}`)
}

/**
 * Describes a history that is not linearizable. `blocked` is the call whose result no order explains. The text also
 * lists the last few of `calls` that came before it or overlapped it. A call's `client` is the ID of its request.
 */
export function anomalyText(
  { blocked, calls }: Extract<Verdict, { readonly outcome: 'not-linearizable' }>,
  model: Requests['model'],
): string {
  const text = ({ client, operation, result }: Call): string =>
    `request ${client} (${model.describe(operation, result)}${result === undefined ? ', no response' : ''})`
  const list = (listed: readonly Call[]): string => {
    const ellipsis = listed.length > callsShown ? '…, ' : ''
    return ellipsis + listed.slice(-callsShown).map(text).join(', ')
  }

  const others = calls.filter(({ client, invoked }) => client !== blocked.client && invoked <= blocked.returned)
  const earlier = others.filter(({ returned }) => returned < blocked.invoked)
  const concurrent = others.filter(({ returned }) => returned >= blocked.invoked)

  let message = `no order of the requests explains the result of ${text(blocked)}`
  if (earlier.length > 0) message += ` after ${list(earlier)}`
  if (concurrent.length > 0) message += `, concurrent with ${list(concurrent)}`
  if (others.length === 0 && model.answer !== undefined)
    message += `: in its initial state, the model returns ${JSON.stringify(model.answer(model.initial, blocked.operation))}`
  return message
}
