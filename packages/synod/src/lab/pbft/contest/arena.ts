import {
  encodeUtf8,
  Malformed,
  Reader,
  simpleMembership,
  Writer,
  type LinkDelays,
  type Milliseconds,
  type NodeId,
  type RandomState,
} from '../../../core/index.ts'
import {
  Pbft,
  pbftCodec,
  pbftInvariants,
  type Durable,
  type Message,
  type NewView,
  type PbftEnvironment,
  type PbftNode,
  type SingleMessage,
} from '../../../protocols/pbft/index.ts'
import { declareCheck, InvariantWatcher, type ContestContext } from '../../../simulator/index.ts'
import { checksumSignatures } from '../checksum-signatures.ts'
import { signatureFor, signingAs, type Claim } from '../forgery/claims.ts'
import { Forger } from '../forgery/forger.ts'
import { contestDigests } from '../forgery/payloads.ts'
import { attestationOf } from '../forgery/signed-parts.ts'
import { reportCoversCommits } from '../read-invariants.ts'
import { AcceptanceReferee } from './acceptance-referee.ts'
import { declareChecks, expectNoFlaw, type Checks } from './checks.ts'
import type { Conditions, Setup } from './conditions.ts'
import { DecidedHistory } from './decided-history.ts'
import { flawInDroppingRequest, flawInEarlyView, flawInIgnoring } from './diligence.ts'
import { Evidence, type Flaw } from './evidence.ts'
import type { ObservedContest } from './observed-contest.ts'
import { Replica } from './replica.ts'
import { messageText, VoteReferee } from './vote-referee.ts'

export interface Packet {
  readonly from: NodeId
  readonly to: NodeId
  readonly message: SingleMessage
}

/**
 * Connects the engines of a contest to their disks, their timers, the network and the referees. Nothing happens here
 * by itself: the scheduler calls a method for each event.
 *
 * A faulty replica runs an ordinary engine too, which the referees ignore. The forger speaks in its name besides.
 */
export class Arena<Drawn extends Setup = Conditions> implements ObservedContest {
  readonly conditions: Drawn
  readonly random: RandomState
  readonly context: ContestContext
  readonly checks: Checks
  readonly history: DecidedHistory
  readonly evidence: Evidence
  readonly forger: Forger
  readonly votes: VoteReferee = new VoteReferee(this)
  readonly replicas: Map<NodeId, Replica> = new Map()
  /** The messages in flight, oldest first. */
  packets: Packet[] = []
  now: Milliseconds = 0
  private readonly acceptance = new AcceptanceReferee(this)
  private readonly invariants: InvariantWatcher<PbftNode>
  /** What each replica's transport tells its engine about the links. */
  private readonly delaysAt: (id: NodeId) => LinkDelays

  // The event in progress

  /** The message that is being delivered, if any. */
  private incoming: SingleMessage | undefined
  private configurationBefore = 0
  /** Whether the replica's persistent state has changed, so that the invariants must be checked again. */
  private hasChanged = false
  /** A message to all replicas is handed over once for each of them, and needs to be checked only once. */
  private lastSigned: SingleMessage | undefined
  private lastSent: SingleMessage | undefined

  constructor(conditions: Drawn, random: RandomState, context: ContestContext, delaysAt: (id: NodeId) => LinkDelays) {
    const { voters, options, faulty, changes } = conditions
    this.conditions = conditions
    this.random = random
    this.context = context
    this.delaysAt = delaysAt
    this.checks = declareChecks(context)
    this.history = new DecidedHistory(voters, options)
    this.evidence = new Evidence(this.history, options.window)

    const nodes = [...voters, ...changes.map(({ id }) => id)]
    this.forger = new Forger({ random, options, nodes, faulty, history: this.history, made: this.evidence.made })
    this.invariants = new InvariantWatcher({
      invariants: [...pbftInvariants, reportCoversCommits],
      goals: [],
      markInForce: (name) => declareCheck(context, name).markInForce(),
      fail: (name, message) => context.violation(name, message),
    })

    for (const id of voters) this.add(id, voters)
  }

  running(): Replica[] {
    return [...this.replicas.values()].filter(({ isUp }) => isUp)
  }

  // Events

