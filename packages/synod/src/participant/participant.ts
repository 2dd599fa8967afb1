import type {
  Codec,
  Command,
  Halt,
  Hello,
  Host,
  Index,
  NodeId,
  Ports,
  Protocol,
  Refusal,
  Reorganizes,
  SharedRules,
  TimerName,
  Wait,
} from '../core/index.ts'
import { Journal } from '../journal/index.ts'
import { EarlyArrivals, type Arrival } from './early-arrivals.ts'
import { earlySendsTimer, MessageLinks } from './message-links.ts'
import { Directory, diskHalt, runOpening } from '../member/disk/directory.ts'
import { Effects } from '../member/base/effects.ts'
import type { Task } from '../member/base/task.ts'
import { Timers } from '../member/base/timers.ts'
import type { ChainProtocol } from './open-protocol.ts'
import { readJournal, withOptionalRecords } from './participant-journal.ts'
import type { ParticipantParts, Responds } from './participant-parts.ts'
import { refusalForRules, restoreUnderRules, withRules } from './rules.ts'
import { WaitReports } from './wait-reports.ts'

// The participant has two timers of its own. `fullDiskTimer` retries a full disk, and `earlySendsTimer` retries the
// messages that were sent before their link had opened. The names of the protocol's timers get a prefix, so that they
// cannot clash with these.
const fullDiskTimer = 'room'
const protocolTimerPrefix = 'protocol:'

/** How long to wait before a full disk is tried again, in milliseconds. */
const fullDiskRetryAfter = 1000

/**
 * Runs a protocol that has no state machine or clients, such as single-decree Paxos or a blockchain. It is the small
 * counterpart of a cluster's `Member`.
 *
 * Events from the clock, the disk and the network (the `ports`) arrive through the methods of `Host`, and become calls
 * into the protocol. The protocol acts through `effects`, which appends its records to the journal, and holds back each
 * message until the records that were persisted before it are durable. The journal is never shortened, because there
 * are no snapshots.
 */
export class Participant<P extends Protocol<unknown, Message, Durable>, Message, Durable> implements Host {
  /** Only for the simulator, which expects every node that it runs to name its cluster. */
  readonly options = { cluster: 'participants' }
  readonly codec: Codec<Message, Durable>
  readonly ports: Ports
  /** The disk ID, once the directory has been read. */
  diskId: string | undefined
  /** The participant reads its disk while `opening`, and waits to be admitted while `joining`. */
  phase: 'opening' | 'joining' | 'running' | 'halted' = 'opening'
  readonly protocol: P
  /** @internal The contacts for the transport. This participant's own one includes its rules, if it has any. */
  readonly contacts: Readonly<Record<NodeId, string>>
  /** The same object as `protocol`. It has these methods only if it is a blockchain. */
  private readonly chain: ChainProtocol<Durable>
  private readonly rules: SharedRules<Durable> | undefined
  private readonly waitReports: WaitReports | undefined
  /**
   * Among these, `admission` decides when this participant may start and which peers may connect, and `observer` is
   * told what happens.
   */
  private readonly parts: ParticipantParts<P, Message, Durable>
  private readonly effects: Effects<Message, Durable>
  private readonly timers: Timers
  private readonly journal: Journal<Durable | undefined>
  private readonly links: MessageLinks<Message, Durable>
  /** Messages that have arrived before the protocol has started. */
  private readonly earlyArrivals = new EarlyArrivals<Message>()
  /**
   * The switches to another chain that a blockchain has reported during the current call into it. Each keeps the
   * entries up to the index `kept`, and continues with `commands`.
   */
  private adopted: { readonly kept: Index; readonly commands: readonly Command[] }[] = []
  private isDiskFull = false
  /** The rest of `open`, which waits for the journal's first sync. */
  private afterFirstSync: (() => void) | undefined

  constructor(parts: ParticipantParts<P, Message, Durable>) {
    this.parts = parts
    this.codec = parts.codec
    this.ports = parts.ports

    const { id, ports, codec, observer, segmentBytes } = parts
    this.timers = new Timers(ports.clock)
    this.links = new MessageLinks(parts, this.timers)

    this.journal = new Journal(
      ports.disk,
      withOptionalRecords(codec),
      { segmentBytes, checksum: ports.checksum, random: () => ports.random() },
      {
        // The journal is a series of files, called segments. It begins each segment, and each run of the process, with
        // a _checkpoint_: a record in which a `Member` sums up its state. A participant has nothing to put there.
        checkpoint: () => ({ record: undefined, index: 0 }),
        durable: (count) => this.onSynced(count),
        failed: (error) => this.halt(diskHalt(error)),
        // Called when the disk runs out of space (`low`), and when it has space again.
        room: (state) => this.diskFullChanged(state === 'low'),
      },
    )

    this.effects = new Effects({
      self: id,
      append: (record: Durable) => {
        ports.log.debug('persists', { record })
        this.journal.append(record)
        observer.persisted?.(record)
        return this.journal.appended
      },
      transmit: (to, message) => this.links.send(to, message),
      setTimer: (timer, delay) => this.timers.set(`${protocolTimerPrefix}${timer}`, delay),
      clearTimer: (timer) => this.timers.clear(`${protocolTimerPrefix}${timer}`),
      random: () => ports.random(),
    })

    const adopt: Reorganizes['adopt'] = (kept, commands) => {
      this.adopted.push({ kept, commands })
    }
    const respond: Responds['respond'] = (request, result) => observer.responds?.(request, result)
    // `effects` is most of the protocol's environment already, and gets the three methods that it lacks.
    const environment = Object.assign(this.effects, { now: () => ports.clock.now(), adopt, respond })
    this.protocol = parts.make(environment)

    const { contacts, onWait } = parts
    this.chain = this.protocol as ChainProtocol<Durable>
    this.rules = this.chain.sharedRules?.()
    this.contacts = this.rules ? { ...contacts, [id]: withRules(contacts[id] ?? '', this.rules.values) } : contacts
    if (onWait !== undefined && this.chain.currentWaits !== undefined) this.waitReports = new WaitReports(onWait)
  }

