import type { NodeId } from '../../../core/index.ts'
import { isMember, isRemoved } from '../../../protocols/pbft/configuration.ts'
import { decidedOf, digestOf, primaryOf, type Content, type Durable, type Pbft } from '../../../protocols/pbft/index.ts'
import type { PbftState, Request, SingleMessage } from '../../../protocols/pbft/index.ts'
import { queueOf } from '../../../protocols/pbft/pipelining.ts'
import { requestBytesMax, smallResponseBytes } from '../../../protocols/pbft/request-bytes.ts'
import { requestOf } from '../../../protocols/pbft/requests.ts'
import { distanceIntervals, graceIntervals, transferIntervals } from '../../../protocols/pbft/slow-links.ts'
import { entryAt } from '../../../protocols/pbft/state.ts'
import type { Check } from '../../../simulator/index.ts'
import type { Monitor } from './monitor.ts'

export const requestCheckName = 'a replica passes over no request, and stores none that it could not forward'

/** More than any signature scheme needs, and little enough for the largest request to fit into a frame with it. */
const signatureBytesMax = 1024

/** The status intervals after its grace period within which a backup must have forwarded a waiting request. */
const forwardingIntervals = 3

/**
 * Checks how a replica treats requests. A view change or a retry usually makes up for a request that is passed over,
 * but a faulty primary can then keep it waiting forever.
 *
 * - The primary orders a waiting request when it has room, and a member's pipelined requests in turn.
 * - A replica keeps a request that it has been missing for a sequence number, whoever has made it.
 * - A backup forwards a delayed request to the primary, because only then may it blame the primary.
 * - A member lets its pipeline drain if the primary has skipped one of its requests, or if its metadata is waiting.
 * - Every stored request fits into a frame, with its certificate.
 */
export class RequestMonitor implements Monitor {
  private readonly pbft: Pbft
  private readonly check: Check
  private readonly liars: ReadonlySet<NodeId>
  /** Why the replica must not pipeline another request in this status interval. */
  private reasonToDrain: string | undefined

  constructor(pbft: Pbft, check: Check, liars: ReadonlySet<NodeId>) {
    this.pbft = pbft
    this.check = check
    this.liars = liars
  }

  private fail(problem: string): void {
    this.check.fail(`${this.pbft.env.self} ${problem}`)
  }

  ticked(): void {
    const { state, env } = this.pbft
    this.reasonToDrain = undefined
    if (Object.keys(state.waiting).length === 0) return

    this.check.markInForce()
    if (primaryOf(state, state.view) === env.self) this.checkOrdering()
    else this.checkForwarding()
  }

  private checkOrdering(): void {
    const { state, options } = this.pbft
    const decided = decidedOf(state)
    const isIdle = state.changing === undefined && state.repair === undefined && lastProposedIn(state) === decided
    const hasRoom = decided < state.stable.sequence + options.window && decided !== state.next?.at
    if (isIdle && hasRoom) this.fail(`is the primary, and does not order a waiting request at ${decided + 1}`)
  }

  private checkForwarding(): void {
    for (const [origin, { request, age, ageAtPrimary }] of Object.entries(this.pbft.state.waiting)) {
      // A replica has already sent its own request to everybody, and allows for that transfer before it repeats it.
      const isOwn = origin === this.pbft.env.self
      const ownDelay = isOwn ? transferIntervals(this.pbft, request) + distanceIntervals(this.pbft, request) : 0
      const allowed = Math.max(graceIntervals(this.pbft, request), ownDelay) + forwardingIntervals

      if (ageAtPrimary === undefined && age > allowed)
        this.fail(`has not forwarded the request of ${origin} to the primary within ${age} intervals`)
    }
  }

  received(message: SingleMessage, from: NodeId): void {
    const { state, env } = this.pbft
    // A large request may have to wait for room.
    const isSmallRequest = message.type === 'request' && message.command.bytes.length <= smallResponseBytes
    if (!isSmallRequest || state.missing.length === 0 || this.liars.has(from)) return
    // A replica does not listen to a removed member. It fetches that member's request from a voter instead.
    if (isRemoved(state, from)) return

    const digest = digestOf(env, message.command, message.content)
    const isKnownOrigin = isMember(state, message.command.origin) || isRemoved(state, message.command.origin)
    for (const sequence of state.missing) {
      const isNeeded = state.slots[sequence]?.proposed?.digest === digest
      if (isKnownOrigin && isNeeded && requestOf(state, sequence, digest) === undefined)
        this.fail(`discards the request of ${message.command.origin} that it needs for ${sequence}`)
    }
  }

  persisted(record: Durable): void {
    if (record.type !== 'prePrepared' && record.type !== 'decided') return
    if (record.request === undefined) return

    const { command, signature } = record.request
    if (command.bytes.length > requestBytesMax || signature.length > signatureBytesMax)
      this.fail(`stores a request of ${command.bytes.length} bytes with a signature of ${signature.length} bytes`)

    const { state, env } = this.pbft
    const isOwnProposal = record.type === 'prePrepared' && primaryOf(state, record.prePrepare.view) === env.self
    const isInherited = record.type === 'prePrepared' && record.prePrepare.sequence <= lastInheritedBy(state)
    if (isOwnProposal && !isInherited) this.checkTurn(record.request)
  }

  /** The primary has just ordered this request. If it is pipelined, its predecessor must have been ordered too. */
  private checkTurn({ command }: Request): void {
    const { state } = this.pbft
    const { origin, sequence } = command
    const queued = queueOf(state, origin).find(({ request }) => request.command === command)
    if (queued === undefined || queued.after <= (state.lastExecuted[origin] ?? 0)) return

    const ordered = Object.values(state.slots).flatMap(({ requests }) => Object.values(requests))
    const isPredecessor = (other: Request): boolean =>
      other.command.origin === origin && other.command !== command && other.command.sequence >= queued.after
    if (!ordered.some(isPredecessor))
      this.fail(`orders request ${sequence} of ${origin} before request ${queued.after}`)
  }

  proposed(requestNumber: number, content: Content, isAccepted: boolean): void {
    const { state, env } = this.pbft
    const queue = queueOf(state, env.self)
    if (content === 'contact' && !isAccepted && queue.length > 0) this.reasonToDrain = 'its metadata is waiting'

    const isPipelined = isAccepted && queue.at(-1)?.request.command.sequence === requestNumber
    if (isPipelined && this.reasonToDrain !== undefined)
      this.fail(`pipelines request ${requestNumber}, although ${this.reasonToDrain}`)
  }

  decided(sequence: number): void {
    const { state, env } = this.pbft
    const command = entryAt(state, sequence)?.request?.command
    if (command?.origin !== env.self) return

    const waitingNumber = state.waiting[env.self]?.request.command.sequence ?? Infinity
    if (waitingNumber < command.sequence && queueOf(state, env.self).length > 0)
      this.reasonToDrain = `the primary has skipped request ${waitingNumber}`
  }
}

/** The highest sequence number that is used up in the current view. */
function lastProposedIn(state: PbftState): number {
  const proposals = Object.values(state.slots).flatMap(({ accepted, proposed }) => proposed ?? accepted ?? [])
  const sequences = proposals.filter(({ view }) => view === state.view).map(({ sequence }) => sequence)
  return Math.max(state.stable.sequence, lastInheritedBy(state), ...sequences)
}

/** The highest sequence number that the current view has taken over from earlier ones. */
function lastInheritedBy({ newView }: PbftState): number {
  return newView?.prePrepares.at(-1)?.sequence ?? 0
}