  /** Starts a replica with a new disk. `voters` is empty if it joins the running cluster. */
  add(id: NodeId, voters: readonly NodeId[]): void {
    const options = { ...this.conditions.options, introduced: this.history.current.voters }
    const createEngine = (replica: Replica): Pbft => new Pbft(this.environmentOf(replica), options)
    const replica = new Replica(id, this.conditions.faulty.includes(id), simpleMembership(voters), createEngine)
    this.replicas.set(id, replica)
    this.start(replica)
  }

  start(replica: Replica): void {
    this.context.log?.(replica.id, 'starts')
    const hasLoss = replica.recover()
    if (hasLoss) {
      this.votes.lostRecords(replica)
      this.acceptance.lostRecords(replica)
    }

    this.hasChanged = true
    this.handle(replica, () => replica.engine.start())
  }

  deliver({ from, to, message }: Packet, isForged: boolean): void {
    const replica = this.replicas.get(to)
    if (replica?.isUp !== true) return
    this.context.log?.(to, `gets ${isForged ? 'a forged ' : ''}${messageText(message)} from ${from}`)

    const received = message.type === 'offer' ? decoded(message, isForged) : message
    if (received === undefined) return

    // The member fetches the file of an expected snapshot before its engine sees the offer.
    if (received.type === 'offer' && replica.engine.expectsSnapshot(received.snapshot.id))
      replica.disk.snapshots.add(received.snapshot.id.index)

    this.handle(replica, () => {
      this.incoming = received
      replica.engine.receive(received, from)
      if (isForged) this.acceptance.received(replica, from, received)
      if (!replica.isFaulty) this.checkUse(replica, { from, to, message: received }, isForged)
    })
  }

  private checkUse(replica: Replica, { from, message }: Packet, isForged: boolean): void {
    let flaw: Flaw
    if (message.type === 'request') flaw = flawInDroppingRequest(replica, from, message, this.history, isForged)
    else if (!isForged) flaw = flawInIgnoring(replica, from, message, this.conditions.options.window)

    expectNoFlaw(this.checks.progress, flaw, () => `${replica.id} gets ${messageText(message)} from ${from}`)
  }

  /** Makes the replica's oldest `count` queued records durable. */
  sync(replica: Replica, count: number): void {
    this.context.log?.(replica.id, `syncs ${count} records`)
    this.handle(replica, () => {
      this.hasChanged = true
      for (const { to, message } of replica.sync(count)) this.transmit(replica, to, message)
    })
  }

  /** Finishes the oldest snapshot that the replica is writing, and lets it discard all but `kept` requests. */
  writeSnapshot(replica: Replica, kept: number): void {
    const due = replica.snapshotsDue.shift()
    if (due === undefined) return
    this.context.log?.(replica.id, `has written snapshot ${due.index}`)

    // The referees have checked that all state machines get the same commands, so the index identifies the contents.
    const id = { ...due, digest: contestDigests.digest(encodeUtf8(`state ${due.index}`)) }
    replica.disk.snapshots.add(id.index)

    const described = replica.state.taking.find(({ snapshot }) => snapshot.id.index === id.index)
    if (described === undefined) {
      // If snapshots take longer to write than to become due, such a replica would never compact its log.
      this.checks.progress.fail(`${replica.id} has forgotten snapshot ${id.index} while that was being written`)
      return
    }

    const snapshot = { ...described.snapshot, id }
    this.recordSignature(replica, attestationOf(snapshot))
    if (!replica.isFaulty) this.evidence.addSnapshot(snapshot)
    this.handle(replica, () => replica.engine.compact(id, Math.max(0, id.index - kept)))
  }

  /** Records that the replica signs this claim now, for one that it may also send on behalf of others. */
  recordSignature({ id }: Replica, claim: Claim): void {
    this.evidence.made.add(id, claim, signatureFor(signingAs(id, this.conditions.options.instance), claim))
  }

  /** Runs one event at a replica, and then delivers the messages that it has sent to itself. */
  handle(replica: Replica, event: () => void): void {
    this.runChecked(replica, event)

    for (let own = replica.ownMessages.shift(); own !== undefined; own = replica.ownMessages.shift()) {
      const message = own
      this.runChecked(replica, () => replica.engine.receive(message, replica.id))
    }
  }

  private runChecked(replica: Replica, event: () => void): void {
    const wasHandingOver = replica.state.former !== undefined
    this.configurationBefore = replica.state.configuration
    event()

    if (!replica.isFaulty) this.acceptance.afterEvent(replica, wasHandingOver)
    if (!replica.isFaulty && this.hasChanged) this.invariants.check(replica)
    this.hasChanged = false
    this.incoming = undefined
    this.lastSigned = undefined
    this.lastSent = undefined
  }