  // Opening

  /**
   * Starts the participant, in three steps that each wait for the one before:
   *
   * 1. Read the journal. If it is unusable or has other rules, the participant halts, and `done` receives undefined.
   * 2. Sync the journal, call `done`, and connect to the peers.
   * 3. Start the protocol, once the peers have admitted this participant.
   */
  open(done: (opened: this | undefined) => void): void {
    const { ports, admission } = this.parts
    runOpening(this.restoreProtocol(), (recordsOrHalt) => {
      if ('code' in recordsOrHalt) {
        this.halt(recordsOrHalt)
        done(undefined)
        return
      }

      const records = recordsOrHalt

      // After a crash, some of the records that were just read may exist only in the page cache, and peers must not
      // learn of them yet. `journal.begin` writes this run's checkpoint. Once that is synced, so are all earlier
      // records.
      this.afterFirstSync = () => {
        this.phase = 'joining'
        this.diskId = admission.diskId
        done(this)
        ports.links.reconfigure(this.contacts)
        admission.onceAdmitted(() => this.start(records))
      }
      // The journal's epoch is the number of this run.
      this.journal.begin(this.journal.epoch)
    })
  }

  /** Reads the journal into the protocol. Returns its records, or the reason to halt. */
  private *restoreProtocol(): Task<Durable[] | Halt> {
    const { ports, admission, storesRules = false } = this.parts
    const records = yield* readJournal(ports.disk, this.journal, admission)
    if ('code' in records) return records

    if (this.rules !== undefined && storesRules) {
      const directory = new Directory(ports.disk, ports.checksum)
      const halt = yield* restoreUnderRules(directory, this.rules, this.protocol, records)
      return halt ?? records
    }

    for (const record of records) this.protocol.restore(record)
    return records
  }

  private start(records: readonly Durable[]): void {
    if (this.phase !== 'joining') return

    this.phase = 'running'
    this.parts.observer.begin?.(this.protocol, records)
    this.protocol.start()
    this.afterProtocolCall()

    for (const arrival of this.earlyArrivals.take()) this.receive(arrival)
  }

  // Inputs

  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    if (this.phase !== 'joining' && this.phase !== 'running') {
      answer({ code: 'busy', message: `${this.parts.id} is not ready` })
      return
    }