  // The engines' effects

  private environmentOf(replica: Replica): PbftEnvironment {
    const { id, isFaulty } = replica
    return {
      self: id,
      ...checksumSignatures(id),
      ...contestDigests,
      ...this.delaysAt(id),
      persist: (record) => this.persist(replica, record),
      send: (to, message) => this.send(replica, to, message, replica.disk.queued.length > 0),
      sendAhead: (to, message) => this.send(replica, to, message, false),
      setTimer: (timer, delay) => void replica.timers.set(timer, this.now + delay),
      clearTimer: (timer) => void replica.timers.delete(timer),
      choose: () => 0,
      decide: (sequence, _view, command) => {
        this.context.log?.(id, `decides ${sequence}`)
        if (!isFaulty) this.acceptance.decided(replica, sequence, command)
        if (command?.origin === id) replica.noteExecuted(command.sequence, this.now)
        replica.applied = sequence
        this.hasChanged = true
      },
      readable: (read, index) => {
        if (!isFaulty) this.acceptance.readable(replica, read, index)
        replica.reads.delete(read)
      },
      unreadable: (read) => void replica.reads.delete(read),
      takeSnapshot: (snapshot) => void replica.snapshotsDue.push(snapshot),
      install: ({ index }) => {
        replica.applied = index
        replica.snapshotsDue = []
        // A snapshot does not show which requests were skipped.
        replica.inFlight = []
      },
      led: () => undefined,
      reconfigured: () => undefined,
    }
  }

  private persist(replica: Replica, record: Durable): void {
    this.context.log?.(replica.id, `writes ${record.type}`)

    // A replica writes the messages of a view change before it sends them.
    if (record.type === 'viewChange') this.noteSigned(replica, record.viewChange)
    if (record.type === 'newView' && record.newView !== this.incoming) this.noteOwnNewView(replica, record.newView)

    if (!replica.isFaulty) this.acceptance.persisted(replica, record, this.configurationBefore)
    replica.disk.queued.push(record)
    this.hasChanged = true
  }

  private noteOwnNewView({ id, state, isFaulty }: Replica, newView: NewView): void {
    for (const part of [newView, ...newView.prePrepares]) this.evidence.made.add(id, part, part.signature)

    // The wait ends with a timer, so a view that a message sets off has not waited.
    if (!isFaulty && this.incoming !== undefined)
      expectNoFlaw(this.checks.progress, flawInEarlyView(state, newView), () => `${id} begins view ${newView.view}`)
  }

  /** Takes a message from an engine. A bundle is split, because a faulty network may treat its parts differently. */
  private send(replica: Replica, to: NodeId, frame: Message, waitsForDisk: boolean): void {
    for (const message of frame.type === 'bundle' ? frame.messages : [frame]) {
      if (message !== this.lastSigned) this.noteSigned(replica, message)
      this.lastSigned = message

      if (waitsForDisk) replica.held.push({ after: replica.disk.appendedCount, to, message })
      else this.transmit(replica, to, message)
    }
  }

  private noteSigned(replica: Replica, message: SingleMessage): void {
    // These two may be forwarded. Their signatures are recorded where they are made.
    if (message.type === 'request' || message.type === 'newView') return

    const isNew = !('signature' in message) || this.evidence.made.add(replica.id, message, message.signature)
    if (isNew && !replica.isFaulty) this.votes.signed(replica, message, this.incoming)
  }

  private transmit(replica: Replica, to: NodeId, message: SingleMessage): void {
    const from = replica.id
    if (message !== this.lastSent) {
      if (!replica.isFaulty) this.votes.sent(replica, message)
      this.forger.see(from, message)
    }
    this.lastSent = message

    if (to === from) replica.ownMessages.push(message)
    else this.packets.push({ from, to, message })
  }
}

/**
 * Returns the message as it arrives over a real link: encoding sorts a snapshot's tables, and omits redundant fields.
 * Returns undefined for a forged message that the codec rejects.
 */
function decoded(message: SingleMessage, isForged: boolean): SingleMessage | undefined {
  const out = new Writer()
  pbftCodec.message(message, out)

  try {
    return pbftCodec.readMessage(new Reader(out.written)) as SingleMessage
  } catch (error) {
    if (isForged && error instanceof Malformed) return undefined
    throw error
  }
}