    // The rules are compared first, because the admission remembers the disk of a peer that it accepts. It also has the
    // better message for a peer that runs another protocol.
    const isSameProtocol = hello.protocol === this.codec.protocol
    const refusal = this.rules && isSameProtocol ? refusalForRules(hello, this.rules.values) : undefined
    if (refusal === undefined) this.parts.admission.greeted(hello, answer)
    else answer(refusal)
  }

  /**
   * Called when a new node asks who the members are. It gets no answer, because its operator must give it that list.
   */
  introduce(): undefined {
    return undefined
  }

  refused(by: NodeId, refusal: Refusal): void {
    this.ports.log.info('a peer refused the handshake', { by, refusal })
    const reason = this.parts.admission.refused(by, refusal)
    if (reason !== undefined) this.halt(reason)
    else if (Object.hasOwn(this.contacts, by)) this.waitReports?.refused(by, refusal)
  }

  /**
   * Called when a peer has accepted this participant's handshake. Messages that were lost with an earlier connection
   * are not sent again: the protocol retransmits on its own timers.
   */
  connected(to: NodeId): void {
    if (this.phase === 'halted') return
    this.links.retryEarlySends()
    if (Object.hasOwn(this.contacts, to)) this.waitReports?.accepted(to)
    this.parts.admission.welcomed(to)
  }

  disconnected(from: NodeId): void {
    if (this.phase !== 'halted') this.parts.admission.disconnected(from)
  }

  /** Called when a peer that is not one of the fixed members has left. */
  forget(peer: NodeId): void {
    this.links.forget(peer)
  }

  /** Decodes a peer's frame, which has that link's wire `version`. Before admission, its message is only kept. */
  arrived(from: NodeId, frame: Uint8Array, version?: number): void {
    if (this.phase !== 'joining' && this.phase !== 'running') return

    // A damaged frame counts as lost, which protocols must handle anyway.
    const arrival = this.links.decode(from, frame, version)
    if (arrival === undefined) return

    if (this.phase === 'running') {
      this.receive(arrival)
      return
    }

    const isKept = this.earlyArrivals.add(arrival, frame.length)
    if (!isKept) this.ports.log.debug('drops a message, because too many have arrived before its admission', { from })
  }

  private receive({ from, message }: Arrival<Message>): void {
    this.ports.log.debug('receives', { from, message })
    this.protocol.receive(message, from)
    this.afterProtocolCall()
  }

  /** Called when the clock reaches the earliest of the timers. Runs all that are due. */
  alarm(): void {
    if (this.phase === 'halted') return

    const now = this.ports.clock.now()
    for (let timer = this.timers.due(now); timer !== undefined; timer = this.timers.due(now)) {
      // In a simulation, `goOn` throws if a loop never ends.
      this.parts.goOn?.()
      if (timer === fullDiskTimer) this.retryFullDisk()
      else if (timer === earlySendsTimer) this.links.retryEarlySends()
      else this.timeout(timer.slice(protocolTimerPrefix.length))
    }
    this.timers.rearm()
  }

  /**
   * The disk is full, or has space again. While it is full, persisted records wait, and so do the messages after them.
   */
  private diskFullChanged(isDiskFull: boolean): void {
    this.isDiskFull = isDiskFull
    if (isDiskFull) this.timers.set(fullDiskTimer, fullDiskRetryAfter)
  }

  private retryFullDisk(): void {
    // This tries again to create the journal's next segment. On success, the journal calls `diskFullChanged`.
    this.journal.segments.maintain()
    if (this.isDiskFull) this.timers.set(fullDiskTimer, fullDiskRetryAfter)
  }

  /**
   * Called when one of the protocol's timers fires. A blockchain's miner calls it too, when it finds a proof of work.
   */
  timeout(timer: TimerName): void {
    if (this.phase !== 'running') return
    this.ports.log.debug('times out', { timer })
    this.protocol.timeout(timer)
    this.afterProtocolCall()
  }

  /** Calls the protocol from outside, for example to propose a value. Returns undefined if it is not running. */
  call<Result>(input: (protocol: P) => Result): Result | undefined {
    if (this.phase !== 'running') return undefined
    const result = input(this.protocol)
    this.afterProtocolCall()
    return result
  }

  // Outputs

  /** Handles what a call into the protocol has left in `effects` and in `adopted`. It must follow every such call. */
  private afterProtocolCall(): void {
    const { ports, effects } = this
    const { id, goOn } = this.parts

    // The inbox has the messages that the protocol has sent to itself. Delivering them may produce more.
    while (effects.inbox.length > 0) {
      for (const message of effects.inbox.splice(0)) {
        goOn?.()
        ports.log.debug('receives', { from: id, message })
        this.protocol.receive(message, id)
      }
    }

    this.reportOutputs()

    // Request a `flush`, which writes the records of all calls in this turn of the event loop together.
    ports.endOfTurn()
  }

  /** @internal Tells the observer what the protocol has adopted and decided since the last call. */
  reportOutputs(): void {
    const { observer } = this.parts
    for (const { kept, commands } of this.adopted.splice(0)) observer.adopts?.(kept, commands)
    for (const output of this.effects.outputs.splice(0))
      if (output.type === 'decided') observer.decides?.(output.index, output.term, output.command)
  }

  /** @internal Tells `onWait` of the waits that have become too long. Call it about once a second. */
  reportWaits(): void {
    const { waitReports, phase } = this
    if (waitReports === undefined) return

    const waits: Wait[] = []
    const otherMembers = Object.keys(this.contacts).filter((id) => id !== this.parts.id)
    if (phase === 'joining') waits.push(waitReports.admissionWait(otherMembers))
    if (phase === 'running') waits.push(...(this.chain.currentWaits?.() ?? []))
    if (this.isDiskFull) waits.push({ key: 'disk', reportAfter: 0, message: 'waits for free space on its disk' })
    waitReports.update(waits, this.ports.clock.now())
  }

  /** Runs an action once everything persisted so far is durable. */
  onceDurable(action: () => void): void {
    this.effects.onceDurable(action)
  }

  /** Writes the records that were persisted in this turn of the event loop. */
  flush(): void {
    if (this.phase !== 'halted') this.journal.flush()
  }

  /** Called after each sync of the journal. `count` is how many records since this start are now durable. */
  private onSynced(count: number): void {
    // In a simulation, `alive` is false after a power loss.
    if (this.parts.alive?.() === false) return

    const { afterFirstSync } = this
    this.afterFirstSync = undefined
    afterFirstSync?.()

    // The first record after each start is the journal's checkpoint, which the observer does not count.
    this.parts.observer.synced?.(count - 1)

    // This releases the messages that were waiting for these records, which may include some to the protocol itself.
    this.effects.durableUpTo(count)
    this.afterProtocolCall()
  }

  private halt(reason: Halt): void {
    if (this.phase === 'halted') return
    this.phase = 'halted'
    this.timers.clearAll()
    this.ports.halt(this.parts.admission.advise(reason))
  }
}
